{{- if include "kvorum.createsWorkerServiceAccount" . }}
# The identity of the workers and backup pods. It has no Kubernetes permissions.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kvorum.workerServiceAccount" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: worker
  {{- with .Values.cluster.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
