# The smallest cluster that tolerates the loss of a worker: three workers with small volumes.
# An operator manages only the KvorumCluster whose name it was installed with (KVORUM_CLUSTER).
apiVersion: kvorum.dev/v1alpha1
kind: KvorumCluster
metadata:
  name: kv
spec:
  workers: 3
  partitions: 64
  storage:
    size: 1Gi
  resources:
    requests:
      cpu: 50m
      memory: 192Mi
    limits:
      memory: 512Mi
