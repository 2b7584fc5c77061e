{{- $name := include "kvorum.cluster" . }}
{{- $backup := .Values.cluster.backup | default dict }}
{{- $volume := $backup.volume | default dict }}
{{- if $volume.create }}
# The backup target. It is kept when the release is uninstalled, and a release with the same name adopts it.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backups
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: backups
  annotations:
    {{- $keep := dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Prune=false,Delete=false" }}
    {{- toYaml (merge $keep ($volume.annotations | default dict)) | nindent 4 }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with $volume.className }}
  storageClassName: {{ . | quote }}
  {{- end }}
  resources:
    requests:
      storage: {{ $volume.size | default "20Gi" | quote }}
{{- end }}
{{- $schedule := pick $backup "schedule" "timeZone" "timeout" "suspend" "retention" "testRestore" }}
{{- if $backup.schedule }}
{{- if not (or $volume.create $backup.target) }}
{{- fail "cluster.backup.schedule requires a backup target: set cluster.backup.volume.create=true or cluster.backup.target" }}
{{- end }}
---
apiVersion: kvorum.dev/v1alpha1
kind: KvorumBackupSchedule
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
spec:
  cluster: {{ $name | quote }}
  {{- toYaml $schedule | nindent 2 }}
{{- else if and $schedule (not (hasKey $backup "schedule")) }}
{{- fail (printf "cluster.backup.%s has no effect without cluster.backup.schedule: set a schedule, or '' for none" (keys $schedule | sortAlpha | first)) }}
{{- end }}
