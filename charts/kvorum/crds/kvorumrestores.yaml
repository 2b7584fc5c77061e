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
