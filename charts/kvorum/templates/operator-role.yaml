{{- if .Values.rbac.create }}
# What the operator may do in its own namespace: each verb is one that it uses.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "kvorum.operator" . }}
  namespace: {{ .Release.Namespace }}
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
  # Who may do what: it reads that, and says how far it has come.
  - apiGroups: [kvorum.dev]
    resources: [kvorumaccesses]
    verbs: [get, list, watch]
  - apiGroups: [kvorum.dev]
    resources: [kvorumaccesses/status]
    verbs: [patch]
  # Schedules make them, and take those away whose backups are gone.
  - apiGroups: [kvorum.dev]
    resources: [kvorumbackups]
    verbs: [get, list, watch, create, delete]
  - apiGroups: [kvorum.dev]
    resources: [kvorumbackupschedules, kvorumrestores]
    verbs: [get, list, watch]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch]
  # Test restores of backups.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, create, delete]
  - apiGroups: ['']
    resources: [pods]
    verbs: [get, list, watch, delete]
  # Its own alone, whose UID keeps copies of the cluster in other places apart from it.
  - apiGroups: ['']
    resources: [namespaces]
    resourceNames: [{{ .Release.Namespace }}]
    verbs: [get]
  # To take lost workers out of service before Kubernetes notices the loss of their node.
  - apiGroups: ['']
    resources: [pods/status]
    verbs: [patch]
  - apiGroups: ['']
    resources: [services]
    verbs: [get, create, patch]
  # The ring, the record of the spec, and the CA certificate.
  - apiGroups: ['']
    resources: [configmaps]
    verbs: [get, create, update]
  # Secrets of its own, and no others.
  - apiGroups: ['']
    resources: [secrets]
    verbs: [create]
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [{{ include "kvorum.cluster" . }}-cluster-key]
    verbs: [get]
  # The certificate that clients see, and the authority that signs it.
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [{{ include "kvorum.cluster" . }}-tls, {{ include "kvorum.cluster" . }}-tls-authority]
    verbs: [get, update]
  {{- if get (.Values.cluster.clients | default dict) "issuerRef" }}
  # What cert-manager is asked for.
  - apiGroups: [cert-manager.io]
    resources: [certificates]
    verbs: [get, create, patch]
  {{- end }}
  # To grow, to label, and to replace those that went with a node which was taken out of the cluster; no others are ever deleted.
  - apiGroups: ['']
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, create, patch]
  # Which of the operators is the active one.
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
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "kvorum.operator" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "kvorum.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- if .Values.rbac.clusterWide }}
---
# What no namespace holds. The operator can do without (rbac.clusterWide: false).
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "kvorum.clusterRole" . }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
rules:
  # Zones, so that the replicas of a key are in different ones; and which nodes are gone for good.
  - apiGroups: ['']
    resources: [nodes]
    verbs: [get, list, watch]
  # Whether a volume went with its node, or waits for another one.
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
  # Public keys, by which workers check the tokens of ServiceAccounts.
  - nonResourceURLs: [/.well-known/openid-configuration, /openid/v1/jwks]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "kvorum.clusterRole" . }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "kvorum.clusterRole" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "kvorum.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
{{- end }}
