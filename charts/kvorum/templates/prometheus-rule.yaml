{{- if and .Values.metrics.prometheusRule.enabled (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1/PrometheusRule") }}
{{- $cluster := include "kvorum.cluster" . }}
{{- /* The alerting rules match every scraped cluster. Restrict them to this one. */}}
{{- $this := printf "namespace=%q,cluster=%q" .Release.Namespace $cluster }}
{{- $runbooks := trimSuffix "/" .Values.metrics.prometheusRule.runbookBaseUrl | default "docs/runbooks" }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $cluster | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    {{- with .Values.metrics.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- .Files.Get "files/alerts.yaml" | replace "cluster!=\"\"" $this | replace "docs/runbooks" $runbooks | nindent 2 }}
{{- end }}
