apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "kvorum.operator" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
spec:
  replicas: {{ .Values.operator.replicas }}
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      {{- include "kvorum.selector" . | nindent 6 }}
      app.kubernetes.io/component: operator
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        {{- include "kvorum.podLabels" (list . "operator") | nindent 8 }}
      annotations:
        {{- $scrape := dict "prometheus.io/scrape" "true" "prometheus.io/port" "8080" "prometheus.io/path" "/metrics" }}
        {{- toYaml (merge (dict) .Values.operator.podAnnotations $scrape) | nindent 8 }}
    spec:
      serviceAccountName: {{ include "kvorum.serviceAccount" . | quote }}
      automountServiceAccountToken: true
      {{- include "kvorum.podSpec" . | nindent 6 }}
      {{- with .Values.operator.topologySpreadConstraints }}
      {{- $own := merge (dict "app.kubernetes.io/component" "operator") (include "kvorum.selector" $ | fromYaml) }}
      {{- $defaults := dict "maxSkew" 1 "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "DoNotSchedule" }}
      topologySpreadConstraints:
        {{- range . }}
        - {{ toJson (set (merge (dict) . $defaults) "labelSelector" (.labelSelector | default (dict "matchLabels" $own))) }}
        {{- end }}
      {{- end }}
      # Spread the operators so that one node failure does not stop all of them. This is only a preference, so that they
      # also run on a single node.
      affinity:
        {{- if .Values.operator.affinity }}
        {{- toYaml .Values.operator.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "kvorum.selector" . | nindent 20 }}
                    app.kubernetes.io/component: operator
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    {{- include "kvorum.selector" . | nindent 20 }}
                    app.kubernetes.io/component: operator
        {{- end }}
      tolerations:
        - key: node.kubernetes.io/unreachable
          operator: Exists
          effect: NoExecute
          tolerationSeconds: {{ .Values.operator.nodeLossTolerationSeconds }}
        - key: node.kubernetes.io/not-ready
          operator: Exists
          effect: NoExecute
          tolerationSeconds: {{ .Values.operator.nodeLossTolerationSeconds }}
        {{- with .Values.operator.tolerations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      terminationGracePeriodSeconds: 15
      containers:
        - name: operator
          {{- include "kvorum.container" . | nindent 10 }}
          command: [node, dist/operator/main.js]
          env:
            - name: KVORUM_MODE
              value: kubernetes
            - name: KVORUM_CLUSTER
              value: {{ include "kvorum.cluster" . | quote }}
            - name: KVORUM_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: KVORUM_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: KVORUM_WORKER_IMAGE
              value: {{ include "kvorum.image" . | quote }}
            - name: KVORUM_HOST
              value: '::'
            - name: KVORUM_PORT
              value: '8080'
            - name: KVORUM_LOG_FORMAT
              value: json
            - name: KVORUM_LOG_LEVEL
              value: {{ .Values.operator.logLevel }}
            {{- if ne (include "kvorum.managesCrds" .) "true" }}
            - name: KVORUM_CRD_FILE
              value: none
            {{- end }}
            {{- range .Values.operator.extraEnv }}
            {{- if regexMatch "^KVORUM_(MODE|CLUSTER|NAMESPACE|POD_NAME|PORT|LOOPBACK_PORT)$" .name }}
            {{- fail (printf "operator.extraEnv cannot set %s, because the chart depends on its value" .name) }}
            {{- end }}
            {{- toYaml (list .) | nindent 12 }}
            {{- end }}
          {{- with .Values.operator.extraEnvFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: http
              containerPort: 8080
          startupProbe:
            httpGet: {path: /startupz, port: http}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 4
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            {{- toYaml .Values.operator.resources | nindent 12 }}
          {{- with .Values.operator.extraVolumeMounts }}
          volumeMounts:
            {{- toYaml . | nindent 12 }}
          {{- end }}
      {{- with .Values.operator.extraVolumes }}
      volumes:
        {{- toYaml . | nindent 8 }}
      {{- end }}
