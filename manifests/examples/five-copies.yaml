# Replication factor 5: tolerates the loss of any two workers. A write is acknowledged by three replicas.
apiVersion: kvorum.dev/v1alpha1
kind: KvorumCluster
metadata:
  name: kv
spec:
  workers: 6
  replicationFactor: 5
  # To run only on dedicated nodes:
  # pod:
  #   nodeSelector: { workload: storage }
  #   tolerations: [{ key: workload, operator: Equal, value: storage, effect: NoSchedule }]
