apiVersion: v1
kind: Service
metadata:
  name: grafana
  labels: &grafana
    app.kubernetes.io/name: grafana
    app.kubernetes.io/part-of: kvorum-monitoring
spec:
  selector: *grafana
  ports:
    - name: http
      port: 3000
      targetPort: http
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: grafana
  labels:
    app.kubernetes.io/name: grafana
    app.kubernetes.io/part-of: kvorum-monitoring
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels: &pod
      app.kubernetes.io/name: grafana
      app.kubernetes.io/part-of: kvorum-monitoring
  template:
    metadata:
      labels: *pod
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 472
        runAsGroup: 472
        fsGroup: 472
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: grafana
          image: docker.io/grafana/grafana:11.6.16
          imagePullPolicy: IfNotPresent
          env:
            # Anonymous read-only access. No user accounts are created.
            - { name: GF_AUTH_ANONYMOUS_ENABLED, value: 'true' }
            - { name: GF_AUTH_ANONYMOUS_ORG_ROLE, value: Viewer }
            - { name: GF_AUTH_DISABLE_LOGIN_FORM, value: 'true' }
            - { name: GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION, value: 'true' }
            - {
                name: GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH,
                value: /var/lib/grafana-dashboards/kvorum.json,
              }
            - { name: GF_ANALYTICS_REPORTING_ENABLED, value: 'false' }
            - { name: GF_ANALYTICS_CHECK_FOR_UPDATES, value: 'false' }
            # The dashboards use only built-in panels, so no plugins are downloaded at startup.
            - { name: GF_PLUGINS_PREINSTALL_DISABLED, value: 'true' }
          ports:
            - name: http
              containerPort: 3000
          readinessProbe:
            httpGet: { path: /api/health, port: http }
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /api/health, port: http }
            failureThreshold: 6
            initialDelaySeconds: 30
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data-source
              mountPath: /etc/grafana/provisioning/datasources
            - name: provider
              mountPath: /etc/grafana/provisioning/dashboards
            - name: dashboards
              mountPath: /var/lib/grafana-dashboards
            - name: data
              mountPath: /var/lib/grafana
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: data-source
          configMap:
            name: grafana-provisioning
            items: [{ key: data-source.yaml, path: data-source.yaml }]
        - name: provider
          configMap:
            name: grafana-provisioning
            items: [{ key: dashboard-provider.yaml, path: dashboard-provider.yaml }]
        - name: dashboards
          configMap:
            name: grafana-dashboards
        - name: data
          emptyDir: {}
        - name: tmp
          emptyDir: {}
