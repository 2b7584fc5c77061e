# Six workers in three zones: all keys stay available if one zone fails. Replicas are spread across zones if nodes have
# the label topology.kubernetes.io/zone.
apiVersion: kvorum.dev/v1alpha1
kind: KvorumCluster
metadata:
  name: kv
spec:
  workers: 6
  replicationFactor: 3
  replacementDelaySeconds: 120
  rebalance:
    maxConcurrentTransfers: 4
    maxBytesPerSecond: 134217728
  # For a new cluster in production, with a StorageClass and nodes to match:
  # partitions: 512
  # storage: { size: 200Gi, className: fast }
  # resources: { requests: { cpu: '2', memory: 4Gi }, limits: { memory: 8Gi } }
