# Kvorum without Helm: what the chart makes for a release 'kv' in namespace 'default'.
# Made by `npm run generate`.
#   kubectl apply --server-side -f manifests/kvorum.yaml
# The definition of KvorumCluster comes first; where it is new, apply the file a second time.
---
# The KvorumAccess CRD. Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
# After editing it, run `npm run generate` to update the revision and the digest.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvorumaccesses.kvorum.dev
  annotations:
    kvorum.dev/schema-revision: '1'
    kvorum.dev/schema-digest: 'f807c32a4d3af16e'
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: definition
spec:
  group: kvorum.dev
  scope: Namespaced
  names:
    kind: KvorumAccess
    listKind: KvorumAccessList
    plural: kvorumaccesses
    singular: kvorumaccess
    shortNames: [kva]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Cluster
          type: string
          jsonPath: .spec.cluster
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Enforced by
          type: string
          description: Workers that go by it, of those that are there
          jsonPath: .status.enforcedBy
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          title: KvorumAccess, schema revision 1
          type: object
          description: >-
            Who may do what in a Kvorum cluster of the same namespace. Objects only allow, and what they allow to somebody adds up.
          required: [spec]
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required: [cluster, subjects, rules]
              properties:
                cluster:
                  type: string
                  minLength: 1
                  maxLength: 40
                  description: Name of the KvorumCluster.
                subjects:
                  type: array
                  maxItems: 256
                  description: The clients that the rules apply to, each with one of these fields. An empty list grants nothing.
                  items:
                    type: object
                    minProperties: 1
                    maxProperties: 1
                    properties:
                      serviceAccount:
                        type: object
                        description: A pod with a token of this ServiceAccount for the audience kvorum. '*' stands for any.
                        required: [namespace, name]
                        properties:
                          namespace:
                            type: string
                            maxLength: 63
                            pattern: ^(\*|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$
                          name:
                            type: string
                            maxLength: 253
                            pattern: ^(\*|[a-z0-9]([-.a-z0-9]*[a-z0-9])?)$
                      tokenSha256:
                        type: string
                        pattern: ^[0-9A-Fa-f]{64}$
                        description: Whoever has the token with this hash; `kvorum token new` makes both.
                      oidc:
                        type: object
                        description: A person or a job with a token of an issuer of OpenID Connect.
                        required: [issuer, claim, value]
                        properties:
                          issuer:
                            type: string
                            maxLength: 500
                            pattern: ^https://[!-~]+$
                          audience:
                            type: string
                            minLength: 1
                            maxLength: 253
                            description: For whom the token is made; kvorum if nothing is given.
                          claim:
                            type: string
                            minLength: 1
                            maxLength: 253
                          value:
                            type: string
                            minLength: 1
                            maxLength: 253
                            description: What stands in the claim, or is among its values.
                rules:
                  type: array
                  maxItems: 256
                  description: What each of them may do.
                  items:
                    type: object
                    required: [verbs]
                    x-kubernetes-validations:
                      - rule: has(self.keys) || self.verbs.all(verb, verb == 'view')
                        message: "keys are missing: ['*'] stands for all"
                    properties:
                      keys:
                        type: array
                        maxItems: 256
                        description: >-
                          Keys, or with '*' at the end all that begin so. {namespace} stands for the namespace of the ServiceAccount
                          that asks, and must not be followed by a lowercase letter, a digit, '-' or '*'.
                        items:
                          type: string
                          maxLength: 1024
                          pattern: ^([^*]+\*?|\*)$
                      verbs:
                        type: array
                        maxItems: 4
                        items:
                          type: string
                          enum: [read, write, delete, view]
                limits:
                  type: object
                  description: >-
                    What each subject may ask for in a second, of all workers together, of which each gives its share. Where several
                    objects limit somebody, the strictest counts.
                  properties:
                    requestsPerSecond:
                      type: integer
                      format: int64
                      minimum: 1
                    bytesPerSecond:
                      x-kubernetes-int-or-string: true
                      anyOf:
                        - type: integer
                        - type: string
                      pattern: ^[0-9]+([kMG]|[KMG]i)?$
                      maxLength: 20
            status:
              type: object
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                enforcedBy:
                  type: string
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type:
                        type: string
                      status:
                        type: string
                        enum: ['True', 'False', Unknown]
                      reason:
                        type: string
                      message:
                        type: string
                      observedGeneration:
                        type: integer
                        format: int64
                      lastTransitionTime:
                        type: string
                        format: date-time
---
# The KvorumBackup CRD. Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
# After editing it, run `npm run generate` to update the revision and the digest.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvorumbackups.kvorum.dev
  annotations:
    kvorum.dev/schema-revision: '1'
    kvorum.dev/schema-digest: '7ec0d989f0c49b9e'
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: definition
spec:
  group: kvorum.dev
  scope: Namespaced
  names:
    kind: KvorumBackup
    listKind: KvorumBackupList
    plural: kvorumbackups
    singular: kvorumbackup
    shortNames: [kvb]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Phase
          type: string
          jsonPath: .status.phase
        - name: Instant
          type: string
          description: The moment that it shows
          jsonPath: .status.instant
        - name: Partitions
          type: string
          jsonPath: .status.progress
        - name: Size
          type: string
          jsonPath: .status.size
        - name: Message
          type: string
          jsonPath: .status.message
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          title: KvorumBackup, schema revision 1
          type: object
          description: One backup of a KvorumCluster. Deleting it deletes no data.
          required: [spec]
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required: [cluster]
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: 'a backup cannot be changed: make another one'
              properties:
                cluster:
                  type: string
                  maxLength: 40
                  description: The KvorumCluster, in this namespace.
                deadline:
                  type: string
                  maxLength: 16
                  pattern: ^[0-9]+(ms|s|m|h)$
                  description: After so long it has failed; 6h if nothing is given.
                keepUntil:
                  type: string
                  format: date-time
                  maxLength: 40
                  description: Retention does not delete the backup before this time. If unset, a manual backup is retained while this object exists.
            status:
              type: object
              properties:
                phase:
                  type: string
                  description: Pending, Running, Checking; then Good, Partial or Failed for good.
                message:
                  type: string
                id:
                  type: string
                  description: Its name within the target.
                instant:
                  type: string
                startedAt:
                  type: string
                endedAt:
                  type: string
                progress:
                  type: string
                size:
                  type: string
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type:
                        type: string
                      status:
                        type: string
                      reason:
                        type: string
                      message:
                        type: string
                      observedGeneration:
                        type: integer
                        format: int64
                      lastTransitionTime:
                        type: string
---
# The KvorumBackupSchedule CRD. Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
# After editing it, run `npm run generate` to update the revision and the digest.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvorumbackupschedules.kvorum.dev
  annotations:
    kvorum.dev/schema-revision: '1'
    kvorum.dev/schema-digest: '13c7be36cdecfc3a'
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: definition
spec:
  group: kvorum.dev
  scope: Namespaced
  names:
    kind: KvorumBackupSchedule
    listKind: KvorumBackupScheduleList
    plural: kvorumbackupschedules
    singular: kvorumbackupschedule
    shortNames: [kvbs]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Schedule
          type: string
          jsonPath: .spec.schedule
        - name: Last
          type: string
          jsonPath: .status.lastTime
        - name: Next
          type: string
          jsonPath: .status.nextTime
        - name: Tested
          type: string
          description: When a backup was restored last to try it
          jsonPath: .status.testedTime
        - name: Message
          type: string
          jsonPath: .status.message
      schema:
        openAPIV3Schema:
          title: KvorumBackupSchedule, schema revision 1
          type: object
          description: Makes KvorumBackups of a KvorumCluster, and deletes old ones.
          required: [spec]
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
              properties:
                name:
                  type: string
                  # Names of its backups are made from it.
                  maxLength: 50
            spec:
              type: object
              required: [cluster, schedule]
              properties:
                cluster:
                  type: string
                  maxLength: 40
                  description: The KvorumCluster, in this namespace.
                schedule:
                  type: string
                  maxLength: 100
                  description: When, as cron writes it.
                timeZone:
                  type: string
                  maxLength: 64
                  description: Like Europe/Berlin; UTC if nothing is given.
                deadline:
                  type: string
                  maxLength: 16
                  pattern: ^[0-9]+(ms|s|m|h)$
                  description: After so long a backup has failed; 6h if nothing is given.
                suspend:
                  type: boolean
                keep:
                  type: object
                  description: >-
                    Of each kind, the newest good backup of so many hours, days, weeks, months or years that have one. The newest
                    good one always stays.
                  properties:
                    last:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 1000
                    hourly:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 1000
                    daily:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 1000
                    weekly:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 1000
                    monthly:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 1000
                    yearly:
                      type: integer
                      format: int32
                      minimum: 0
                      maximum: 1000
                testRestore:
                  type: object
                  description: A Job restores the newest good backup into a store that is thrown away.
                  required: [every]
                  properties:
                    every:
                      type: string
                      maxLength: 6
                      pattern: ^[1-9][0-9]*(h|d)$
                      description: Like 7d.
                    identity:
                      type: object
                      description: For backups that are encrypted.
                      required: [secretName]
                      properties:
                        secretName:
                          type: string
                          maxLength: 253
                          description: A Secret with the private key of age, which the Job alone gets.
            status:
              type: object
              properties:
                testedTime:
                  type: string
                  description: When a backup could be restored last.
                testTriedTime:
                  type: string
                testMessage:
                  type: string
                lastTime:
                  type: string
                nextTime:
                  type: string
                message:
                  type: string
---
# The KvorumCluster CRD. Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
# After editing it, run `npm run generate` to update the revision and the digest.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvorumclusters.kvorum.dev
  annotations:
    kvorum.dev/schema-revision: '3'
    kvorum.dev/schema-digest: '178c5796346f7227'
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: definition
spec:
  group: kvorum.dev
  scope: Namespaced
  names:
    kind: KvorumCluster
    listKind: KvorumClusterList
    plural: kvorumclusters
    singular: kvorumcluster
    shortNames: [kv]
    categories: [all]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.workers
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - name: Phase
          type: string
          jsonPath: .status.phase
        - name: Ready
          type: string
          description: Workers that are ready, of those that should be there
          jsonPath: .status.ready
        - name: Available
          type: string
          jsonPath: .status.conditions[?(@.type=="Available")].status
        - name: Replicated
          type: string
          description: Partitions that have all their replicas, of all
          jsonPath: .status.replicated
        - name: Message
          type: string
          description: What is being done, and what it waits for
          jsonPath: .status.message
        - name: Ring
          type: integer
          priority: 1
          jsonPath: .status.ringVersion
        - name: Image
          type: string
          priority: 1
          jsonPath: .status.image
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          title: KvorumCluster, schema revision 3
          type: object
          description: A Kvorum cluster; a fault-tolerant key-value store whose workers, volumes and repairs the operator looks after.
          required: [spec]
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
              properties:
                name:
                  type: string
                  # Names of its pods and Services are made from it.
                  maxLength: 40
                  pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
            spec:
              type: object
              description: What is wanted.
              x-kubernetes-validations:
                - rule: '!has(self.replicationFactor) || self.workers >= self.replicationFactor'
                  message: >-
                    workers must be at least replicationFactor: each replica of a partition lives on a worker of its own,
                    so with fewer workers the data could not be kept as often as asked for
                - rule: self.partitions == oldSelf.partitions
                  message: >-
                    partitions cannot be changed: keys belong to partitions by their hash, and another number would look for
                    every key in the wrong place
                - rule: >-
                    (has(self.replicationFactor) ? self.replicationFactor : self.workers) >= 3 ||
                    (has(self.replicationFactor) ? self.replicationFactor : self.workers) >=
                    (has(oldSelf.replicationFactor) ? oldSelf.replicationFactor : oldSelf.workers)
                  message: >-
                    the number of copies (replicationFactor or, where none is given, as many as workers up to 3) cannot be
                    lowered below 3: the loss of a single worker could then cost data, or stop writes
                - rule: self.heartbeat.timeoutMs >= 2 * self.heartbeat.intervalMs
                  message: >-
                    heartbeat.timeoutMs must be at least twice heartbeat.intervalMs: one late heartbeat must not look like a
                    dead worker
                - rule: self.replacementDelaySeconds * 1000 > self.heartbeat.timeoutMs
                  message: >-
                    replacementDelaySeconds must be longer than heartbeat.timeoutMs: a worker is missed before it is replaced
              properties:
                workers:
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 1000
                  default: 4
                  description: How many workers. Fewer than before are drained first, then removed.
                replicationFactor:
                  type: integer
                  format: int32
                  enum: [1, 3, 5, 7]
                  description: >-
                    How many workers hold each partition; as many as there are, up to 3, if nothing is given. It can be raised
                    at any time, and lowered to no less than 3.
                partitions:
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 4096
                  default: 256
                  description: Into how many parts the keys are divided; a power of two, fixed at creation.
                  x-kubernetes-validations:
                    - rule: self in [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048, 4096]
                      message: 'partitions must be a power of two: the hash of a key is cut into equal parts by its leading bits'
                image:
                  type: string
                  minLength: 1
                  maxLength: 500
                  description: Image of the workers; the operator's own if nothing is given. Another one upgrades them, one at a time.
                imagePullPolicy:
                  type: string
                  enum: [Always, IfNotPresent, Never]
                  default: IfNotPresent
                imagePullSecrets:
                  type: array
                  maxItems: 16
                  items:
                    type: object
                    required: [name]
                    properties:
                      name:
                        type: string
                        maxLength: 253
                storage:
                  type: object
                  default: {}
                  description: The volume of each worker. Volumes stay when the cluster is deleted.
                  x-kubernetes-validations:
                    - rule: >-
                        (has(self.className) ? self.className : '') == (has(oldSelf.className) ? oldSelf.className : '')
                      message: >-
                        storage.className cannot be changed: the volumes exist already, and their class cannot be changed
                        under them
                  properties:
                    size:
                      x-kubernetes-int-or-string: true
                      anyOf:
                        - type: integer
                        - type: string
                      pattern: ^[0-9]+(\.[0-9]+)?([kMGTPE]|[KMGTPE]i)?$
                      maxLength: 32
                      default: 10Gi
                      description: Volumes grow to it where the storage class can, and never shrink.
                      x-kubernetes-validations:
                        - rule: quantity(string(self)).isGreaterThan(quantity('0'))
                          message: storage.size must be above 0
                    className:
                      type: string
                      maxLength: 253
                      description: The cluster's default class if nothing is given.
                resources:
                  type: object
                  description: Of the workers' containers, as in a pod.
                  properties:
                    requests:
                      type: object
                      maxProperties: 16
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        anyOf:
                          - type: integer
                          - type: string
                        pattern: ^[0-9]+(\.[0-9]+)?([eE][0-9]+|[numkMGTPE]|[KMGTPE]i)?$
                    limits:
                      type: object
                      maxProperties: 16
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        anyOf:
                          - type: integer
                          - type: string
                        pattern: ^[0-9]+(\.[0-9]+)?([eE][0-9]+|[numkMGTPE]|[KMGTPE]i)?$
                heartbeat:
                  type: object
                  default: {}
                  properties:
                    intervalMs:
                      type: integer
                      format: int32
                      minimum: 50
                      maximum: 60000
                      default: 500
                      description: How often a worker reports.
                    timeoutMs:
                      type: integer
                      format: int32
                      minimum: 100
                      maximum: 600000
                      default: 1500
                      description: Silence after which a worker is suspected and probed.
                replacementDelaySeconds:
                  type: integer
                  format: int32
                  minimum: 5
                  maximum: 86400
                  default: 60
                  description: How long a worker may be away before its replicas are rebuilt elsewhere.
                rebalance:
                  type: object
                  default: {}
                  properties:
                    maxConcurrentCopies:
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 1000
                      default: 8
                      description: Full copies of partitions at once.
                    maxBytesPerSecond:
                      type: integer
                      format: int64
                      minimum: 65536
                      maximum: 1099511627776
                      default: 67108864
                      description: Bytes per second of full copies, per worker.
                paused:
                  type: boolean
                  default: false
                  description: No object is changed and no worker restarted; failover and repair go on.
                acceptLoss:
                  type: string
                  maxLength: 9
                  pattern: ^([0-9a-f]{4}-[0-9a-f]{4})?$
                  description: Accepts that data is lost which no disk holds any more, by the code that status.message tells. It stands for just that loss, and can stay here.
                allowedHosts:
                  type: array
                  maxItems: 32
                  description: >-
                    Names besides localhost by which a worker answers requests that reach it over its loopback address, as
                    those of a port-forward and of some service meshes do; '*' for any.
                  items:
                    type: string
                    maxLength: 253
                    pattern: ^(\*|[A-Za-z0-9_.-]+)$
                allowedOrigins:
                  type: array
                  maxItems: 32
                  description: Other sites whose pages may use the workers' interface in a browser, like https://app.example; '*' for any.
                  items:
                    type: string
                    maxLength: 253
                    pattern: ^(\*|[A-Za-z][A-Za-z0-9+.-]*://[^\s/?#,@]+)$
                clients:
                  type: object
                  description: Client authentication and TLS. The defaults are auth=enforce and tls=required.
                  properties:
                    auth:
                      type: string
                      enum: [open, observe, enforce]
                      description: >-
                        open: whoever reaches the store may do everything. observe: the same, and metrics and the audit log tell
                        who would be refused. enforce: only what KvorumAccess objects allow.
                    audit:
                      type: string
                      enum: [none, denied, writes, all]
                      description: >-
                        What workers write into their log of requests, while clients are asked who they are: those that were refused,
                        if nothing is given; besides them those that changed something, or all.
                    tls:
                      type: string
                      enum: [none, optional, required]
                      description: >-
                        none: clients speak in plain. optional: as each likes, on the same port, and a metric and the log tell who
                        speaks in plain. required: by TLS alone. It can be changed at any time.
                    issuerRef:
                      type: object
                      description: >-
                        The issuer that cert-manager asks for the certificate that clients see. Without it the operator makes one,
                        and an authority for it.
                      required: [name]
                      properties:
                        name:
                          type: string
                          minLength: 1
                          maxLength: 253
                        kind:
                          type: string
                          maxLength: 253
                          description: Issuer if nothing is given, or ClusterIssuer.
                        group:
                          type: string
                          maxLength: 253
                    names:
                      type: array
                      maxItems: 32
                      description: Names and addresses by which clients reach the store besides those of its Service, for the certificate.
                      items:
                        type: string
                        minLength: 1
                        maxLength: 253
                        pattern: ^(\*\.)?[A-Za-z0-9_.:-]+$
                    localDoor:
                      type: boolean
                      description: >-
                        false: requests over a pod's own loopback address, as those of kubectl port-forward, need a token and TLS too.
                        Needed beside service meshes that hand requests from outside to that address.
                reads:
                  type: string
                  enum: [lease, confirmed]
                  description: >-
                    What lets a worker answer reads. lease, the default: at once. confirmed: a quorum is asked first, for virtual
                    machines that may be paused without noticing.
                backup:
                  type: object
                  description: Where KvorumBackups go. Without it none can be made.
                  properties:
                    target:
                      type: object
                      x-kubernetes-validations:
                        - rule: '!has(self.s3) || !has(self.claim)'
                          message: backup.target must name either a bucket (s3) or a volume (claim)
                      properties:
                        claim:
                          type: object
                          required: [name]
                          description: >-
                            A PersistentVolumeClaim of this namespace, of any access mode. It is lost with the cluster: not for the only copy.
                          properties:
                            name:
                              type: string
                              minLength: 1
                              maxLength: 253
                            folder:
                              type: string
                              maxLength: 512
                              description: In the volume; its top if nothing is given.
                        s3:
                          type: object
                          description: A bucket of AWS, or of another server that speaks S3.
                          required: [bucket]
                          properties:
                            bucket:
                              type: string
                              maxLength: 63
                              pattern: ^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$
                            prefix:
                              type: string
                              maxLength: 255
                              description: Before all names.
                            region:
                              type: string
                              maxLength: 63
                            endpoint:
                              type: string
                              maxLength: 255
                              pattern: ^https?://[^\s]+$
                              description: Of a server other than AWS.
                    credentials:
                      type: object
                      properties:
                        secretName:
                          type: string
                          maxLength: 253
                          description: >-
                            A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, read anew with each backup; the identity
                            of the pods if nothing is given.
                    encryption:
                      type: object
                      description: Without it whoever can read the target can read all values.
                      properties:
                        recipients:
                          type: array
                          maxItems: 16
                          description: >-
                            Public keys of age. Whoever has the private key of any of them can read the backups; the store itself cannot.
                          items:
                            type: string
                            maxLength: 62
                            pattern: ^age1[02-9ac-hj-np-z]{58}$
                    log:
                      type: object
                      description: What was written since the last backup, which goes to the same target.
                      properties:
                        every:
                          type: string
                          maxLength: 16
                          pattern: ^[0-9]+(s|m|h)$
                          description: So much can be lost if all disks are; 60s if nothing is given.
                        keep:
                          type: string
                          maxLength: 16
                          pattern: ^[0-9]+(s|m|h|d)$
                          description: Any instant of so long can be restored; 7d if nothing is given, and 0s for only those of the backups.
                restore:
                  type: object
                  description: >-
                    The backup that a new store is made from, as it was at one instant. It counts only while there is neither a
                    ring nor data, so it can stay here.
                  properties:
                    target:
                      type: object
                      description: Where the backups are.
                      x-kubernetes-validations:
                        - rule: has(self.s3) != has(self.claim)
                          message: restore.target must name either a bucket (s3) or a volume (claim)
                      properties:
                        s3:
                          type: object
                          required: [bucket]
                          properties:
                            bucket:
                              type: string
                              minLength: 3
                              maxLength: 63
                            prefix:
                              type: string
                              maxLength: 512
                            region:
                              type: string
                              maxLength: 64
                            endpoint:
                              type: string
                              maxLength: 512
                              description: Of a server other than AWS.
                        claim:
                          type: object
                          required: [name]
                          properties:
                            name:
                              type: string
                              minLength: 1
                              maxLength: 253
                              description: A PersistentVolumeClaim of this namespace, of any access mode.
                            folder:
                              type: string
                              maxLength: 512
                              description: In the volume; its top if nothing is given.
                    credentials:
                      type: object
                      required: [secretName]
                      properties:
                        secretName:
                          type: string
                          maxLength: 253
                          description: >-
                            A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; that of spec.backup, or the pods' identity, if
                            nothing is given.
                    identity:
                      type: object
                      required: [secretName]
                      properties:
                        secretName:
                          type: string
                          maxLength: 253
                          description: >-
                            A Secret with the private key of age, in a field of any name, for backups that are encrypted. The pods see it
                            only while the store is made.
                    store:
                      type: string
                      maxLength: 128
                      description: NAMESPACE/NAME of the lost store, where the target has backups of several.
                    backup:
                      type: string
                      maxLength: 512
                      description: Its name, such as 2026-12-18T03-17-02Z; the newest that is whole if nothing is given.
                    at:
                      type: string
                      format: date-time
                      maxLength: 40
                      description: The instant to go back to, such as 2026-12-18T14:03:00Z; the newest if nothing is given.
                pod:
                  type: object
                  description: What else the workers' pods are given.
                  properties:
                    annotations:
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                    labels:
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                    nodeSelector:
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                    priorityClassName:
                      type: string
                      maxLength: 253
                    tolerations:
                      type: array
                      maxItems: 64
                      items:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    affinity:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
            status:
              type: object
              description: What is there.
              # Until the operator says something, so that nobody takes the silence for being ready.
              default:
                conditions:
                  - type: Ready
                    status: Unknown
                    reason: Pending
                    message: Waiting for the operator
                    lastTransitionTime: '1970-01-01T00:00:00Z'
              properties:
                schema:
                  type: object
                  description: Markers by which the operator detects that an older CRD has pruned this object.
                  properties:
                    pruned: { type: boolean }
                    revision1: { type: boolean }
                    revision2: { type: boolean }
                    revision3: { type: boolean }
                observedGeneration:
                  type: integer
                  format: int64
                phase:
                  type: string
                message:
                  type: string
                ready:
                  type: string
                replicated:
                  type: string
                replicas:
                  type: integer
                  format: int32
                readyWorkers:
                  type: integer
                  format: int32
                selector:
                  type: string
                image:
                  type: string
                ringVersion:
                  type: integer
                  format: int64
                partitions:
                  type: object
                  properties:
                    total:
                      type: integer
                    fullyReplicated:
                      type: integer
                    underReplicated:
                      type: integer
                    withoutQuorum:
                      type: integer
                    moving:
                      type: integer
                access:
                  type: object
                  description: Who may do what, as the workers have been told.
                  properties:
                    mode:
                      type: string
                    version:
                      type: integer
                      format: int64
                    hash:
                      type: string
                    enforcedBy:
                      type: string
                    message:
                      type: string
                    issuers:
                      type: array
                      description: Whose tokens are taken, and their public keys.
                      items:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type:
                        type: string
                      status:
                        type: string
                        enum: ['True', 'False', Unknown]
                      reason:
                        type: string
                      message:
                        type: string
                      observedGeneration:
                        type: integer
                        format: int64
                      lastTransitionTime:
                        type: string
                        format: date-time
---
# The KvorumRestore CRD. Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
# After editing it, run `npm run generate` to update the revision and the digest.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvorumrestores.kvorum.dev
  annotations:
    kvorum.dev/schema-revision: '1'
    kvorum.dev/schema-digest: 'ba866b28a874b4cb'
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: definition
spec:
  group: kvorum.dev
  scope: Namespaced
  names:
    kind: KvorumRestore
    listKind: KvorumRestoreList
    plural: kvorumrestores
    singular: kvorumrestore
    shortNames: [kvr]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Phase
          type: string
          jsonPath: .status.phase
        - name: Instant
          type: string
          description: The moment that the backup shows
          jsonPath: .status.instant
        - name: Partitions
          type: string
          jsonPath: .status.progress
        - name: Message
          type: string
          jsonPath: .status.message
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          title: KvorumRestore, schema revision 1
          type: object
          description: Brings keys of a backup back into a KvorumCluster that runs.
          required: [spec]
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required: [cluster, prefix]
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: 'a restore cannot be changed: make another one'
                - rule: '!(has(self.at) && has(self.backup))'
                  message: 'name a time or a backup, not both'
              properties:
                cluster:
                  type: string
                  maxLength: 40
                  description: The KvorumCluster, in this namespace.
                prefix:
                  type: string
                  maxLength: 1024
                  description: What the keys begin with; '' for all of them.
                at:
                  type: string
                  format: date-time
                  maxLength: 40
                  description: The keys as they were then; those of the newest backup if neither this nor a backup is named.
                backup:
                  type: string
                  maxLength: 512
                  description: Name of a backup, such as 2026-12-18T03-17-02Z.
                store:
                  type: string
                  maxLength: 128
                  description: The cluster that was backed up, as namespace/name; this one if nothing is given.
                existing:
                  type: string
                  maxLength: 7
                  enum: [keep, replace]
                  default: keep
                  description: What happens to keys that have another value now.
                dryRun:
                  type: boolean
                  description: Only tells what would come back.
            status:
              type: object
              properties:
                phase:
                  type: string
                  description: Pending, Running; then Done or Failed for good.
                message:
                  type: string
                backup:
                  type: string
                instant:
                  type: string
                startedAt:
                  type: string
                endedAt:
                  type: string
                progress:
                  type: string
                created:
                  type: integer
                  format: int64
                replaced:
                  type: integer
                  format: int64
                equal:
                  type: integer
                  format: int64
                  description: Had this value already.
                kept:
                  type: integer
                  format: int64
                  description: Have another value, which stays.
                ended:
                  type: integer
                  format: int64
                  description: Their time is over by now.
                ownerless:
                  type: integer
                  format: int64
                  description: What they end with is not there.
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type:
                        type: string
                      status:
                        type: string
                      reason:
                        type: string
                      message:
                        type: string
                      observedGeneration:
                        type: integer
                        format: int64
                      lastTransitionTime:
                        type: string
---
# Source: kvorum/templates/access.yaml
# Who may do what: hashes of tokens, and no secret.
apiVersion: kvorum.dev/v1alpha1
kind: KvorumAccess
metadata:
  name: kv-own-namespace
  namespace: default
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
spec:
  cluster: kv
  rules:
  - keys:
    - '*'
    verbs:
    - read
    - write
    - delete
    - view
  subjects:
  - serviceAccount:
      name: '*'
      namespace: default
---
# Source: kvorum/templates/cluster.yaml
# The store: the operator makes everything else from it.
apiVersion: kvorum.dev/v1alpha1
kind: KvorumCluster
metadata:
  name: kv
  namespace: default
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
spec:
  workers: 4
  partitions: 256
  image: "kvorum:0.2.0"
  imagePullPolicy: IfNotPresent
  storage:
    size: 10Gi
  resources:
    limits:
      memory: 1Gi
    requests:
      cpu: 100m
      memory: 256Mi
  heartbeat:
    intervalMs: 500
    timeoutMs: 1500
  replacementDelaySeconds: 60
  rebalance:
    maxConcurrentCopies: 8
    maxBytesPerSecond: 67108864
  paused: false
---
# Source: kvorum/templates/operator-deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kv-operator
  namespace: default
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
    app.kubernetes.io/component: operator
spec:
  replicas: 2
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: kvorum
      app.kubernetes.io/instance: kv
      app.kubernetes.io/component: operator
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: kvorum
        app.kubernetes.io/instance: kv
        app.kubernetes.io/version: "0.2.0"
        app.kubernetes.io/part-of: kvorum
        app.kubernetes.io/component: operator
      annotations:
        prometheus.io/path: /metrics
        prometheus.io/port: "8080"
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: kv-operator
      automountServiceAccountToken: true
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      # The loss of one node must not take all operators along, nor keep the lost one's place for minutes. A preference only:
      # on a single node all of them must still run.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: kvorum
                    app.kubernetes.io/instance: kv
                    app.kubernetes.io/component: operator
            - weight: 50
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: kvorum
                    app.kubernetes.io/instance: kv
                    app.kubernetes.io/component: operator
      tolerations:
        - key: node.kubernetes.io/unreachable
          operator: Exists
          effect: NoExecute
          tolerationSeconds: 5
        - key: node.kubernetes.io/not-ready
          operator: Exists
          effect: NoExecute
          tolerationSeconds: 5
      terminationGracePeriodSeconds: 15
      containers:
        - name: operator
          image: "kvorum:0.2.0"
          imagePullPolicy: IfNotPresent
          command: [node, dist/operator/main.js]
          env:
            - name: KVORUM_MODE
              value: kubernetes
            - name: KVORUM_CLUSTER
              value: kv
            - name: KVORUM_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: KVORUM_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: KVORUM_WORKER_IMAGE
              value: "kvorum:0.2.0"
            - name: KVORUM_HOST
              value: '::'
            - name: KVORUM_PORT
              value: '8080'
            - name: KVORUM_LOG_FORMAT
              value: json
            - name: KVORUM_LOG_LEVEL
              value: info
          ports:
            - name: http
              containerPort: 8080
          startupProbe:
            httpGet: {path: /startupz, port: http}
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 4
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 200m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
# Source: kvorum/templates/operator-pod-disruption-budget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kv-operator
  namespace: default
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
    app.kubernetes.io/component: operator
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: kvorum
      app.kubernetes.io/instance: kv
      app.kubernetes.io/component: operator
---
# Source: kvorum/templates/operator-role.yaml
# What no namespace holds. The operator can do without (rbac.clusterWide: false).
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: default-kv-operator
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
    app.kubernetes.io/component: operator
rules:
  # Zones, so that the replicas of a key are in different ones; and which nodes are gone for good.
  - apiGroups: ['']
    resources: [nodes]
    verbs: [get, list, watch]
  # Whether a volume went with its node, or waits for another one.
  - apiGroups: ['']
    resources: [persistentvolumes]
    verbs: [get]
  # The operator detects outdated CRDs and, unless crds.manage is false, upgrades them. Helm never does.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames:
      - kvorumclusters.kvorum.dev
      - kvorumaccesses.kvorum.dev
      - kvorumbackups.kvorum.dev
      - kvorumbackupschedules.kvorum.dev
      - kvorumrestores.kvorum.dev
    verbs: [get, list, watch, create, patch]
  # Public keys, by which workers check the tokens of ServiceAccounts.
  - nonResourceURLs: [/.well-known/openid-configuration, /openid/v1/jwks]
    verbs: [get]
---
# Source: kvorum/templates/operator-role.yaml
# What the operator may do in its own namespace: each verb is one that it uses.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kv-operator
  namespace: default
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
    app.kubernetes.io/component: operator
rules:
  - apiGroups: [kvorum.dev]
    resources: [kvorumclusters]
    verbs: [get, list, watch]
  - apiGroups: [kvorum.dev]
    resources: [kvorumclusters/status, kvorumbackups/status, kvorumbackupschedules/status, kvorumrestores/status]
    verbs: [patch]
  # Who may do what: it reads that, and says how far it has come.
  - apiGroups: [kvorum.dev]
    resources: [kvorumaccesses]
    verbs: [get, list, watch]
  - apiGroups: [kvorum.dev]
    resources: [kvorumaccesses/status]
    verbs: [patch]
  # Schedules make them, and take those away whose backups are gone.
  - apiGroups: [kvorum.dev]
    resources: [kvorumbackups]
    verbs: [get, list, watch, create, delete]
  - apiGroups: [kvorum.dev]
    resources: [kvorumbackupschedules, kvorumrestores]
    verbs: [get, list, watch]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, list, watch, create, patch]
  # Test restores of backups.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, create, delete]
  - apiGroups: ['']
    resources: [pods]
    verbs: [get, list, watch, delete]
  # Its own alone, whose UID keeps copies of the cluster in other places apart from it.
  - apiGroups: ['']
    resources: [namespaces]
    resourceNames: [default]
    verbs: [get]
  # To take lost workers out of service before Kubernetes notices the loss of their node.
  - apiGroups: ['']
    resources: [pods/status]
    verbs: [patch]
  - apiGroups: ['']
    resources: [services]
    verbs: [get, create, patch]
  # The ring, the record of the spec, and the CA certificate.
  - apiGroups: ['']
    resources: [configmaps]
    verbs: [get, create, update]
  # Secrets of its own, and no others.
  - apiGroups: ['']
    resources: [secrets]
    verbs: [create]
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [kv-cluster-key]
    verbs: [get]
  # The certificate that clients see, and the authority that signs it.
  - apiGroups: ['']
    resources: [secrets]
    resourceNames: [kv-tls, kv-tls-authority]
    verbs: [get, update]
  # To grow, to label, and to replace those that went with a node which was taken out of the cluster; no others are ever deleted.
  - apiGroups: ['']
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, create, patch]
  # Which of the operators is the active one.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [list, create]
