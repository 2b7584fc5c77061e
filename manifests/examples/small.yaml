# The smallest cluster that tolerates the loss of a worker: three workers with little memory.
# An operator manages only the KvorumCluster whose name it was installed with (KVORUM_CLUSTER).
apiVersion: kvorum.dev/v1alpha1
kind: KvorumCluster
metadata:
  name: kv
spec:
  workers: 3
  replicationFactor: 3
  resources:
    requests:
      cpu: 50m
      memory: 192Mi
    limits:
      memory: 512Mi
  # For a new cluster, whose partition count is not fixed yet and whose volumes can still be smaller:
  # partitions: 64
  # storage: { size: 1Gi }
