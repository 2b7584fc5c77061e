# Default values of the Kvorum chart. `helm install kv charts/kvorum` works without overriding any of them.
# A value of null selects the default that its comment states.

# Name of the cluster, its Service and the prefix of all other objects. Defaults to the release name or, in a subchart, to
# <release>-kvorum or <release>-ALIAS. It cannot be changed later.
fullnameOverride: ''
# If set, the name of the cluster is the release name followed by this suffix. It cannot be changed later.
nameOverride: ''
# For use in the condition of a parent chart's dependency.
enabled: true

# The container image of the operator and the workers.
image:
  # Image repository, without a tag.
  repository: kvorum
  # Image tag. Defaults to the chart's appVersion. Changing it starts a rolling upgrade.
  tag: ''
  # Image digest, such as sha256:0123…. If set, it determines the image regardless of the tag.
  digest: ''
  # Image pull policy. IfNotPresent also works for images that were loaded directly onto the nodes.
  pullPolicy: IfNotPresent
  # Secrets with registry credentials, such as [{name: registry-key}].
  pullSecrets: []

# The KvorumCluster. See docs/how-to/customize-pods.md for the pod and Service settings.
cluster:
  # Number of workers; at least the replication factor. Spare workers allow rebuilding replicas while a worker is down.
  workers: 4
  # Replicas per partition: 3 tolerates one worker failure, and 5 tolerates two. Defaults to the number of workers, up to 3.
  # It can be raised later, but not lowered below 3.
  replicationFactor: null
  # Number of partitions, a power of two. Defaults to about 8 per initial worker, and at least 32.
  # It is fixed when the cluster is created; scaling and upgrades never change it.
  partitions: null
  storage:
    # Size of each worker's volume. It can be increased if the StorageClass allows expansion, but not decreased.
    size: 10Gi
    # StorageClass of new volumes. Defaults to the default class. Existing volumes keep their class.
    className: ''
    # Whether to Retain or Delete the PVCs of workers that a scale-down has drained and removed.
    whenScaled: Retain
    # Annotations of the workers' PVCs. Changes also apply to existing PVCs.
    annotations: {}
  # Resource requests and limits of each worker. Buffers and caches are sized from the memory limit; allow at least 512Mi.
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
    # Sustained disk or network delay above which a worker that is much slower than the others is degraded, in milliseconds.
    degradedLatencyMs: 100
  # How long a worker can be unreachable or degraded before its replicas are rebuilt on other workers. It should outlast a pod restart.
  replacementDelaySeconds: 60
  rebalance:
    # Maximum number of concurrent snapshot transfers. Defaults to 8.
    maxConcurrentTransfers: null
    # Maximum snapshot transfer rate per worker, in bytes per second.
    maxBytesPerSecond: 67108864
  # If true, the operator changes no objects and restarts no workers, so scaling and upgrades wait. Failover and repair continue.
  paused: false
  # If true, all workers are stopped and their volumes are kept. Set it to false to resume the cluster.
  hibernate: false
  podDisruptionBudget:
    # Delays the eviction of a worker while a partition needs it for a quorum. If false, node drains never wait.
    enabled: true
  # Confirms the loss of data that no remaining volume contains. Set it to the token in the message of `kubectl get kv`.
  # Remove it if the workers return first. Unlike a point-in-time restore, this can leave cross-partition transactions
  # partially applied. See docs/runbooks/KvorumQuorumLost.md.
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
  # With schedule, the chart also creates a KvorumBackupSchedule, and accepts its fields timeZone, timeout, suspend, retention and
  # testRestore here. With volume, it creates the target: a PVC named <release>-backups that is kept on uninstall. Example:
  # {schedule: '17 3 * * *', retention: {daily: 7}, volume: {create: true, size: 20Gi, className: standard, annotations: {}}}
  backup: {}
  # Client authentication and TLS. By default clients need a token and TLS; a port forward to 8081 needs neither.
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
    # An existing Secret with the serving certificate (tls.crt, tls.key and optionally ca.crt), instead of an issuer.
    tlsSecretName: ''
    # DNS names and IP addresses to add to the serving certificate, such as [kv.example].
    extraSANs: null
    # If true (default), requests to 127.0.0.1:8081 in a worker pod, the port for kubectl port-forward, need neither a token
    # nor TLS.
    allowUnauthenticatedLoopback: null
  # Host names, in addition to localhost, that are accepted in requests to a pod's loopback address, such as those of a shared
  # port-forward or a service mesh. ['*'] accepts any host. See docs/reference/security-model.md.
  allowedHosts: []
  # Origins that may call the API from a browser, such as https://app.example. ['*'] allows any origin.
  allowedOrigins: []
  # Access policies by name. Each becomes a KvorumAccess. See docs/how-to/authentication.md. Example:
  # {carts: {subjects: [{serviceAccount: {namespace: shop, name: cart}}], rules: [{keys: ['carts/*'], verbs: [read, write]}]}}
  access: {}
  # Log level of the workers and backup pods: debug, info (default), warn, error or silent.
  logLevel: null
  # Additional environment variables of the workers, such as [{name: KVORUM_HANDOVER_TIMEOUT, value: 10s}].
  # See docs/reference/configuration.md. Variables that the operator sets are rejected.
  extraEnv: []
  # Additional sources of environment variables, such as [{secretRef: {name: proxy}}].
  extraEnvFrom: []
  # Additional volumes of the workers and backup pods, such as [{name: ca, configMap: {name: company-ca}}].
  extraVolumes: []
  # Mounts of the additional volumes, such as [{name: ca, mountPath: /mnt/ca}].
  extraVolumeMounts: []
  # DNS domain of the Kubernetes cluster, for the serving certificate. Defaults to cluster.local.
  clusterDomain: null
  # The Service for clients. It also accepts the other fields of spec.service. See docs/reference/custom-resources.md.
  service:
    # ClusterIP (default), NodePort or LoadBalancer.
    type: null
    # Additional annotations and labels of the Service.
    annotations: {}
    labels: {}
  serviceAccount:
    # If true, the chart creates a ServiceAccount for the workers and backup pods. Defaults to true if annotations are set.
    create: null
    # Annotations of that ServiceAccount, for example for a cloud identity that can write backups.
    annotations: {}
  pod:
    # ServiceAccount of the workers and backup pods. Defaults to <release>-worker if the chart creates it, and otherwise to default.
    serviceAccountName: ''
    # Security context of all pods, including the operator. runAsGroup and fsGroup default to runAsUser.
    securityContext:
      # User ID of all pods. With auto, the platform assigns the user and group IDs, as OpenShift requires.
      runAsUser: 1000
    # Overrides for the security context of all containers.
    containerSecurityContext: {}
    # Spread constraints that replace the default preference for different nodes, such as [{topologyKey: topology.kubernetes.io/zone}].
    topologySpreadConstraints: []
    # Additional labels and annotations of the workers and backup pods.
    labels: {}
    annotations: {}
    # Scheduling constraints. Workers are spread across zones unless affinity has a podAntiAffinity.
    nodeSelector: {}
    tolerations: []
    affinity: {}
    # PriorityClass of the workers and backup pods.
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
  # Log level of the operator: debug, info, warn, error or silent.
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
  # Additional sources of environment variables, such as [{secretRef: {name: proxy}}].
  extraEnvFrom: []
  # Additional volumes of the operator pods.
  extraVolumes: []
  # Mounts of the additional volumes.
  extraVolumeMounts: []
  # Spread constraints of the operator pods, with the same defaults as those of the workers.
  topologySpreadConstraints: []
  # Fields that replace those of cluster.pod.securityContext.
  podSecurityContext: {}
  # Fields that replace those of cluster.pod.containerSecurityContext.
  containerSecurityContext: {}
  podDisruptionBudget:
    # Prevents node drains from evicting all operators at the same time. It has no effect with one replica.
    enabled: true

