{{/* The name of the KvorumCluster, which is the release name. All other object names are derived from it. */}}
{{- define "kvorum.cluster" -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" .Release.Name) -}}
{{- fail (printf "invalid release name %q: it is used as a Service name, so it must start with a letter and contain only a-z, 0-9 and '-'" .Release.Name) -}}
{{- end -}}
{{- if gt (len .Release.Name) 40 -}}
{{- fail (printf "release name %q has %d characters: it is used in pod names and labels, so it must have at most 40 characters" .Release.Name (len .Release.Name)) -}}
{{- end -}}
{{- .Release.Name -}}
{{- end -}}

{{- define "kvorum.operator" -}}
{{- printf "%s-operator" (include "kvorum.cluster" .) -}}
{{- end -}}

{{- define "kvorum.serviceAccount" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (include "kvorum.operator" .) .Values.serviceAccount.name -}}
{{- else -}}
{{- required "serviceAccount.name is required if serviceAccount.create is false" .Values.serviceAccount.name -}}
{{- end -}}
{{- end -}}

{{/* Cluster-scoped names include the namespace to be unique. */}}
{{- define "kvorum.clusterRole" -}}
{{- printf "%s-%s" .Release.Namespace (include "kvorum.operator" .) -}}
{{- end -}}

{{- define "kvorum.image" -}}
{{- printf "%s:%s" .Values.image.repository (default .Chart.AppVersion .Values.image.tag) -}}
{{- end -}}

{{/* The labels that never change, for use in selectors. */}}
{{- define "kvorum.selector" -}}
app.kubernetes.io/name: kvorum
app.kubernetes.io/instance: {{ include "kvorum.cluster" . }}
{{- end -}}

{{- define "kvorum.labels" -}}
{{ include "kvorum.selector" . }}
app.kubernetes.io/version: {{ default .Chart.AppVersion .Values.image.tag | trunc 63 | trimSuffix "-" | quote }}
app.kubernetes.io/part-of: kvorum
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* "true" unless crds.manage is false. The value is absent after an upgrade with --reuse-values from an older chart. */}}
{{- define "kvorum.managesCrds" -}}
{{- ne (get (.Values.crds | default dict) "manage" | toString) "false" -}}
{{- end }}

{{/*
Returns .Values.cluster as JSON, with each renamed value under its name in release 0.2.0. Users can set either name.

The chart writes the previous names because Helm does not upgrade CRDs: during an upgrade, the installed CRD and the active
operator can still be those of 0.2.0, which would drop or reject the current names. Both releases understand the previous ones.
*/}}
{{- define "kvorum.clusterValues" -}}
{{- $cluster := .Values.cluster | toJson | fromJson -}}
{{- range (.Files.Get "files/renamed-values.json" | fromJson).renames -}}
  {{- $parent := $cluster -}}
  {{- range .parent }}{{ $parent = get $parent . | default dict }}{{ end -}}
  {{- $value := index $parent .name -}}
  {{- $old := index $parent .previous -}}
  {{- $_ := unset $parent .name -}}
  {{- if not (kindIs "invalid" $value) -}}
    {{- if hasKey .values (toString $value) }}{{ $value = get .values $value }}{{ end -}}
    {{- $ignorable := list "null" "\"\"" "[]" (toJson .previousDefault) (toJson $value) -}}
    {{- if and (ne .name .previous) (not (has (toJson $old) $ignorable)) -}}
      {{- $path := concat (list "cluster") .parent | join "." -}}
      {{- fail (printf "%s.%s was renamed to %s.%s, and both are set: remove the former from your values, or use --reset-then-reuse-values --set %s.%s=null" $path .previous $path .name $path .previous) -}}
    {{- end -}}
    {{- $_ := set $parent .previous $value -}}
  {{- else if kindIs "invalid" $old -}}
    {{- $_ := unset $parent .previous -}}
  {{- end -}}
{{- end -}}
{{- toJson $cluster -}}
{{- end }}
