# Default values of the Kvorum chart. `helm install kv charts/kvorum` works without overriding any of them.
# A value of null selects the default that its comment states.

# The container image of the operator and the workers.
image:
  # Image repository, without a tag.
  repository: kvorum
  # Image tag. Defaults to the chart's appVersion. Changing it starts a rolling upgrade.
  tag: ''
  # Image pull policy. IfNotPresent also works for images that were loaded directly onto the nodes.
  pullPolicy: IfNotPresent
  # Secrets with registry credentials, such as [{name: registry-key}].
  pullSecrets: []

# The KvorumCluster, which has the name of the release.
cluster:
  # Number of workers; at least the replication factor. Spare workers allow rebuilding replicas while a worker is down.
  workers: 4
  # Replicas per partition: 3 tolerates one worker failure, and 5 tolerates two. Defaults to the number of workers, up to 3.
  # It can be raised later, but not lowered below 3.
  replicationFactor: null
  # Number of partitions. It must be a power of two, and cannot be changed later.
  partitions: 256
  storage:
    # Size of each worker's volume. It can be increased if the StorageClass allows expansion, but not decreased.
    size: 10Gi
    # StorageClass of new volumes. Defaults to the default class. Existing volumes keep their class.
    className: ''
    # Whether to Retain or Delete the PVCs of workers that a scale-down has drained and removed.
    whenScaled: Retain
  # Resource requests and limits of each worker. Keep a memory limit to protect other pods on the node.
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 1Gi
  heartbeat:
    # Interval between the heartbeats of a worker, in milliseconds.
    intervalMs: 500
    # Time without a heartbeat after which a worker is probed and, if it does not respond, failed over. At least twice the interval.
    timeoutMs: 1500
  # How long a worker can be unreachable before its replicas are rebuilt on other workers. It should outlast a pod restart.
  replacementDelaySeconds: 60
  rebalance:
    # Maximum number of concurrent snapshot transfers. Defaults to 8.
    maxConcurrentTransfers: null
    # Maximum snapshot transfer rate per worker, in bytes per second.
    maxBytesPerSecond: 67108864
  # If true, the operator changes no objects and restarts no workers, so scaling and upgrades wait. Failover and repair continue.
  paused: false
  # Confirms the loss of data that no remaining volume contains. Set it to the token in the message of `kubectl get kv`.
  # A token applies only to that loss. See docs/runbooks/KvorumQuorumLost.md.
  acceptDataLoss: null
  # Creates the cluster from a backup; it has no effect on an existing cluster. See docs/how-to/restore.md. Examples:
  # {source: {s3: {bucket: acme, prefix: kvorum}}, credentials: {secretName: kv-backup}} or
  # {source: {persistentVolumeClaim: {claimName: backups}}}
  restore: {}
  # lease (default): a primary serves reads under a read lease. quorum: it confirms each read with a quorum, which is slower but
  # safe if virtual machines are paused (live migration, memory snapshots). See docs/architecture.md.
  readMode: null
  # Backup settings. Backups require a target. See docs/how-to/backup.md. Example:
  # {target: {s3: {bucket: acme, prefix: kvorum, region: eu-central-1}}, credentials: {secretName: kv-backup},
  #  logArchive: {interval: 60s, retention: 7d}, encryption: {recipients: [age1…]}}
  backup: {}
  # Client authentication and TLS. By default clients need a token and TLS; kubectl port-forward needs neither.
  # See docs/how-to/authentication.md and docs/how-to/tls.md.
  clients:
    # enforce (default): only authorized requests are allowed. permissive: all requests are allowed, and those that enforce would
    # reject are reported. disabled: all requests are allowed.
    auth: null
    # If true (default), the chart creates a KvorumAccess that grants all ServiceAccounts in the release's namespace full access.
    grantNamespaceAccess: null
    # Requests that workers write to the audit log: none, denied (default), writes or all.
    audit: null
    # required (default): TLS only. optional: TLS and plaintext on the same port. none: plaintext only.
    tls: null
    # The cert-manager issuer of the serving certificate, such as {name: company-ca, kind: ClusterIssuer}. If empty, the operator
    # creates a CA and publishes its certificate in the ConfigMap <release>-ca.
    issuerRef: {}
    # Name of a Secret with a self-signed CA (tls.crt and tls.key) that signs the serving certificate, for example the CA of a
    # previous cluster. Defaults to a CA that the operator creates, renews and keeps on uninstall.
    caSecretName: null
    # Existing namespaces that get a copy of the ConfigMap <release>-ca, such as [shop]. The operator keeps the copies current.
    caNamespaces: null
    # Time between the steps of a CA rotation, in which clients must load the new CA certificate. Defaults to 300.
    caOverlapSeconds: null
    # DNS names and IP addresses to add to the serving certificate, such as [kv.example].
    extraSANs: null
    # If true (default), requests to a pod's loopback address need neither a token nor TLS. Set it to false if a service mesh
    # forwards traffic to that address (Istio before 1.10, Linkerd before 2.11).
    allowUnauthenticatedLoopback: null
  # Host names, in addition to localhost, that are accepted in requests to a pod's loopback address, such as those of a shared
  # port-forward or a service mesh. ['*'] accepts any host. See docs/reference/security-model.md.
  allowedHosts: []
  # Origins that may call the API from a browser, such as https://app.example. ['*'] allows any origin.
  allowedOrigins: []
  # Access policies by name. Each becomes a KvorumAccess. See docs/how-to/authentication.md. Example:
  # {carts: {subjects: [{serviceAccount: {namespace: shop, name: cart}}], rules: [{keys: ['carts/*'], verbs: [read, write]}]}}
  access: {}
  pod:
    # Additional labels and annotations of the worker pods.
    labels: {}
    annotations: {}
    # Scheduling constraints. Workers are always spread across nodes, and across zones unless affinity has a podAntiAffinity.
    nodeSelector: {}
    tolerations: []
    affinity: {}
    # PriorityClass of the worker pods.
    priorityClassName: ''

