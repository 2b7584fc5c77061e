{{- $cluster := include "kvorum.clusterValues" . | fromJson -}}
# The operator creates the workers, their volumes and their Services from this object.
apiVersion: kvorum.dev/v1alpha1
kind: KvorumCluster
metadata:
  name: {{ include "kvorum.cluster" . }}
  namespace: {{ .Release.Namespace }}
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
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  storage:
    size: {{ .Values.cluster.storage.size }}
    {{- with .Values.cluster.storage.className }}
    className: {{ . }}
    {{- end }}
    {{- if eq (.Values.cluster.storage.whenScaled | default "Retain") "Delete" }}
    whenScaled: Delete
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
  {{- with $cluster.backup }}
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
  {{- range $field := list "auth" "audit" "tls" "issuerRef" "names" "caSecretName" "caNamespaces" "caOverlapSeconds" }}
  {{- with get $given $field }}{{ $_ := set $clients $field . }}{{ end }}
  {{- end }}
  {{- if eq (get $given "localDoor" | toString) "false" }}{{ $_ := set $clients "localDoor" false }}{{ end }}
  {{- with $clients }}
  clients:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- $pod := dict }}
  {{- range $field, $value := .Values.cluster.pod }}
  {{- if $value }}{{ $_ := set $pod $field $value }}{{ end }}
  {{- end }}
  {{- with $pod }}
  pod:
    {{- toYaml . | nindent 4 }}
  {{- end }}
