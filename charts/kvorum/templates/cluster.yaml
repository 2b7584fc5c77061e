{{- if eq (toString .Values.enabled) "false" -}}
{{- fail (printf "enabled=false has no effect unless the parent chart's dependency has `condition: %s.enabled`" .Chart.Name) -}}
{{- end -}}
{{- include "kvorum.rejectRename" . -}}
{{- /* Unset fields are omitted: during an upgrade, the installed CRD may be too old to define them. */ -}}
{{- $cluster := .Values.cluster -}}
# The operator creates the workers, their volumes and their Services from this object.
apiVersion: kvorum.dev/v1alpha1
kind: KvorumCluster
metadata:
  name: {{ include "kvorum.cluster" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
spec:
  workers: {{ $cluster.workers }}
  {{- with $cluster.replicationFactor }}
  replicationFactor: {{ . }}
  {{- end }}
  {{- with $cluster.partitions }}
  partitions: {{ . }}
  {{- end }}
  image: {{ include "kvorum.image" . | quote }}
  imagePullPolicy: {{ .Values.image.pullPolicy }}
  {{- with include "kvorum.pullSecrets" . }}
  imagePullSecrets:
    {{- . | nindent 4 }}
  {{- end }}
  storage:
    size: {{ $cluster.storage.size | quote }}
    {{- with $cluster.storage.className }}
    className: {{ . | quote }}
    {{- end }}
    {{- if eq ($cluster.storage.whenScaled | default "Retain") "Delete" }}
    whenScaled: Delete
    {{- end }}
    {{- with $cluster.storage.annotations }}
    annotations:
      {{- toYaml . | nindent 6 }}
    {{- end }}
  {{- with $cluster.resources }}
  resources:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  heartbeat:
    intervalMs: {{ $cluster.heartbeat.intervalMs }}
    timeoutMs: {{ $cluster.heartbeat.timeoutMs }}
    degradedLatencyMs: {{ $cluster.heartbeat.degradedLatencyMs }}
  replacementDelaySeconds: {{ $cluster.replacementDelaySeconds }}
  rebalance:
    {{- with $cluster.rebalance.maxConcurrentTransfers }}
    maxConcurrentTransfers: {{ . }}
    {{- end }}
    maxBytesPerSecond: {{ $cluster.rebalance.maxBytesPerSecond | int64 }}
  paused: {{ $cluster.paused }}
  {{- if $cluster.hibernate }}
  hibernate: true
  {{- end }}
  {{- if eq (get ($cluster.podDisruptionBudget | default dict) "enabled" | toString) "false" }}
  podDisruptionBudget:
    enabled: false
  {{- end }}
  {{- with $cluster.acceptDataLoss }}
  acceptDataLoss: {{ . | quote }}
  {{- end }}
  {{- with $cluster.restore }}
  restore:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $cluster.readMode }}
  readMode: {{ . }}
  {{- end }}
  {{- $backup := omit ($cluster.backup | default dict) "volume" "schedule" "timeZone" "timeout" "suspend" "retention" "testRestore" }}
  {{- if dig "volume" "create" false ($cluster.backup | default dict) }}
  {{- if $backup.target }}
  {{- fail "cluster.backup.volume.create and cluster.backup.target are both set: a cluster has only one backup target" }}
  {{- end }}
  {{- $_ := set $backup "target" (dict "persistentVolumeClaim" (dict "claimName" (printf "%s-backups" (include "kvorum.cluster" .)))) }}
  {{- end }}
  {{- with $backup }}
  backup:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $cluster.allowedHosts }}
  allowedHosts:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $cluster.allowedOrigins }}
  allowedOrigins:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- $given := $cluster.clients | default dict }}
  {{- $clients := dict }}
  {{- range $field := list "auth" "audit" "tls" "issuerRef" "extraSANs" "tlsSecretName" "caSecretName" "caNamespaces" "caOverlapSeconds" }}
  {{- with get $given $field }}{{ $_ := set $clients $field . }}{{ end }}
  {{- end }}
  {{- if eq (get $given "allowUnauthenticatedLoopback" | toString) "false" }}{{ $_ := set $clients "allowUnauthenticatedLoopback" false }}{{ end }}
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
