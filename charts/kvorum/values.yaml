# Settings of the chart, one by one. `helm install kv charts/kvorum` works without any of them.

# ---- image: one for the operator and the workers ---------------------------------------------------------------------
image:
  # Where the image comes from, without a tag.
  repository: kvorum
  # Its tag; empty means the chart's appVersion. Another tag is a rolling upgrade of the workers, one by one.
  tag: ''
  # IfNotPresent, Always or Never. IfNotPresent also takes images that were loaded into the nodes by hand.
  pullPolicy: IfNotPresent
  # Secrets of the namespace that hold credentials for the registry: [{name: registry-key}]
  pullSecrets: []

# ---- cluster: the store itself, as a KvorumCluster named like the release ----------------------------------------------
cluster:
  # Worker pods. At least as many as copies; one or two more let replicas be rebuilt elsewhere while a worker is away.
  workers: 4
  # Copies of every key, on different workers: 3 survives the loss of any one worker, 5 of any two. null: as many as workers,
  # up to 3. It can be raised later, and lowered to no less than 3.
  replicationFactor: null
  # Partitions that the keys are spread over, a power of two. It cannot be changed later.
  partitions: 256
  storage:
    # Disk of each worker. It can grow later where the storage class allows that, and never shrink.
    size: 10Gi
    # Storage class of the disks; empty means the cluster's default. It cannot be changed later.
    className: ''
  # Requests and limits of each worker's container. Requests decide where a pod fits; without a memory limit one worker
  # could take down its neighbours.
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 1Gi
  heartbeat:
    # How often each worker reports to the operator, in milliseconds.
    intervalMs: 500
    # Silence after which a worker is probed, and then failed over. At least twice the interval.
    timeoutMs: 1500
  # How long a worker may be away before its replicas are rebuilt on the others. A pod's restart is cheaper than a copy.
  replacementDelaySeconds: 60
  rebalance:
    # Partitions that are copied at the same time.
    maxConcurrentCopies: 8
    # Bytes per second that one worker sends for copies, so that clients keep their share.
    maxBytesPerSecond: 67108864
  # true: no object is changed and no worker restarted (scaling, upgrades). Failover and repair go on.
  paused: false
  # After a disaster: accepts that data is lost which no disk holds any more. The code is in `kubectl get kv kv -o wide`'s
  # message and stands for just that loss; see docs/runbooks/KvorumQuorumLost.md.
  acceptLoss: ''
  # The backup that a new store is made from: {target: {s3: {bucket: acme, prefix: kvorum}}, credentials: {secretName: kv-backup}},
  # or {target: {claim: {name: backups}}}. It counts only while there is no store, so it can stay; see docs/backup.md.
  restore: {}
  # lease: a primary answers reads at once. confirmed: it asks a quorum first, which is slower, and right even where virtual
  # machines are paused without noticing (live migration, snapshots with memory); see docs/architecture.md, "A read".
  reads: lease
  # Where KvorumBackups go: {target: {s3: {bucket: acme, prefix: kvorum, region: eu-central-1}}, credentials: {secretName: …}}.
  # Empty: none can be made. What is written since follows each minute: {log: {every: 60s, keep: 7d}}. See docs/backup.md.
  # With {encryption: {recipients: [age1…]}} only you can read them.
  backup: {}
  # Client authentication and TLS. By default clients need a token and TLS; kubectl port-forward needs neither.
  # See docs/security.md.
  clients:
    # open: whoever reaches the store may do everything. observe: the same, and it is told who would be refused.
    # enforce: only who has a right to it.
    auth: null
    # true: applications in the release's namespace may use all keys, by a KvorumAccess that says so. false: only what is allowed
    # to them under access, or by KvorumAccess objects.
    ownNamespace: true
    # What workers write into their log of requests: none, denied (null), writes or all. See docs/security.md, "Who did what".
    audit: null
    # none: in plain. optional: each client as it likes, on one port. required: by TLS alone.
    tls: null
    # The issuer that cert-manager asks for the certificate: {name: company-ca, kind: ClusterIssuer}. Empty: the operator makes
    # one, and puts the CA that clients have to believe into the ConfigMap <release>-ca.
    issuerRef: {}
    # Names and addresses by which clients reach the store besides those of its Service, for the certificate.
    names: []
    # false: a port-forward needs a token and TLS too. Set it beside service meshes that hand requests from outside to a pod's
    # loopback address (Istio before 1.10, Linkerd before 2.11).
    localDoor: true
  # Names besides localhost by which workers answer requests over their loopback address: those of a port-forward that others
  # reach, or of a service mesh; see docs/security.md. ['*'] allows any.
  allowedHosts: []
  # Other sites whose pages may use the workers' interface in a browser, like https://app.example. ['*'] allows any.
  allowedOrigins: []
  # Who may do what, by name; each becomes a KvorumAccess:
  # {carts: {subjects: [{serviceAccount: {namespace: shop, name: cart}}], rules: [{keys: ['carts/*'], verbs: [read, write]}]}}.
  # See docs/security.md, "Who may do what".
  access: {}
  pod:
    # Labels and annotations for the workers' pods, besides the operator's own.
    labels: {}
    annotations: {}
    # Where workers may run. They are spread over nodes anyway, and over zones unless a podAntiAffinity is given here.
    nodeSelector: {}
    tolerations: []
    affinity: {}
    # Name of a PriorityClass for the workers' pods.
    priorityClassName: ''

