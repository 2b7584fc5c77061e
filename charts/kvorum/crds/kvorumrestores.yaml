# Generated from operator/kubernetes/schemas by `npm run generate`. Do not edit.
# Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvorumrestores.kvorum.dev
  annotations:
    kvorum.dev/schema-revision: '6'
    kvorum.dev/schema-digest: f67c33b3d7c93728
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: definition
spec:
  group: kvorum.dev
  scope: Namespaced
  names:
    kind: KvorumRestore
    plural: kvorumrestores
    shortNames:
      - kvr
    listKind: KvorumRestoreList
    singular: kvorumrestore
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
        - name: Message
          type: string
          jsonPath: .status.message
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          title: KvorumRestore, schema revision 6
          type: object
          description: Restores keys from a backup into a running KvorumCluster.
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
                prefix:
                  type: string
                  description: Prefix of the keys to restore. '' selects all keys.
                  maxLength: 1024
                targetTime:
                  type: string
                  description: The point in time to restore. Without targetTime and backupID, the latest backup is used.
                  maxLength: 40
                  format: date-time
                backupID:
                  type: string
                  description: ID of a backup, such as 2026-12-18T03-17-02Z.
                  maxLength: 512
                sourceCluster:
                  type: string
                  description: The cluster that was backed up, as NAMESPACE/NAME. Defaults to the cluster to restore into.
                  maxLength: 128
                onConflict:
                  type: string
                  description: Whether to skip (default) or overwrite keys that currently have a different value.
                  maxLength: 9
                  enum:
                    - skip
                    - overwrite
                dryRun:
                  type: boolean
                  description: If true, reports the result without writing any keys.
              required:
                - cluster
                - prefix
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: the spec of a KvorumRestore cannot be changed; create a new object
                - rule: '!(has(self.targetTime) && has(self.backupID))'
                  message: specify either targetTime or backupID, not both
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
                backup:
                  type: string
                  description: ID of the backup that is restored.
                created:
                  type: integer
                  description: Keys that did not exist and were created.
                  format: int64
                  minimum: 0
                replaced:
                  type: integer
                  description: Keys that had a different value and were overwritten.
                  format: int64
                  minimum: 0
                unchanged:
                  type: integer
                  description: Keys that already had the value in the backup.
                  format: int64
                  minimum: 0
                skipped:
                  type: integer
                  description: Keys that have a different value and were not overwritten.
                  format: int64
                  minimum: 0
                expired:
                  type: integer
                  description: Keys that were not restored because their TTL has expired.
                  format: int64
                  minimum: 0
              default:
                message: No operator has processed this object. Check that spec.cluster names a running KvorumCluster in the same
                  namespace.
