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
