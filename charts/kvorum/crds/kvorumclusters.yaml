# Generated from operator/kubernetes/schemas by `npm run generate`. Do not edit.
# Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvorumclusters.kvorum.dev
  annotations:
    kvorum.dev/schema-revision: '21'
    kvorum.dev/schema-digest: fa4f03cbea306149
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: definition
spec:
  group: kvorum.dev
  scope: Namespaced
  names:
    kind: KvorumCluster
    plural: kvorumclusters
    shortNames:
      - kv
    categories:
      - all
    listKind: KvorumClusterList
    singular: kvorumcluster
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
          jsonPath: .status.ready
        - name: Available
          type: string
          jsonPath: .status.conditions[?(@.type=="Available")].status
        - name: Replicated
          type: string
          jsonPath: .status.replicated
        - name: Tolerates
          type: string
          jsonPath: .status.faultTolerance
        - name: Message
          type: string
          jsonPath: .status.message
        - name: Ring
          type: integer
          jsonPath: .status.ringVersion
          priority: 1
        - name: Image
          type: string
          jsonPath: .status.image
          priority: 1
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          title: KvorumCluster, schema revision 21
          type: object
          description: 'A Kvorum cluster: a replicated key-value store whose workers and volumes the operator manages.'
          required:
            - spec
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
                  maxLength: 40
                  pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
            spec:
              type: object
              description: The desired state of the cluster.
              properties:
                workers:
                  type: integer
                  description: Number of workers. When scaling down, workers are drained before they are removed.
                  format: int32
                  default: 4
                  minimum: 1
                  maximum: 64
                replicationFactor:
                  type: integer
                  description: Number of replicas of each partition. Defaults to the number of workers, up to 3. It can be raised at any
                    time, but not lowered below 3.
                  format: int32
                  enum:
                    - 1
                    - 3
                    - 5
                    - 7
                partitions:
                  type: integer
                  description: Number of partitions, a power of two. It is fixed when the cluster is created. Defaults to about 8 per
                    initial worker, and at least 32.
                  format: int32
                  x-kubernetes-validations:
                    - rule: self in [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048, 4096]
                      message: partitions must be a power of two
                  minimum: 1
                  maximum: 4096
                image:
                  type: string
                  description: Worker image. Defaults to the operator's image. Changing it starts a rolling upgrade.
                  minLength: 1
                  maxLength: 500
                imagePullPolicy:
                  type: string
                  description: Pull policy of the worker image.
                  default: IfNotPresent
                  enum:
                    - Always
                    - IfNotPresent
                    - Never
                imagePullSecrets:
                  type: array
                  description: Secrets with the credentials for pulling the worker image.
                  maxItems: 16
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of a Secret in the same namespace.
                        maxLength: 253
                    required:
                      - name
                storage:
                  type: object
                  description: The persistent volume of each worker. Volumes are retained when the cluster is deleted.
                  default: {}
                  properties:
                    size:
                      description: Size of each volume. Volumes expand if the StorageClass allows it, and never shrink.
                      x-kubernetes-int-or-string: true
                      anyOf:
                        - type: integer
                        - type: string
                      default: 10Gi
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: quantity(string(self)).isGreaterThan(quantity('0'))
                          message: storage.size must be greater than 0
                      pattern: ^[0-9]+(\.[0-9]+)?([kMGTPE]|[KMGTPE]i)?$
                    className:
                      type: string
                      description: StorageClass of new volumes. Defaults to the default class. Existing volumes keep their class.
                      maxLength: 253
                    annotations:
                      type: object
                      description: Annotations to add to new and existing PVCs.
                      additionalProperties:
                        type: string
                      maxProperties: 64
                    whenScaled:
                      type: string
                      description: 'What happens to the PVCs of workers that a scale-down removes. Retain (default): they are kept. Delete:
                        they are deleted once all partitions are fully replicated on the remaining workers.'
                      enum:
                        - Retain
                        - Delete
                resources:
                  type: object
                  description: Resource requests and limits of each worker.
                  properties:
                    requests:
                      type: object
                      description: Resources reserved for the container, such as cpu and memory.
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        anyOf:
                          - type: integer
                          - type: string
                        pattern: ^[0-9]+(\.[0-9]+)?([eE][0-9]+|[numkMGTPE]|[KMGTPE]i)?$
                      maxProperties: 16
                    limits:
                      type: object
                      description: Maximum resources that the container may use.
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        anyOf:
                          - type: integer
                          - type: string
                        pattern: ^[0-9]+(\.[0-9]+)?([eE][0-9]+|[numkMGTPE]|[KMGTPE]i)?$
                      maxProperties: 16
                heartbeat:
                  type: object
                  description: Failure detection.
                  default: {}
                  properties:
                    intervalMs:
                      type: integer
                      description: Interval between the heartbeats of a worker, in milliseconds.
                      format: int32
                      default: 500
                      minimum: 50
                      maximum: 60000
                    timeoutMs:
                      type: integer
                      description: Time without a heartbeat after which a worker is probed, in milliseconds.
                      format: int32
                      default: 1500
                      minimum: 100
                      maximum: 600000
                    degradedLatencyMs:
                      type: integer
                      description: Sustained disk or network delay above which a worker that is much slower than the others is degraded, in
                        milliseconds.
                      format: int32
                      default: 100
                      minimum: 50
                      maximum: 600000
                replacementDelaySeconds:
                  type: integer
                  description: How long a worker can be unreachable or degraded before its replicas are rebuilt on other workers.
                  format: int32
                  default: 60
                  minimum: 5
                  maximum: 86400
                rebalance:
                  type: object
                  description: Limits for rebuilding and moving replicas.
                  default: {}
                  properties:
                    maxConcurrentTransfers:
                      type: integer
                      description: Maximum number of concurrent snapshot transfers. Defaults to 8.
                      format: int32
                      minimum: 1
                      maximum: 1000
                    maxBytesPerSecond:
                      type: integer
                      description: Maximum snapshot transfer rate per worker, in bytes per second.
                      format: int64
                      default: 67108864
                      minimum: 65536
                      maximum: 1099511627776
                paused:
                  type: boolean
                  description: If true, no objects are changed and no workers restarted. Failover and repair continue.
                  default: false
                hibernate:
                  type: boolean
                  description: If true, all workers are stopped and their volumes are kept. Clear it to resume the cluster.
                podDisruptionBudget:
                  type: object
                  description: The PodDisruptionBudget of the workers.
                  properties:
                    enabled:
                      type: boolean
                      description: If false, node drains evict workers even if partitions become unavailable. Defaults to true.
                acceptDataLoss:
                  type: string
                  description: Confirms the loss of data that no remaining volume contains. Set it to the token shown in status.message.
                    Remove the token if the workers return before it has been applied. Unlike a point-in-time restore,
                    this can leave cross-partition transactions partially applied.
                  maxLength: 9
                  pattern: ^([0-9a-f]{4}-[0-9a-f]{4})?$
                allowedHosts:
                  type: array
                  description: Host names, in addition to localhost, that are accepted in requests to a pod's loopback address, such as
                    those of a port-forward or some service meshes. '*' accepts any host.
                  maxItems: 32
                  items:
                    type: string
                    maxLength: 253
                    pattern: ^(\*|[A-Za-z0-9_.-]+)$
                allowedOrigins:
                  type: array
                  description: Origins that may call the API from a browser, such as https://app.example. '*' allows any.
                  maxItems: 32
                  items:
                    type: string
                    maxLength: 253
                    pattern: ^(\*|[A-Za-z][A-Za-z0-9+.-]*://[^\s/?#,@]+)$
                clients:
                  type: object
                  description: Client authentication and TLS.
                  properties:
                    auth:
                      type: string
                      description: 'Authentication mode. enforce (default): only requests that a KvorumAccess grants are allowed. permissive:
                        all requests are allowed, and metrics and the audit log report those that enforce would reject.
                        disabled: all requests are allowed.'
                      enum:
                        - disabled
                        - permissive
                        - enforce
                    audit:
                      type: string
                      description: 'Requests that workers write to the audit log, unless auth is disabled: none, denied (default), writes
                        (denied requests and writes) or all.'
                      enum:
                        - none
                        - denied
                        - writes
                        - all
                    tls:
                      type: string
                      description: 'TLS mode of the client port. required (default): TLS only. optional: TLS and plaintext on the same port;
                        metrics and logs report plaintext clients. none: plaintext only.'
                      enum:
                        - none
                        - optional
                        - required
                    issuerRef:
                      type: object
                      description: The cert-manager issuer of the serving certificate. If unset, the operator creates a CA and issues the
                        certificate.
                      properties:
                        name:
                          type: string
                          description: Name of the issuer.
                          minLength: 1
                          maxLength: 253
                        kind:
                          type: string
                          description: Issuer (default) or ClusterIssuer.
                          maxLength: 253
                        group:
                          type: string
                          description: API group of the issuer. Defaults to cert-manager.io.
                          maxLength: 253
                      required:
                        - name
                    caSecretName:
                      type: string
                      description: Name of a Secret with a self-signed CA (tls.crt and tls.key) with which the operator signs the serving
                        certificate. The operator never modifies it. Defaults to a CA that the operator creates and
                        renews.
                      maxLength: 253
                    caNamespaces:
                      type: array
                      description: Namespaces in which the operator keeps the ConfigMap <name>-ca current. The chart creates that ConfigMap
                        and the permission to update it.
                      maxItems: 256
                      items:
                        type: string
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    caOverlapSeconds:
                      type: integer
                      description: Time between the steps of a CA rotation, in which clients must load the new CA certificate. Defaults to
                        300.
                      format: int32
                      minimum: 10
                      maximum: 2592000
                    tlsSecretName:
                      type: string
                      description: 'Name of an existing Secret with the serving certificate: tls.crt, tls.key and, for a private CA, ca.crt.
                        Updates take effect without a restart.'
                      minLength: 1
                      maxLength: 253
                    extraSANs:
                      type: array
                      description: DNS names and IP addresses to add to the serving certificate, in addition to those of the Service.
                      maxItems: 32
                      items:
                        type: string
                        maxLength: 253
                        pattern: ^(\*\.)?[A-Za-z0-9_.:-]+$
                    allowUnauthenticatedLoopback:
                      type: boolean
                      description: If true (default), requests to 127.0.0.1:8081 in a worker pod, the port for kubectl port-forward, need
                        neither a token nor TLS.
                  x-kubernetes-validations:
                    - rule: "!has(self.tlsSecretName) || !(has(self.issuerRef) || has(self.caSecretName) && self.caSecretName != '')"
                      message: tlsSecretName cannot be combined with issuerRef or caSecretName
                readMode:
                  type: string
                  description: 'How a primary keeps reads linearizable. lease (default): it serves reads under a read lease. quorum: it
                    confirms each read with a quorum, which is slower but safe if virtual machines are paused.'
                  enum:
                    - lease
                    - quorum
                backup:
                  type: object
                  description: Backup settings. A KvorumBackup fails unless a target is set.
                  properties:
                    target:
                      type: object
                      description: Where backups are stored.
                      properties:
                        s3:
                          type: object
                          description: An Amazon S3 or S3-compatible bucket.
                          properties:
                            bucket:
                              type: string
                              description: Name of the bucket.
                              minLength: 3
                              maxLength: 63
                              pattern: ^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$
                            prefix:
                              type: string
                              description: Prefix of all object names.
                              maxLength: 512
                            region:
                              type: string
                              description: Region of the bucket, such as eu-central-1.
                              maxLength: 64
                            endpoint:
                              type: string
                              description: URL of an S3-compatible server. Defaults to AWS.
                              maxLength: 512
                              pattern: ^https?://[^\s]+$
                          required:
                            - bucket
                        persistentVolumeClaim:
                          type: object
                          description: A volume. It can be lost together with the Kubernetes cluster, so keep another copy elsewhere.
                          properties:
                            claimName:
                              type: string
                              description: Name of a PVC in the same namespace. Any access mode works.
                              minLength: 1
                              maxLength: 253
                            subPath:
                              type: string
                              description: Directory within the volume. Defaults to its root.
                              maxLength: 512
                          required:
                            - claimName
                      x-kubernetes-validations:
                        - rule: '!has(self.s3) || !has(self.persistentVolumeClaim)'
                          message: backup.target must specify either s3 or persistentVolumeClaim, not both
                    credentials:
                      type: object
                      description: Credentials for an S3 target.
                      properties:
                        secretName:
                          type: string
                          description: Name of a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. It is reread for each backup. Defaults
                            to the pods' cloud identity.
                          maxLength: 253
                    encryption:
                      type: object
                      description: Backup encryption. Without it, read access to the target reveals all keys and values.
                      properties:
                        recipients:
                          type: array
                          description: The age public keys to encrypt to. Any of their private keys can decrypt the backups.
                          minItems: 1
                          maxItems: 16
                          items:
                            type: string
                            maxLength: 62
                            pattern: ^age1[02-9ac-hj-np-z]{58}$
                    logArchive:
                      type: object
                      description: Continuous archiving of committed writes to the backup target.
                      properties:
                        interval:
                          type: string
                          description: Interval between restore points, which is the recovery point objective. Defaults to 60s.
                          maxLength: 16
                          pattern: ^[0-9]+(s|m|h)$
                        retention:
                          type: string
                          description: How far back point-in-time recovery is possible. Defaults to 7d. With 0s, only backups can be restored.
                          maxLength: 16
                          pattern: ^[0-9]+(s|m|h|d)$
                    resources:
                      type: object
                      description: Resources of the pods that serve backup PVCs. Defaults to requests of 10m and 64Mi, a memory limit of
                        256Mi, and otherwise the resources of a worker.
                      properties:
                        requests:
                          type: object
                          description: Resources reserved for the container, such as cpu and memory.
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            anyOf:
                              - type: integer
                              - type: string
                            pattern: ^[0-9]+(\.[0-9]+)?([eE][0-9]+|[numkMGTPE]|[KMGTPE]i)?$
                          maxProperties: 16
                        limits:
                          type: object
                          description: Maximum resources that the container may use.
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            anyOf:
                              - type: integer
                              - type: string
                            pattern: ^[0-9]+(\.[0-9]+)?([eE][0-9]+|[numkMGTPE]|[KMGTPE]i)?$
                          maxProperties: 16
                    testRestoreResources:
                      type: object
                      description: Resources of the test restore Job. Defaults to those of a worker, with a memory limit of at least 1Gi.
                      properties:
                        requests:
                          type: object
                          description: Resources reserved for the container, such as cpu and memory.
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            anyOf:
                              - type: integer
                              - type: string
                            pattern: ^[0-9]+(\.[0-9]+)?([eE][0-9]+|[numkMGTPE]|[KMGTPE]i)?$
                          maxProperties: 16
                        limits:
                          type: object
                          description: Maximum resources that the container may use.
                          additionalProperties:
                            x-kubernetes-int-or-string: true
                            anyOf:
                              - type: integer
                              - type: string
                            pattern: ^[0-9]+(\.[0-9]+)?([eE][0-9]+|[numkMGTPE]|[KMGTPE]i)?$
                          maxProperties: 16
                    pod:
                      type: object
                      description: Metadata and scheduling of the backup pods, which serve backup PVCs and run test restores. Each field
                        replaces the same field of spec.pod.
                      properties:
                        annotations:
                          type: object
                          description: Annotations to add to the pods.
                          additionalProperties:
                            type: string
                          maxProperties: 64
                        labels:
                          type: object
                          description: Labels to add to the pods.
                          additionalProperties:
                            type: string
                          maxProperties: 64
                        nodeSelector:
                          type: object
                          description: Labels that a node must have to run the pods.
                          additionalProperties:
                            type: string
                          maxProperties: 64
                        priorityClassName:
                          type: string
                          description: PriorityClass of the pods.
                          maxLength: 253
                        tolerations:
                          type: array
                          description: Tolerations to add to the pods.
                          maxItems: 64
                          items:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        affinity:
                          type: object
                          description: Affinity rules.
                          x-kubernetes-preserve-unknown-fields: true
                restore:
                  type: object
                  description: Creates the cluster from a backup. It has no effect on an existing cluster, so it is safe to leave it set.
                  properties:
                    source:
                      type: object
                      description: Where the backups are stored.
                      properties:
                        s3:
                          type: object
                          description: An Amazon S3 or S3-compatible bucket.
                          properties:
                            bucket:
                              type: string
                              description: Name of the bucket.
                              minLength: 3
                              maxLength: 63
                            prefix:
                              type: string
                              description: Prefix of all object names.
                              maxLength: 512
                            region:
                              type: string
                              description: Region of the bucket, such as eu-central-1.
                              maxLength: 64
                            endpoint:
                              type: string
                              description: URL of an S3-compatible server. Defaults to AWS.
                              maxLength: 512
                          required:
                            - bucket
                        persistentVolumeClaim:
                          type: object
                          description: The volume that contains the backups.
                          properties:
                            claimName:
                              type: string
                              description: Name of a PVC in the same namespace. Any access mode works.
                              minLength: 1
                              maxLength: 253
                            subPath:
                              type: string
                              description: Directory within the volume. Defaults to its root.
                              maxLength: 512
                          required:
                            - claimName
                      x-kubernetes-validations:
                        - rule: has(self.s3) != has(self.persistentVolumeClaim)
                          message: restore.source must specify exactly one of s3 and persistentVolumeClaim
                    credentials:
                      type: object
                      description: Credentials for the source. Defaults to backup.credentials, or the pods' cloud identity.
                      properties:
                        secretName:
                          type: string
                          description: Name of a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
                          maxLength: 253
                      required:
                        - secretName
                    decryptionKey:
                      type: object
                      description: The key for encrypted backups. Pods mount it only until the cluster has been restored.
                      properties:
                        secretName:
                          type: string
                          description: Name of a Secret that contains the age private key, under any key.
                          maxLength: 253
                      required:
                        - secretName
                    sourceCluster:
                      type: string
                      description: The cluster that was backed up, as NAMESPACE/NAME. Required if the source has several.
                      maxLength: 128
                    backupID:
                      type: string
                      description: ID of the backup, such as 2026-12-18T03-17-02Z. Defaults to the latest complete backup.
                      maxLength: 512
                    targetTime:
                      type: string
                      description: The point in time to restore, such as 2026-12-18T14:03:00Z. Defaults to the latest recovery point.
                      maxLength: 40
                      format: date-time
                logLevel:
                  type: string
                  description: Log level of the workers and backup pods. Defaults to info.
                  enum:
                    - debug
                    - info
                    - warn
                    - error
                    - silent
                extraEnv:
                  type: array
                  description: Additional environment variables. Backup pods receive those whose names do not start with KVORUM_.
                  maxItems: 64
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the variable. Variables that the operator sets are rejected.
                        minLength: 1
                        maxLength: 128
                        x-kubernetes-validations:
                          - rule: "!self.matches('^(KVORUM_ID|KVORUM_CLUSTER_ID|KVORUM_DEPLOYMENT_ID|KVORUM_DATA_DIR|KVORUM_CONFIG|KVORUM_HOST|KVOR\
                              UM_PORT|KVORUM_PEER_PORT|KVORUM_OPS_PORT|KVORUM_CLUSTER_KEY_FILE|KVORUM_ACCESS_POLICY_FIL\
                              E|KVORUM_WAIT_FOR_ACCESS_POLICY|KVORUM_ALLOW_UNAUTHENTICATED_LOOPBACK|KVORUM_AUDIT_LEVEL|\
                              KVORUM_ALLOWED_HOSTS|KVORUM_ALLOWED_ORIGINS|KVORUM_TLS|KVORUM_TLS_CERT|KVORUM_TLS_KEY|KVO\
                              RUM_BACKUP_CREDENTIALS|KVORUM_BACKUP_IDENTITY|KVORUM_READ_MODE|KVORUM_SHUTDOWN_DELAY|KVOR\
                              UM_SHUTDOWN_DELAY_MS|KVORUM_LOG_LEVEL|KVORUM_LOG_FORMAT|KVORUM_DEGRADED_LATENCY|KVORUM_DE\
                              GRADED_LATENCY_MS|KVORUM_LOOPBACK_PORT|KVORUM_MEMORY_LIMIT|KVORUM_HEARTBEAT_INTERVAL|KVOR\
                              UM_HEARTBEAT_INTERVAL_MS|KVORUM_HEARTBEAT_TIMEOUT|KVORUM_HEARTBEAT_TIMEOUT_MS|KVORUM_MAX_\
                              CONCURRENT_TRANSFERS|KVORUM_MAX_TRANSFER_RATE)$')"
                            message: the operator sets this variable; use the corresponding field of the spec, if there is one
                      value:
                        type: string
                        description: Value of the variable.
                      valueFrom:
                        type: object
                        description: Source of the value, such as secretKeyRef.
                        x-kubernetes-preserve-unknown-fields: true
                    required:
                      - name
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                extraEnvFrom:
                  type: array
                  description: Additional sources of variables. They do not override those that the operator sets.
                  maxItems: 16
                  items:
                    type: object
                    properties:
                      prefix:
                        type: string
                        description: Prefix to add to each name.
                        maxLength: 253
                      configMapRef:
                        type: object
                        description: 'The ConfigMap to read, such as {name: kv-settings}.'
                        x-kubernetes-preserve-unknown-fields: true
                      secretRef:
                        type: object
                        description: 'The Secret to read, such as {name: kv-settings}.'
                        x-kubernetes-preserve-unknown-fields: true
                extraVolumes:
                  type: array
                  description: Additional volumes of the workers and backup pods.
                  maxItems: 64
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the volume.
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        x-kubernetes-validations:
                          - rule: "!self.matches('^(data|tmp|cluster-key|tls|backup-credentials|backup-identity|backups|scratch)$')"
                            message: the operator uses the volume names data, tmp, cluster-key, tls, backup-credentials, backup-identity, backups,
                              scratch; choose another name
                      configMap:
                        type: object
                        description: A ConfigMap volume.
                        x-kubernetes-preserve-unknown-fields: true
                      secret:
                        type: object
                        description: A Secret volume.
                        x-kubernetes-preserve-unknown-fields: true
                      projected:
                        type: object
                        description: A projected volume.
                        x-kubernetes-preserve-unknown-fields: true
                      downwardAPI:
                        type: object
                        description: A downward API volume.
                        x-kubernetes-preserve-unknown-fields: true
                      emptyDir:
                        type: object
                        description: An empty directory.
                        x-kubernetes-preserve-unknown-fields: true
                      csi:
                        type: object
                        description: An inline CSI volume.
                        x-kubernetes-preserve-unknown-fields: true
                      ephemeral:
                        type: object
                        description: A generic ephemeral volume.
                        x-kubernetes-preserve-unknown-fields: true
                      persistentVolumeClaim:
                        type: object
                        description: A PVC, which several pods must be able to mount.
                        x-kubernetes-preserve-unknown-fields: true
                    required:
                      - name
                    x-kubernetes-validations:
                      - rule: '[has(self.configMap), has(self.secret), has(self.projected), has(self.downwardAPI), has(self.emptyDir),
                          has(self.csi), has(self.ephemeral), has(self.persistentVolumeClaim)].exists_one(isSet, isSet)'
                        message: a volume must have exactly one of configMap, secret, projected, downwardAPI, emptyDir, csi, ephemeral and
                          persistentVolumeClaim; hostPath is not allowed
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                extraVolumeMounts:
                  type: array
                  description: Mounts of the volumes in extraVolumes.
                  maxItems: 64
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the volume.
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        x-kubernetes-validations:
                          - rule: "!self.matches('^(data|tmp|cluster-key|tls|backup-credentials|backup-identity|backups|scratch)$')"
                            message: the operator uses the volume names data, tmp, cluster-key, tls, backup-credentials, backup-identity, backups,
                              scratch; choose another name
                      mountPath:
                        type: string
                        description: Absolute path in the container, outside the directories that Kvorum uses.
                        maxLength: 256
                        pattern: ^(/\.?[^/.:][^/:]*)+/?$
                        x-kubernetes-validations:
                          - rule: "!self.matches('^/(etc/?|(app|data|tmp|backups|scratch|etc/kvorum)(/.*)?)$')"
                            message: the mount would hide files of Kvorum; choose another path, such as /mnt/NAME
                      subPath:
                        type: string
                        description: Path within the volume. Defaults to its root.
                        maxLength: 256
                      readOnly:
                        type: boolean
                        description: If true, the volume is mounted read-only.
                    required:
                      - name
                      - mountPath
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - mountPath
                pod:
                  type: object
                  description: Metadata, scheduling and security settings of the workers and backup pods.
                  properties:
                    annotations:
                      type: object
                      description: Annotations to add to the pods.
                      additionalProperties:
                        type: string
                      maxProperties: 64
                    labels:
                      type: object
                      description: Labels to add to the pods.
                      additionalProperties:
                        type: string
                      maxProperties: 64
                    nodeSelector:
                      type: object
                      description: Labels that a node must have to run the pods.
                      additionalProperties:
                        type: string
                      maxProperties: 64
                    priorityClassName:
                      type: string
                      description: PriorityClass of the pods.
                      maxLength: 253
                    tolerations:
                      type: array
                      description: Tolerations to add to the pods.
                      maxItems: 64
                      items:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    affinity:
                      type: object
                      description: Affinity rules. podAntiAffinity replaces the default zone spread. Backup pods use only nodeAffinity.
                      x-kubernetes-preserve-unknown-fields: true
                    topologySpreadConstraints:
                      type: array
                      description: Spread constraints of the workers. They replace the default preference for different nodes.
                      maxItems: 16
                      items:
                        type: object
                        properties:
                          maxSkew:
                            type: integer
                            description: Maximum difference in the number of workers. Defaults to 1.
                            format: int32
                            minimum: 1
                          topologyKey:
                            type: string
                            description: Node label of the domains. Defaults to kubernetes.io/hostname.
                            maxLength: 253
                          whenUnsatisfiable:
                            type: string
                            description: Whether the constraint is a requirement (default) or a preference.
                            enum:
                              - DoNotSchedule
                              - ScheduleAnyway
                          labelSelector:
                            type: object
                            description: The pods to count. Defaults to the workers of this cluster.
                            x-kubernetes-preserve-unknown-fields: true
                          minDomains:
                            type: integer
                            description: Minimum number of domains.
                            format: int32
                            minimum: 1
                          matchLabelKeys:
                            type: array
                            description: Pod labels whose values are added to the selector.
                            maxItems: 16
                            items:
                              type: string
                          nodeAffinityPolicy:
                            type: string
                            description: Whether node affinity limits the domains.
                            enum:
                              - Honor
                              - Ignore
                          nodeTaintsPolicy:
                            type: string
                            description: Whether taints limit the domains.
                            enum:
                              - Honor
                              - Ignore
                    serviceAccountName:
                      type: string
                      description: ServiceAccount of the pods, for example for a cloud identity. Defaults to the namespace's default.
                      maxLength: 253
                    securityContext:
                      type: object
                      description: 'Security context of the pods. Defaults to {runAsUser: 1000}. If it is set without runAsUser, the platform
                        assigns the IDs.'
                      properties:
                        runAsUser:
                          type: integer
                          description: User ID. If unset, the platform or the image determines it.
                          format: int32
                          minimum: 0
                        runAsGroup:
                          type: integer
                          description: Group ID. Defaults to runAsUser.
                          format: int32
                          minimum: 0
                        fsGroup:
                          type: integer
                          description: Group that owns the volumes. Defaults to runAsUser.
                          format: int32
                          minimum: 0
                        fsGroupChangePolicy:
                          type: string
                          description: When Kubernetes changes the ownership of a volume. Defaults to OnRootMismatch.
                          enum:
                            - OnRootMismatch
                            - Always
                        runAsNonRoot:
                          type: boolean
                          description: Whether the root user is rejected. Defaults to true.
                        supplementalGroups:
                          type: array
                          description: Additional group IDs.
                          maxItems: 64
                          items:
                            type: integer
                            format: int32
                            minimum: 0
                        supplementalGroupsPolicy:
                          type: string
                          description: Whether the image's groups are added.
                          enum:
                            - Merge
                            - Strict
                        seLinuxChangePolicy:
                          type: string
                          description: How volumes are labeled.
                          enum:
                            - MountOption
                            - Recursive
                        sysctls:
                          type: array
                          description: Kernel parameters.
                          maxItems: 64
                          items:
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                        seccompProfile:
                          type: object
                          description: The seccomp profile. Pods default to RuntimeDefault.
                          x-kubernetes-preserve-unknown-fields: true
                        seLinuxOptions:
                          type: object
                          description: The SELinux context.
                          x-kubernetes-preserve-unknown-fields: true
                        appArmorProfile:
                          type: object
                          description: The AppArmor profile.
                          x-kubernetes-preserve-unknown-fields: true
                    containerSecurityContext:
                      type: object
                      description: Security context of the containers.
                      properties:
                        runAsUser:
                          type: integer
                          description: User ID. Defaults to that of the pod.
                          format: int32
                          minimum: 0
                        runAsGroup:
                          type: integer
                          description: Group ID. Defaults to that of the pod.
                          format: int32
                          minimum: 0
                        runAsNonRoot:
                          type: boolean
                          description: Whether the root user is rejected. Defaults to the pod setting.
                        readOnlyRootFilesystem:
                          type: boolean
                          description: Whether the image is read-only. Defaults to true.
                        allowPrivilegeEscalation:
                          type: boolean
                          description: Must be false.
                          x-kubernetes-validations:
                            - rule: '!self'
                              message: allowPrivilegeEscalation must be false
                        privileged:
                          type: boolean
                          description: Must be false.
                          x-kubernetes-validations:
                            - rule: '!self'
                              message: privileged must be false
                        capabilities:
                          type: object
                          description: Linux capabilities. None can be added.
                          properties:
                            drop:
                              type: array
                              description: Capabilities to drop. Defaults to ALL.
                              maxItems: 64
                              items:
                                type: string
                          required:
                            - drop
                        seccompProfile:
                          type: object
                          description: The seccomp profile. Pods default to RuntimeDefault.
                          x-kubernetes-preserve-unknown-fields: true
                        seLinuxOptions:
                          type: object
                          description: The SELinux context.
                          x-kubernetes-preserve-unknown-fields: true
                        appArmorProfile:
                          type: object
                          description: The AppArmor profile.
                          x-kubernetes-preserve-unknown-fields: true
                service:
                  type: object
                  description: The Service for clients.
                  properties:
                    type:
                      type: string
                      description: Service type. Defaults to ClusterIP. Fields that do not apply to the type are ignored.
                      enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                    annotations:
                      type: object
                      description: Annotations to add to the Service.
                      additionalProperties:
                        type: string
                      maxProperties: 64
                    labels:
                      type: object
                      description: Labels to add to the Service.
                      additionalProperties:
                        type: string
                      maxProperties: 64
                    nodePorts:
                      type: object
                      description: Node ports. By default they are allocated.
                      properties:
                        http:
                          type: integer
                          description: For port 80.
                          format: int32
                          minimum: 1
                          maximum: 65535
                        https:
                          type: integer
                          description: For port 443.
                          format: int32
                          minimum: 1
                          maximum: 65535
                    appProtocols:
                      type: object
                      description: The appProtocol of the ports. Defaults to tcp and https, or to http if TLS is disabled.
                      properties:
                        http:
                          type: string
                          description: For port 80.
                          minLength: 1
                          maxLength: 253
                        https:
                          type: string
                          description: For port 443.
                          minLength: 1
                          maxLength: 253
                    externalTrafficPolicy:
                      type: string
                      description: Local preserves the client address.
                      enum:
                        - Cluster
                        - Local
                    loadBalancerClass:
                      type: string
                      description: The load balancer implementation.
                      minLength: 1
                      maxLength: 253
                    loadBalancerSourceRanges:
                      type: array
                      description: CIDR ranges that may connect to the load balancer.
                      maxItems: 64
                      items:
                        type: string
                        maxLength: 64
                  x-kubernetes-validations:
                    - rule: "!(has(self.type) && self.type == 'LoadBalancer' && has(oldSelf.type) && oldSelf.type == 'LoadBalancer') ||
                        (has(self.loadBalancerClass) ? self.loadBalancerClass : '') == (has(oldSelf.loadBalancerClass) ?
                        oldSelf.loadBalancerClass : '')"
                      message: loadBalancerClass of an existing load balancer cannot be changed; change the type to ClusterIP first
                clusterDomain:
                  type: string
                  description: DNS domain of the Kubernetes cluster, for the certificate. Defaults to cluster.local.
                  maxLength: 253
                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
              x-kubernetes-validations:
                - rule: '!has(self.replicationFactor) || self.workers >= self.replicationFactor'
                  message: workers must be at least replicationFactor, because each replica of a partition needs its own worker
                - rule: '!has(self.extraVolumeMounts) || self.extraVolumeMounts.all(mount, has(self.extraVolumes) &&
                    self.extraVolumes.exists(volume, volume.name == mount.name))'
                  message: each name in extraVolumeMounts must be the name of a volume in extraVolumes
                - rule: '(has(self.replicationFactor) ? self.replicationFactor : self.workers) >= 3 || (has(self.replicationFactor) ?
                    self.replicationFactor : self.workers) >= (has(oldSelf.replicationFactor) ?
                    oldSelf.replicationFactor : oldSelf.workers)'
                  message: the replication factor (replicationFactor or, if it is unset, workers) cannot be lowered below 3, because the
                    loss of one worker could then lose data or block writes
                - rule: self.heartbeat.timeoutMs >= 2 * self.heartbeat.intervalMs
                  message: heartbeat.timeoutMs must be at least twice heartbeat.intervalMs, to tolerate one late heartbeat
                - rule: self.replacementDelaySeconds * 1000 > self.heartbeat.timeoutMs
                  message: replacementDelaySeconds must be longer than heartbeat.timeoutMs
            status:
              type: object
              description: The observed state of the cluster.
              properties:
                schema:
                  type: object
                  description: Markers by which the operator detects an outdated CRD.
                  properties:
                    revision10:
                      type: boolean
                    revision11:
                      type: boolean
                    revision12:
                      type: boolean
                    revision13:
                      type: boolean
                    revision14:
                      type: boolean
                    revision15:
                      type: boolean
                    revision16:
                      type: boolean
                    revision17:
                      type: boolean
                    revision18:
                      type: boolean
                    revision19:
                      type: boolean
                    revision20:
                      type: boolean
                    revision21:
                      type: boolean
                observedGeneration:
                  type: integer
                  description: The metadata.generation that this status reflects.
                  format: int64
                  minimum: 0
                phase:
                  type: string
                  description: The most urgent state of the cluster, such as Running or Repairing.
                message:
                  type: string
                  description: The operation in progress, and what it is waiting for.
                ready:
                  type: string
                  description: Ready workers, out of the desired number.
                replicated:
                  type: string
                  description: Fully replicated partitions, out of all partitions.
                faultTolerance:
                  type: string
                  description: 'Largest failure that every partition survives now: zone, node, worker or none.'
                replicas:
                  type: integer
                  description: Number of worker pods, for the scale subresource.
                  format: int32
                readyWorkers:
                  type: integer
                  description: Number of desired workers whose pods are ready.
                  format: int32
                selector:
                  type: string
                  description: Label selector of the worker pods, for the scale subresource.
                image:
                  type: string
                  description: The desired worker image. Not all workers run it during an upgrade.
                ringVersion:
                  type: integer
                  description: Version of the ring configuration, which assigns partitions to workers.
                  format: int64
                  minimum: 0
                partitions:
                  type: object
                  description: Number of partitions in each state.
                  properties:
                    total:
                      type: integer
                      description: Number of partitions.
                      format: int64
                      minimum: 0
                    fullyReplicated:
                      type: integer
                      description: Partitions whose replicas are all in sync.
                      format: int64
                      minimum: 0
                    underReplicated:
                      type: integer
                      description: Available partitions with fewer in-sync replicas than configured.
                      format: int64
                      minimum: 0
                    withoutQuorum:
                      type: integer
                      description: Partitions that are unavailable.
                      format: int64
                      minimum: 0
                    moving:
                      type: integer
                      description: Partitions that are being reconfigured or are building a new replica.
                      format: int64
                      minimum: 0
                access:
                  type: object
                  description: The access policy that was last sent to the workers.
                  properties:
                    mode:
                      type: string
                      description: The authentication mode of the policy.
                    version:
                      type: integer
                      description: Version of the policy. It increases with every change.
                      format: int64
                      minimum: 0
                    hash:
                      type: string
                      description: SHA-256 hash of the policy.
                    enforcedBy:
                      type: string
                      description: Workers that enforce this version, out of all workers.
                    message:
                      type: string
                      description: Why issuer keys or KvorumAccess objects cannot be read, if they cannot.
                    issuers:
                      type: array
                      description: Trusted token issuers and their public keys.
                      items:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                conditions:
                  type: array
                  description: Standard Kubernetes status conditions.
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        description: The aspect of the object that the condition describes, such as Ready.
                      status:
                        type: string
                        description: Whether the condition is met.
                        enum:
                          - 'True'
                          - 'False'
                          - Unknown
                      reason:
                        type: string
                        description: The cause of the status, as one CamelCase word.
                      message:
                        type: string
                        description: Human-readable details.
                      observedGeneration:
                        type: integer
                        description: The metadata.generation that this status reflects.
                        format: int64
                        minimum: 0
                      lastTransitionTime:
                        type: string
                        description: When the status last changed.
                        format: date-time
                    required:
                      - type
                      - status
                      - reason
                      - message
                      - lastTransitionTime
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
              default:
                message: No operator has processed this cluster. Each KvorumCluster needs its own Helm release; if it has one, check the
                  Deployment of its operator.
                conditions:
                  - type: Ready
                    status: Unknown
                    reason: Pending
                    message: No operator has processed this cluster. Each KvorumCluster needs its own Helm release; if it has one, check the
                      Deployment of its operator.
                    lastTransitionTime: '1970-01-01T00:00:00Z'
          x-kubernetes-validations:
            - rule: '!has(self.spec.partitions) || (has(oldSelf.spec.partitions) && self.spec.partitions == oldSelf.spec.partitions)
                || (has(oldSelf.status) && has(oldSelf.status.partitions) && has(oldSelf.status.partitions.total) &&
                self.spec.partitions == oldSelf.status.partitions.total)'
              message: partitions cannot be changed, because it determines which partition stores each key
