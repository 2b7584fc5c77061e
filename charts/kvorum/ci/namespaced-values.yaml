# Namespaced permissions only.
rbac: { clusterWide: false }
