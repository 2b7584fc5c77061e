{{/* Settings shared by the pods that the chart creates: the operator and the `helm test` pod. */}}

{{/*
Returns cluster.pod.securityContext as JSON, without the values null and auto. Helm usually represents null by removing the
default, so an absent runAsUser selects the platform's.
*/}}
{{- define "kvorum.workerSecurityContext" -}}
{{- $given := dig "securityContext" nil (.Values.cluster.pod | default dict) -}}
{{- if kindIs "invalid" $given }}{{ $given = dict "runAsUser" 1000 }}{{ end -}}
{{- $context := dict -}}
{{- range $field, $value := $given -}}
  {{- if not (or (kindIs "invalid" $value) (eq (toString $value) "auto")) }}{{ $_ := set $context $field $value }}{{ end -}}
{{- end -}}
{{- toJson $context -}}
{{- end -}}

{{/* Applies the same defaults as the operator does for the workers. */}}
{{- define "kvorum.podSecurityContext" -}}
{{- $given := include "kvorum.workerSecurityContext" . | fromJson -}}
{{- range $field, $value := .Values.operator.podSecurityContext }}{{ $_ := set $given $field $value }}{{ end -}}
{{- $context := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- if hasKey $given "runAsUser" -}}
  {{- $_ := set $context "runAsGroup" $given.runAsUser -}}
  {{- $_ := set $context "fsGroup" $given.runAsUser -}}
{{- end -}}
{{- range $field, $value := $given }}{{ $_ := set $context $field $value }}{{ end -}}
{{- toYaml $context -}}
{{- end -}}

{{- define "kvorum.containerSecurityContext" -}}
{{- $context := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{- range list (get (.Values.cluster.pod | default dict) "containerSecurityContext") .Values.operator.containerSecurityContext -}}
  {{- range $field, $value := . | default dict }}{{ $_ := set $context $field $value }}{{ end -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}

{{- define "kvorum.podSpec" -}}
enableServiceLinks: false
securityContext:
  {{- include "kvorum.podSecurityContext" . | nindent 2 }}
{{- with .Values.operator.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- with include "kvorum.pullSecrets" . }}
imagePullSecrets:
  {{- . | nindent 2 }}
{{- end }}
{{- with .Values.operator.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "kvorum.container" -}}
image: {{ include "kvorum.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  {{- include "kvorum.containerSecurityContext" . | nindent 2 }}
{{- end -}}

{{/* The labels of a pod, given as (list CONTEXT COMPONENT). operator.podLabels cannot override those that selectors use. */}}
{{- define "kvorum.podLabels" -}}
{{- $root := first . -}}
{{- $selector := merge (dict "app.kubernetes.io/component" (last .)) (include "kvorum.selector" $root | fromYaml) -}}
{{- toYaml (merge $selector ($root.Values.operator.podLabels | default dict) (include "kvorum.labels" $root | fromYaml)) -}}
{{- end -}}
