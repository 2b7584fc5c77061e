{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kvorum.cluster" . }}-worker
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: worker
spec:
  podSelector:
    matchLabels:
      {{- include "kvorum.selector" . | nindent 6 }}
      app.kubernetes.io/component: worker
  policyTypes: [Ingress]
  ingress:
    # Probes and Prometheus.
    - ports:
        - port: ops
    # Clients.
    - ports:
        - port: http
      {{- with .Values.networkPolicy.clients }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    # Peer connections from workers and operators.
    - ports:
        - port: peer
        - port: http
      from:
        - podSelector:
            matchLabels:
              {{- include "kvorum.selector" . | nindent 14 }}
            matchExpressions:
              - key: app.kubernetes.io/component
                operator: In
                values: [worker, operator, test]
{{- end }}
