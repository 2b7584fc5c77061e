{{- $name := printf "%s-ca" (include "kvorum.cluster" .) }}
{{- $role := printf "%s.%s" $name .Release.Namespace }}
{{- range get (.Values.cluster.clients | default dict) "caNamespaces" | default list | uniq }}
{{- if ne . $.Release.Namespace }}
---
# The operator writes the CA certificate to this ConfigMap. It is kept on uninstall, because running pods mount it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name | quote }}
  namespace: {{ . | quote }}
  labels:
    {{- include "kvorum.labels" $ | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
{{- if $.Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $role }}
  namespace: {{ . | quote }}
  labels:
    {{- include "kvorum.labels" $ | nindent 4 }}
rules:
  - apiGroups: ['']
    resources: [configmaps]
    resourceNames: [{{ $name }}]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $role }}
  namespace: {{ . | quote }}
  labels:
    {{- include "kvorum.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $role }}
subjects:
  - kind: ServiceAccount
    name: {{ include "kvorum.serviceAccount" $ | quote }}
    namespace: {{ $.Release.Namespace | quote }}
{{- end }}
{{- end }}
{{- end }}
