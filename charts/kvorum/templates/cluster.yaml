{{- if eq (toString .Values.enabled) "false" -}}
{{- fail (printf "enabled=false has no effect unless the parent chart's dependency has `condition: %s.enabled`" .Chart.Name) -}}
{{- end -}}
{{- include "kvorum.rejectRename" . -}}
{{- /* Unset fields are omitted: during an upgrade, the installed CRD may be too old to define them. */ -}}
{{- $cluster := include "kvorum.clusterValues" . | fromJson -}}
# The operator creates the workers, their volumes and their Services from this object.
apiVersion: kvorum.dev/v1alpha1
kind: KvorumCluster
metadata:
  name: {{ include "kvorum.cluster" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
spec:
  workers: {{ .Values.cluster.workers }}
  {{- with .Values.cluster.replicationFactor }}
  replicationFactor: {{ . }}
  {{- end }}
  partitions: {{ .Values.cluster.partitions }}
  image: {{ include "kvorum.image" . | quote }}
  imagePullPolicy: {{ .Values.image.pullPolicy }}
  {{- with include "kvorum.pullSecrets" . }}
  imagePullSecrets:
    {{- . | nindent 4 }}
  {{- end }}
  storage:
    size: {{ .Values.cluster.storage.size | quote }}
    {{- with .Values.cluster.storage.className }}
    className: {{ . | quote }}
    {{- end }}
    {{- if eq (.Values.cluster.storage.whenScaled | default "Retain") "Delete" }}
    whenScaled: Delete
    {{- end }}
    {{- with .Values.cluster.storage.annotations }}
    annotations:
      {{- toYaml . | nindent 6 }}
    {{- end }}
  {{- with .Values.cluster.resources }}
  resources:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  heartbeat:
    intervalMs: {{ .Values.cluster.heartbeat.intervalMs }}
    timeoutMs: {{ .Values.cluster.heartbeat.timeoutMs }}
  replacementDelaySeconds: {{ .Values.cluster.replacementDelaySeconds }}
  rebalance:
    {{- with $cluster.rebalance.maxConcurrentCopies }}
    maxConcurrentCopies: {{ . }}
    {{- end }}
    maxBytesPerSecond: {{ .Values.cluster.rebalance.maxBytesPerSecond | int64 }}
  paused: {{ .Values.cluster.paused }}
  {{- with $cluster.acceptLoss }}
  acceptLoss: {{ . | quote }}
  {{- end }}
  {{- with $cluster.restore }}
  restore:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if .Values.cluster.plainStreams }}
  {{- fail "cluster.plainStreams is no longer supported, because peers always require the cluster key: remove the value or set it to false" }}
  {{- end }}
  {{- if eq ($cluster.reads | default "lease") "confirmed" }}
  reads: confirmed
  {{- end }}
  {{- $backup := omit ($cluster.backup | default dict) "volume" "schedule" "timeZone" "timeout" "suspend" "retention" "testRestore" }}
  {{- if dig "volume" "create" false ($cluster.backup | default dict) }}
  {{- if $backup.target }}
  {{- fail "cluster.backup.volume.create and cluster.backup.target are both set: a cluster has only one backup target" }}
  {{- end }}
  {{- $_ := set $backup "target" (dict "claim" (dict "name" (printf "%s-backups" (include "kvorum.cluster" .)))) }}
  {{- end }}
  {{- with $backup }}
  backup:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.cluster.allowedHosts }}
  allowedHosts:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.cluster.allowedOrigins }}
  allowedOrigins:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- $given := $cluster.clients | default dict }}
  {{- $clients := dict }}
  {{- range $field := list "auth" "audit" "tls" "issuerRef" "names" "tlsSecretName" "caSecretName" "caNamespaces" "caOverlapSeconds" }}
  {{- with get $given $field }}{{ $_ := set $clients $field . }}{{ end }}
  {{- end }}
  {{- if eq (get $given "localDoor" | toString) "false" }}{{ $_ := set $clients "localDoor" false }}{{ end }}
  {{- with $clients }}
  clients:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- $pod := dict }}
  {{- range $field, $value := omit ($cluster.pod | default dict) "securityContext" }}
  {{- if $value }}{{ $_ := set $pod $field $value }}{{ end }}
  {{- end }}
  {{- with include "kvorum.workerServiceAccount" . }}{{ $_ := set $pod "serviceAccountName" . }}{{ end }}
  {{- $security := include "kvorum.workerSecurityContext" . }}
  {{- if ne $security (toJson (dict "runAsUser" 1000)) }}
  {{- $_ := set $pod "securityContext" (fromJson $security | default (dict "runAsNonRoot" true)) }}
  {{- end }}
  {{- with $pod }}
  pod:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- $service := dict }}
  {{- range $field, $value := $cluster.service }}
  {{- if $value }}{{ $_ := set $service $field $value }}{{ end }}
  {{- end }}
  {{- with $service }}
  service:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- range $field := list "logLevel" "extraEnv" "extraEnvFrom" "extraVolumes" "extraVolumeMounts" "clusterDomain" }}
  {{- with get $cluster $field }}
  {{- toYaml (dict $field .) | nindent 2 }}
  {{- end }}
  {{- end }}
