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
