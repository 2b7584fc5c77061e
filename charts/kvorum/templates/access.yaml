{{- $all := dict }}
{{- if ne (get (.Values.cluster.clients | default dict) "grantNamespaceAccess" | toString) "false" }}
{{- $own := dict "serviceAccount" (dict "namespace" .Release.Namespace "name" "*") }}
{{- $rule := dict "keys" (list "*") "verbs" (list "read" "write" "delete" "view") }}
{{- $_ := set $all "own-namespace" (dict "subjects" (list $own) "rules" (list $rule)) }}
{{- end }}
{{- range $name, $spec := .Values.cluster.access }}{{ $_ := set $all $name $spec }}{{ end }}
{{- range $name, $spec := $all }}
---
# An access policy contains only token hashes, no secrets.
apiVersion: kvorum.dev/v1alpha1
kind: KvorumAccess
metadata:
  name: {{ include "kvorum.cluster" $ }}-{{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" $ | nindent 4 }}
spec:
  cluster: {{ include "kvorum.cluster" $ | quote }}
  {{- toYaml $spec | nindent 2 }}
{{- end }}
