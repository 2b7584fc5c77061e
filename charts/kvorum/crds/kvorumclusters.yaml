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
