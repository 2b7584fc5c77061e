{{- if and .Values.metrics.serviceMonitor.enabled (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1/ServiceMonitor") }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "kvorum.cluster" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    {{- with .Values.metrics.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # Selects the operator Service and the workers' headless Service, which includes pods that are not ready.
  selector:
    matchLabels:
      {{- include "kvorum.selector" . | nindent 6 }}
    matchExpressions:
      - key: app.kubernetes.io/component
        operator: In
        values: [worker, operator]
  endpoints:
    - port: ops
      path: /metrics
      interval: {{ .Values.metrics.serviceMonitor.interval }}
      relabelings:
        # The client Service would list the workers a second time.
        - action: drop
          sourceLabels: [__meta_kubernetes_service_name]
          regex: {{ include "kvorum.cluster" . | quote }}
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_instance]
          targetLabel: cluster
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
          targetLabel: component
        # The worker ID that the controller uses.
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
{{- end }}