# ---- operator --------------------------------------------------------------------------------------------------------
operator:
  # One is active (by a Lease), the others take over within seconds. One is enough to try things out.
  replicas: 2
  # Seconds that an operator stays on a node which is down, before it is started elsewhere. Kubernetes' default is 300.
  nodeLossTolerationSeconds: 5
  # Requests and limits of the operator's container. It needs little, but on a node that is out of processor time a
  # failover waits for its share, which the request is.
  resources:
    requests:
      cpu: 200m
      memory: 128Mi
    limits:
      memory: 512Mi
  # trace, debug, info, warn or error.
  logLevel: info
  # Labels and annotations for the operator's pods, besides the chart's own.
  podLabels: {}
  podAnnotations: {}
  # Where the operator may run.
  nodeSelector: {}
  tolerations: []
  # Replaces the chart's own preference for different nodes.
  affinity: {}
  # Name of a PriorityClass for the operator's pods.
  priorityClassName: ''
  # Further environment variables, for settings that have no value here: [{name: KVORUM_LEADER_ELECT_LEASE_DURATION, value: 10s}]
  extraEnv: []
  podDisruptionBudget:
    # Keeps a drain of nodes from taking all operators at once. Without effect with one replica.
    enabled: true

serviceAccount:
  # false: use one that exists already, given by name.
  create: true
  # Empty means <release>-operator.
  name: ''
  # Annotations, for cloud identities for instance.
  annotations: {}

crds:
  # false: the operator never writes the CRDs, for example because a GitOps tool applies charts/kvorum/crds. Apply them before
  # each upgrade: the operator suspends reconciliation while they are outdated.
  manage: true

rbac:
  # false: no Role, ClusterRole or bindings are made; whoever runs the cluster grants the rights.
  create: true
  # The few rights that no namespace can hold: reading nodes and volumes (to put replicas into different zones, and to replace
  # volumes that went with a node), and keeping the definition of KvorumCluster current. false: zones are not known, such volumes
  # are replaced by hand, and the definition is upgraded by hand (see docs/kubernetes.md).
  clusterWide: true

# ---- who may connect --------------------------------------------------------------------------------------------------
networkPolicy:
  # true: the workers' peer port is open to workers and operators of this release only. Needs a network plug-in that
  # enforces policies. The client port stays open unless clients are named.
  enabled: false
  # Who may use the client port, as NetworkPolicy peers: [{podSelector: {matchLabels: {app: shop}}}]. Empty means everyone.
  clients: []

# ---- monitoring: see docs/monitoring.md -------------------------------------------------------------------------------
# ServiceMonitor and PrometheusRule are made only where the cluster knows these kinds.
metrics:
  serviceMonitor:
    # For the Prometheus operator: scrape workers and operators.
    enabled: true
    # How often.
    interval: 15s
    # Labels by which your Prometheus selects what to scrape: {release: prometheus}
    labels: {}
  prometheusRule:
    # For the Prometheus operator: alerts.
    enabled: true
    # Labels by which your Prometheus selects rules: {release: prometheus}
    labels: {}
    # Where docs/runbooks can be read in a browser, such as https://git.example/kvorum/blob/main/docs/runbooks:
    # an alert's runbook_url is this and its page (/KvorumWorkerDown.md). Without it the link is the path in the
    # repository.
    runbookBaseUrl: ''
  dashboard:
    # A ConfigMap with the Grafana dashboards, for Grafana's sidecar.
    enabled: false
    # The label that the sidecar looks for.
    labels:
      grafana_dashboard: '1'
    # For the sidecar too, for instance the folder that the dashboards appear in: {grafana_folder: Kvorum}
    annotations: {}