---
# Source: kvorum/templates/operator-role.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: default-kv-operator
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: default-kv-operator
subjects:
  - kind: ServiceAccount
    name: kv-operator
    namespace: default
---
# Source: kvorum/templates/operator-role.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: kv-operator
  namespace: default
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: kv-operator
subjects:
  - kind: ServiceAccount
    name: kv-operator
    namespace: default
---
# Source: kvorum/templates/operator-service-account.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kv-operator
  namespace: default
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
    app.kubernetes.io/component: operator
# Only pods that ask for the token get it.
automountServiceAccountToken: false
---
# Source: kvorum/templates/operator-service.yaml
apiVersion: v1
kind: Service
metadata:
  name: kv-operator
  namespace: default
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
    app.kubernetes.io/component: operator
spec:
  selector:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/component: operator
  ports:
    - name: http
      port: 80
      targetPort: http
    # The same under the name that the workers' port for probes and metrics has.
    - name: ops
      port: 8082
      targetPort: http
---
# Source: kvorum/templates/people-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kv-backups
  namespace: default
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
rules:
  - apiGroups: [kvorum.dev]
    resources: ["kvorumbackups","kvorumbackupschedules"]
    verbs: [get, list, watch, create, update, patch, delete]
---
# Source: kvorum/templates/people-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: kv-restores
  namespace: default
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/instance: kv
    app.kubernetes.io/version: "0.2.0"
    app.kubernetes.io/part-of: kvorum
rules:
  - apiGroups: [kvorum.dev]
    resources: ["kvorumrestores"]
    verbs: [get, list, watch, create, update, patch, delete]
