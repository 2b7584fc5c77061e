# Enables every option and fills every map and list.
image:
  repository: registry.example:5000/team/kvorum
  tag: 1.2.3
  pullPolicy: Always
  pullSecrets: [{ name: registry-key }]
cluster:
  workers: 7
  replicationFactor: 5
  partitions: 512
  storage: { size: 100Gi, className: fast }
  resources:
    requests: { cpu: '2', memory: 4Gi }
    limits: { memory: 8Gi }
  heartbeat: { intervalMs: 250, timeoutMs: 1000 }
  replacementDelaySeconds: 120
  rebalance: { maxConcurrentTransfers: 4, maxBytesPerSecond: 134217728 }
  paused: true
  acceptDataLoss: 0a1b-2c3d
  restore:
    source: { s3: { bucket: acme-backups, prefix: kvorum, endpoint: https://s3.example } }
    credentials: { secretName: kv-backup }
    decryptionKey: { secretName: kv-backup-key }
    sourceCluster: default/kv
    targetTime: '2026-12-18T14:03:00Z'
  readMode: quorum
  backup:
    target: { s3: { bucket: acme, prefix: kvorum, region: eu-central-1, endpoint: 'https://s3.example' } }
    credentials: { secretName: kv-backup }
    encryption: { recipients: [age1kyxfgcy03v6n42u785zrg2ffz4mc36v0cz66mzyrpwdnhye7tqfsnkz2h4] }
    logArchive: { interval: 30s, retention: 14d }
  clients:
    auth: enforce
    audit: writes
    tls: optional
    issuerRef: { name: company-ca, kind: ClusterIssuer }
    extraSANs: [kv.example]
    allowUnauthenticatedLoopback: false
  allowedHosts: [kv.example]
  allowedOrigins: [https://app.example]
  access:
    carts:
      subjects:
        - { serviceAccount: { namespace: shop, name: cart } }
        - { tokenSha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 }
        - { oidc: { issuer: https://login.example, claim: groups, value: shop-admins } }
      rules: [{ keys: ['carts/*', '{order-7}*'], verbs: [read, write] }]
    teams:
      subjects: [{ serviceAccount: { namespace: '*', name: '*' } }]
      rules: [{ keys: ['{namespace}/*'], verbs: [read, write, delete] }]
      limits: { requestsPerSecond: 2000, bytesPerSecond: 50Mi }
    views:
      subjects: [{ tokenSha256: '1111111111111111111111111111111111111111111111111111111111111111' }]
      rules: [{ verbs: [view] }]
  pod:
    labels: { team: storage }
    annotations: { note: of a pod }
    nodeSelector: { workload: storage }
    tolerations: [{ key: workload, operator: Equal, value: storage, effect: NoSchedule }]
    affinity: { nodeAffinity: {} }
    priorityClassName: high
operator:
  replicas: 3
  nodeLossTolerationSeconds: 10
  logLevel: debug
  podLabels: { team: storage }
  podAnnotations: { note: of a pod }
  nodeSelector: { workload: control }
  tolerations: [{ operator: Exists }]
  affinity: { nodeAffinity: {} }
  priorityClassName: system-cluster-critical
  extraEnv: [{ name: KVORUM_LEADER_ELECT_LEASE_DURATION, value: 6s }]
serviceAccount:
  annotations: { example.com/identity: kvorum }
networkPolicy:
  enabled: true
  clients: [{ podSelector: { matchLabels: { app: shop } } }]
metrics:
  serviceMonitor: { enabled: true, labels: { release: prometheus } }
  prometheusRule:
    enabled: true
    labels: { release: prometheus }
    runbookBaseUrl: https://runbooks.example/kvorum/
  dashboard: { enabled: true, annotations: { grafana_folder: Kvorum } }
