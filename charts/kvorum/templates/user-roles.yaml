{{- if and .Values.rbac.create .Values.rbac.clusterWide (ne (toString .Values.rbac.aggregate) "false") }}
{{- /* Each release has its own copy of these roles, because a Helm object can have only one owner. */}}
{{- range .Files.Get "files/user-roles.yaml" | splitList "\n---\n" }}
{{- $role := fromYaml . }}
{{- $_ := set $role.metadata "name" (printf "%s:%s" (include "kvorum.clusterScope" $) (trimPrefix "kvorum:" $role.metadata.name)) }}
{{- $_ := set $role.metadata "labels" (merge $role.metadata.labels (include "kvorum.labels" $ | fromYaml)) }}
---
{{ toYaml $role }}
{{- end }}
{{- end }}
