{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kvorum.cluster" . }}-worker
  namespace: {{ .Release.Namespace | quote }}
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
    # Prometheus. Probes come from the node, which NetworkPolicies do not restrict.
    - ports:
        - port: ops
      {{- with .Values.networkPolicy.monitoring }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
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
{{- range $component := list "operator" "backups" }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kvorum.cluster" $ }}-{{ $component }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $component }}
spec:
  podSelector:
    matchLabels:
      {{- include "kvorum.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  policyTypes: [Ingress]
  ingress:
    # The pods of this cluster. A standby operator connects to the active one to detect its exit.
    - from:
        - podSelector:
            matchLabels:
              {{- include "kvorum.selector" $ | nindent 14 }}
    {{- if eq $component "operator" }}
    # Prometheus.
    - ports:
        - port: http
      {{- with $.Values.networkPolicy.monitoring }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
