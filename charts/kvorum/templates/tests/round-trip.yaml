# `helm test`: writes a test key, reads it back, checks that a stale conditional write is rejected, and deletes the key.
# The pod is kept until the next test, because Helm 3 would delete it before `helm test --logs` reads its log.
{{- $tests := .Values.tests | default dict }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "kvorum.cluster" . }}-test
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.podLabels" (list . "test") | nindent 4 }}
  annotations:
    {{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
    {{- toYaml (merge $hook ($tests.podAnnotations | default dict) (.Values.operator.podAnnotations | default dict)) | nindent 4 }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  activeDeadlineSeconds: 120
  {{- with include "kvorum.workerServiceAccount" . }}
  serviceAccountName: {{ . | quote }}
  {{- end }}
  {{- include "kvorum.podSpec" . | nindent 2 }}
  {{- with .Values.operator.tolerations }}
  tolerations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with pick (.Values.operator.affinity | default dict) "nodeAffinity" }}
  affinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: test
      {{- include "kvorum.container" . | nindent 6 }}
      env:
        - name: STORE
          value: {{ include "kvorum.cluster" . }}.{{ .Release.Namespace }}.svc
        - name: NODE_EXTRA_CA_CERTS
          value: /etc/kvorum/ca.crt
      command:
        - node
        - --input-type=module
        - --eval
        - |
          {{- .Files.Get "files/round-trip.mjs" | nindent 10 }}
      volumeMounts:
        - name: kvorum
          mountPath: /etc/kvorum
          readOnly: true
      resources:
        {{- /* The operator's resources satisfy the ResourceQuota, if there is one. */}}
        {{- toYaml ($tests.resources | default .Values.operator.resources | default dict) | nindent 8 }}
  # A token and the CA certificate, as any application needs.
  volumes:
    - name: kvorum
      projected:
        sources:
          - serviceAccountToken: {audience: kvorum, expirationSeconds: 600, path: token}
          - configMap: {name: {{ include "kvorum.cluster" . }}-ca, optional: true}
