# Generated from operator/kubernetes/schemas by `npm run generate`. Do not edit.
# Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvorumbackups.kvorum.dev
  annotations:
    kvorum.dev/schema-revision: '6'
    kvorum.dev/schema-digest: a51761f395856ec2
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: definition
spec:
  group: kvorum.dev
  scope: Namespaced
  names:
    kind: KvorumBackup
    plural: kvorumbackups
    shortNames:
      - kvb
    listKind: KvorumBackupList
    singular: kvorumbackup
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
        - name: Recovery Point
          type: string
          jsonPath: .status.recoveryPoint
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
          title: KvorumBackup, schema revision 6
          type: object
          description: A backup of a KvorumCluster. Deleting this object leaves the backup to the retention policy.
          required:
            - spec
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              properties:
                cluster:
                  type: string
                  description: Name of the KvorumCluster in the same namespace.
                  maxLength: 40
                timeout:
                  type: string
                  description: Time after which an unfinished backup fails. Defaults to 6h.
                  maxLength: 16
                  pattern: ^[0-9]+(ms|s|m|h)$
                retainUntil:
                  type: string
                  description: Retention does not delete the backup before this time. If unset, a manual backup is retained while this
                    object exists.
                  maxLength: 40
                  format: date-time
              required:
                - cluster
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: the spec of a KvorumBackup cannot be changed; create a new object
            status:
              type: object
              properties:
                phase:
                  type: string
                  description: The current stage or, once completedAt is set, the outcome.
                message:
                  type: string
                  description: Details of the result, or why the operation is waiting or has failed.
                recoveryPoint:
                  type: string
                  description: The point in time at which the data is consistent.
                startedAt:
                  type: string
                  description: When the operation started.
                completedAt:
                  type: string
                  description: When the operation succeeded or failed.
                progress:
                  type: string
                  description: Completed partitions, out of all partitions.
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
                id:
                  type: string
                  description: ID of the backup in the target.
                target:
                  type: string
                  description: The location to which the backup is written.
                size:
                  type: string
                  description: Amount of data written.
              default:
                message: No operator has processed this object. Check that spec.cluster names a running KvorumCluster in the same
                  namespace.
