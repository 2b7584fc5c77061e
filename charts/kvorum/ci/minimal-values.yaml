# A minimal installation: one operator, three workers and no optional objects.
cluster:
  workers: 3
  resources: {}
operator:
  replicas: 1
  resources: {}
  podDisruptionBudget: { enabled: false }
metrics:
  serviceMonitor: { enabled: false }
  prometheusRule: { enabled: false }
