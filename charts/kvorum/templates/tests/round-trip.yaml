# `helm test`: writes a test key, reads it back, checks that a stale conditional write is rejected, and deletes the key.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "kvorum.cluster" . }}-test
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: test
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  activeDeadlineSeconds: 120
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: test
      image: {{ include "kvorum.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      env:
        - name: STORE
          value: {{ include "kvorum.cluster" . }}.{{ .Release.Namespace }}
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
        requests: {cpu: 10m, memory: 64Mi}
        limits: {memory: 256Mi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
  # A token and the CA certificate, as any application needs.
  volumes:
    - name: kvorum
      projected:
        sources:
          - serviceAccountToken: {audience: kvorum, expirationSeconds: 600, path: token}
          - configMap: {name: {{ include "kvorum.cluster" . }}-ca, optional: true}
