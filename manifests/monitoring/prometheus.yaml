apiVersion: v1
kind: ServiceAccount
metadata:
  name: prometheus
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kvorum-prometheus
rules:
  - apiGroups: ['']
    resources: [pods]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kvorum-prometheus
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kvorum-prometheus
subjects:
  - kind: ServiceAccount
    name: prometheus
    namespace: kvorum-monitoring
---
apiVersion: v1
kind: Service
metadata:
  name: prometheus
  labels: &prometheus
    app.kubernetes.io/name: prometheus
    app.kubernetes.io/part-of: kvorum-monitoring
spec:
  selector: *prometheus
  ports:
    - name: http
      port: 9090
      targetPort: http
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: prometheus
  labels:
    app.kubernetes.io/name: prometheus
    app.kubernetes.io/part-of: kvorum-monitoring
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels: &pod
      app.kubernetes.io/name: prometheus
      app.kubernetes.io/part-of: kvorum-monitoring
  template:
    metadata:
      labels: *pod
    spec:
      serviceAccountName: prometheus
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        fsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: prometheus
          image: docker.io/prom/prometheus:v3.5.0
          imagePullPolicy: IfNotPresent
          args:
            - --config.file=/etc/prometheus/prometheus.yml
            - --storage.tsdb.path=/prometheus
            - --storage.tsdb.retention.time=15d
            - --web.listen-address=:9090
          ports:
            - name: http
              containerPort: 9090
          readinessProbe:
            httpGet: { path: /-/ready, port: http }
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /-/healthy, port: http }
            failureThreshold: 6
          resources:
            requests: { cpu: 50m, memory: 200Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: configuration
              mountPath: /etc/prometheus
            - name: data
              mountPath: /prometheus
      volumes:
        - name: configuration
          configMap:
            name: prometheus
        # Use a PersistentVolumeClaim instead to retain the metrics when the pod is replaced.
        - name: data
          emptyDir: {}
