{{- if .Values.rbac.create }}
# The operator's permissions in its namespace. Only verbs that it uses are granted.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "kvorum.operator" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
rules:
  - apiGroups: [kvorum.dev]
    resources: [kvorumclusters]
    verbs: [get, list, watch]
  - apiGroups: [kvorum.dev]
    resources: [kvorumclusters/status, kvorumbackups/status, kvorumbackupschedules/status, kvorumrestores/status]
    verbs: [patch]
  # To read access policies and report their propagation.
  - apiGroups: [kvorum.dev]
    resources: [kvorumaccesses]
    verbs: [get, list, watch]
  - apiGroups: [kvorum.dev]
    resources: [kvorumaccesses/status]
    verbs: [patch]
  # Schedules create KvorumBackup objects, and delete those whose backups have expired.
  - apiGroups: [kvorum.dev]
    resources: [kvorumbackups]
    verbs: [get, list, watch, create, delete]
  - apiGroups: [kvorum.dev]
    resources: [kvorumbackupschedules, kvorumrestores]
    verbs: [get, list, watch]
  # A StatefulSet is deleted, without its pods, only to replace its immutable volume claim template.
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch, delete]
  # Test restores of backups.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, create, delete]
  - apiGroups: ['']
    resources: [pods]
    verbs: [get, list, watch, patch, delete]
  # Only for dry runs, which reveal why a quota or an admission policy rejects a pod or a PVC.
  - apiGroups: ['']
    resources: [pods, persistentvolumeclaims]
    verbs: [create]
  # The UID of the namespace distinguishes this cluster from its clones.
  - apiGroups: ['']
    resources: [namespaces]
    resourceNames: [{{ .Release.Namespace | quote }}]
    verbs: [get]
  {{- if ternary .Values.rbac.clusterWide .Values.rbac.podStatus (kindIs "invalid" .Values.rbac.podStatus) }}
  # To mark dead workers as not ready before Kubernetes detects the node failure.
  - apiGroups: ['']
    resources: [pods/status]
    verbs: [patch]
  {{- end }}
  - apiGroups: ['']
    resources: [services]
    verbs: [get, list, watch, create, patch]
  # The ring, the record of the spec, and the CA certificate.
  - apiGroups: ['']
    resources: [configmaps]
    verbs: [get, create, update]
  # RBAC cannot restrict create by name. The operator can read only its own Secrets.
  - apiGroups: ['']
    resources: [secrets]
    verbs: [create]
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [{{ include "kvorum.cluster" . }}-cluster-key]
    verbs: [get]
  # The serving certificate and its CA.
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [{{ include "kvorum.cluster" . }}-tls, {{ include "kvorum.cluster" . }}-tls-authority]
    verbs: [get, update]
  {{- with pick (.Values.cluster.clients | default dict) "caSecretName" "tlsSecretName" | values | compact | sortAlpha }}
  # The CA or the serving certificate that the administrator provides.
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: {{ toJson . }}
    verbs: [get]
  {{- end }}
  {{- if get (.Values.cluster.clients | default dict) "issuerRef" }}
  # To request the serving certificate from cert-manager.
  - apiGroups: [cert-manager.io]
    resources: [certificates]
    verbs: [get, create, patch]
  {{- end }}
  # To expand and label PVCs. docs/internals/data-deletion.md lists the cases in which one is deleted.
  - apiGroups: ['']
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, list, watch, create, patch, delete]
  # Leader election.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [list, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "kvorum.operator" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "kvorum.operator" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "kvorum.serviceAccount" . | quote }}
    namespace: {{ .Release.Namespace | quote }}
{{- if .Values.rbac.clusterWide }}
---
# Cluster-scoped permissions. They are optional (rbac.clusterWide: false).
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "kvorum.clusterRole" . | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
rules:
  # To spread replicas across zones, and to detect new, cordoned and deleted nodes.
  - apiGroups: ['']
    resources: [nodes]
    verbs: [get, list, watch]
  # To determine which nodes can attach a volume.
  - apiGroups: ['']
    resources: [persistentvolumes]
    verbs: [get]
  # The operator detects outdated CRDs and, unless crds.manage is false, upgrades them. Helm never does.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames:
      - kvorumclusters.kvorum.dev
      - kvorumaccesses.kvorum.dev
      - kvorumbackups.kvorum.dev
      - kvorumbackupschedules.kvorum.dev
      - kvorumrestores.kvorum.dev
    verbs: [get, list, watch{{ if eq (include "kvorum.managesCrds" .) "true" }}, create, patch{{ end }}]
  # The public keys with which workers verify ServiceAccount tokens.
  - nonResourceURLs: [/.well-known/openid-configuration, /openid/v1/jwks]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "kvorum.clusterRole" . | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "kvorum.clusterRole" . | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ include "kvorum.serviceAccount" . | quote }}
    namespace: {{ .Release.Namespace | quote }}
{{- end }}
{{- end }}