# The pod of `helm test`. It has the labels, annotations, node constraints and security contexts of the operator pods.
tests:
  # Resource requests and limits. Defaults to those of the operator.
  resources: {}
  # Additional annotations, such as {sidecar.istio.io/inject: 'false'}.
  podAnnotations: {}

serviceAccount:
  # If false, the operator uses the existing ServiceAccount that name specifies.
  create: true
  # Name of the ServiceAccount. Defaults to <release>-operator.
  name: ''
  # Annotations of the operator's ServiceAccount. For a cloud identity that writes backups, use cluster.serviceAccount.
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
  # Adds the Kvorum resources to the built-in ClusterRoles view and admin. Requires clusterWide.
  aggregate: true
  # Lets the operator patch the status of pods, so that the Service drops a worker within seconds after its node fails.
  # Defaults to the value of clusterWide, because namespace administrators cannot grant this permission.
  podStatus: null

networkPolicy:
  # If true, only the pods of this release can connect to the peer port and the backup pods. Requires a network plugin that
  # enforces NetworkPolicies.
  enabled: false
  # NetworkPolicy peers that may use the client port, such as [{podSelector: {matchLabels: {app: shop}}}]. If empty, all may.
  clients: []
  # NetworkPolicy peers that may read the metrics of the operators and of the workers' ops port. If empty, all may.
  monitoring: []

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