operator:
  # Number of operator pods. One is elected leader, and another takes over within seconds if it fails.
  replicas: 2
  # Seconds after a node failure until an operator pod is rescheduled. The Kubernetes default is 300.
  nodeLossTolerationSeconds: 5
  # Resource requests and limits of the operator. The CPU request keeps failover fast on a node with CPU contention.
  resources:
    requests:
      cpu: 200m
      memory: 128Mi
    limits:
      memory: 512Mi
  # Log level of the operator: trace, debug, info, warn or error.
  logLevel: info
  # Additional labels and annotations of the operator pods.
  podLabels: {}
  podAnnotations: {}
  # Scheduling constraints of the operator pods.
  nodeSelector: {}
  tolerations: []
  # Replaces the default anti-affinity, which prefers different nodes and zones.
  affinity: {}
  # PriorityClass of the operator pods.
  priorityClassName: ''
  # Additional environment variables, such as [{name: KVORUM_LEADER_ELECT_LEASE_DURATION, value: 10s}].
  extraEnv: []
  podDisruptionBudget:
    # Prevents node drains from evicting all operators at the same time. It has no effect with one replica.
    enabled: true

serviceAccount:
  # If false, the operator uses the existing ServiceAccount that name specifies.
  create: true
  # Name of the ServiceAccount. Defaults to <release>-operator.
  name: ''
  # Annotations of the ServiceAccount, for example for a cloud identity.
  annotations: {}

crds:
  # If false, the operator never writes the CRDs, for example because a GitOps tool applies charts/kvorum/crds. Apply them before
  # each upgrade: the operator suspends reconciliation while they are outdated.
  manage: true

rbac:
  # If false, the chart creates no Roles, ClusterRoles or bindings, and an administrator must grant the permissions.
  create: true
  # Grants cluster-scoped permissions to read nodes and volumes and to upgrade the CRDs. If false, replicas are not spread across
  # zones, and you must replace the volumes of deleted nodes and upgrade the CRDs manually.
  # See docs/how-to/upgrade-and-rollback.md.
  clusterWide: true

networkPolicy:
  # If true, only the workers and operators of this release can connect to the peer port. Requires a network plugin that enforces
  # NetworkPolicies.
  enabled: false
  # NetworkPolicy peers that may use the client port, such as [{podSelector: {matchLabels: {app: shop}}}]. If empty, all may.
  clients: []

# See docs/how-to/monitoring.md. The ServiceMonitor and the PrometheusRule are created only if their CRDs are installed.
metrics:
  serviceMonitor:
    # Creates a ServiceMonitor for the workers and operators.
    enabled: true
    # Scrape interval.
    interval: 15s
    # Labels by which Prometheus selects the ServiceMonitor, such as {release: prometheus}.
    labels: {}
  prometheusRule:
    # Creates a PrometheusRule with the alerts.
    enabled: true
    # Labels by which Prometheus selects the PrometheusRule, such as {release: prometheus}.
    labels: {}
    # Base URL of docs/runbooks for the runbook_url of alerts, such as https://git.example/kvorum/blob/main/docs/runbooks.
    # If empty, runbook_url is the path in the repository.
    runbookBaseUrl: ''
  dashboard:
    # Creates a ConfigMap with the dashboards for the Grafana sidecar.
    enabled: false
    # Labels by which the sidecar selects the ConfigMap.
    labels:
      grafana_dashboard: '1'
    # Annotations for the sidecar, such as {grafana_folder: Kvorum}.
    annotations: {}
