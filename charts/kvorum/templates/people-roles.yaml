{{- if .Values.rbac.create }}
# Roles to bind to users and applications that create backups or restores. They are separate because a restore can write
# any key, regardless of the access policy.
{{- $restores := dict "restores" (list "kvorumrestores") }}
{{- range $name, $resources := merge $restores (dict "backups" (list "kvorumbackups" "kvorumbackupschedules")) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "kvorum.cluster" $ }}-{{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" $ | nindent 4 }}
rules:
  - apiGroups: [kvorum.dev]
    resources: {{ toJson $resources }}
    verbs: [get, list, watch, create, update, patch, delete]
{{- end }}
{{- end }}
