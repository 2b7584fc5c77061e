# Adds the Kvorum resources to the built-in ClusterRoles view and admin. The role edit inherits only read access, because
# writing a KvorumCluster, KvorumAccess or KvorumRestore grants access to all data.
# The chart installs a copy of these roles. To let namespace administrators install the first release, apply this file.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kvorum:view
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: 'true'
rules:
  - apiGroups: [kvorum.dev]
    resources: [kvorumclusters, kvorumaccesses, kvorumbackups, kvorumbackupschedules, kvorumrestores]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kvorum:admin
  labels:
    rbac.authorization.k8s.io/aggregate-to-admin: 'true'
rules:
  - apiGroups: [kvorum.dev]
    resources: [kvorumclusters, kvorumaccesses, kvorumbackups, kvorumbackupschedules, kvorumrestores]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection]
  - apiGroups: [kvorum.dev]
    resources: [kvorumclusters/scale]
    verbs: [get, update, patch]
  # Users can grant only permissions that they have, so installing the operator's Role requires the remaining rules.
  - apiGroups: [kvorum.dev]
    resources:
      - kvorumclusters/status
      - kvorumaccesses/status
      - kvorumbackups/status
      - kvorumbackupschedules/status
      - kvorumrestores/status
    verbs: [patch]
  # The role admin can already write the same Events through the core API group.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [list, create]
