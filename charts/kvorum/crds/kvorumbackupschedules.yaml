# Generated from operator/kubernetes/schemas by `npm run generate`. Do not edit.
# Helm does not upgrade CRDs; the operator applies this file if the installed revision is lower.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvorumbackupschedules.kvorum.dev
  annotations:
    kvorum.dev/schema-revision: '5'
    kvorum.dev/schema-digest: 765d1a7b29c8f72f
  labels:
    app.kubernetes.io/name: kvorum
    app.kubernetes.io/component: definition
spec:
  group: kvorum.dev
  scope: Namespaced
  names:
    kind: KvorumBackupSchedule
    plural: kvorumbackupschedules
    shortNames:
      - kvbs
    listKind: KvorumBackupScheduleList
    singular: kvorumbackupschedule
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
          jsonPath: .status.lastScheduleTime
        - name: Next
          type: string
          jsonPath: .status.nextScheduleTime
        - name: Tested
          type: string
          jsonPath: .status.lastSuccessfulTestTime
        - name: Message
          type: string
          jsonPath: .status.message
      schema:
        openAPIV3Schema:
          title: KvorumBackupSchedule, schema revision 5
          type: object
          description: Creates KvorumBackup objects on a schedule, and deletes expired backups.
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
                  maxLength: 50
            spec:
              type: object
              properties:
                cluster:
                  type: string
                  description: Name of the KvorumCluster in the same namespace.
                  maxLength: 40
                schedule:
                  type: string
                  description: The schedule in cron format, such as "17 3 * * *".
                  maxLength: 100
                timeZone:
                  type: string
                  description: Time zone, such as Europe/Berlin. Defaults to UTC.
                  maxLength: 64
                timeout:
                  type: string
                  description: Time after which an unfinished backup fails. Defaults to 6h.
                  maxLength: 16
                  pattern: ^[0-9]+(ms|s|m|h)$
                suspend:
                  type: boolean
                  description: If true, no backups are created. Retention still applies.
                retention:
                  type: object
                  description: 'Retention policy. For example, daily: 7 retains the latest successful backup of each of the last 7 days
                    that have one. The latest successful backup is always retained. If unset, all are retained.'
                  properties:
                    last:
                      type: integer
                      description: Number of most recent successful backups to retain.
                      format: int32
                      minimum: 0
                      maximum: 1000
                    hourly:
                      type: integer
                      description: Number of hours for which one backup each is retained.
                      format: int32
                      minimum: 0
                      maximum: 1000
                    daily:
                      type: integer
                      description: Number of days for which one backup each is retained.
                      format: int32
                      minimum: 0
                      maximum: 1000
                    weekly:
                      type: integer
                      description: Number of weeks for which one backup each is retained.
                      format: int32
                      minimum: 0
                      maximum: 1000
                    monthly:
                      type: integer
                      description: Number of months for which one backup each is retained.
                      format: int32
                      minimum: 0
                      maximum: 1000
                    yearly:
                      type: integer
                      description: Number of years for which one backup each is retained.
                      format: int32
                      minimum: 0
                      maximum: 1000
                testRestore:
                  type: object
                  description: Periodically runs a Job that restores the latest successful backup into a temporary cluster.
                  properties:
                    interval:
                      type: string
                      description: Interval between test restores, such as 12h or 7d.
                      maxLength: 6
                      pattern: ^[1-9][0-9]*(h|d)$
                    decryptionKey:
                      type: object
                      description: The key for encrypted backups. Only the test restore Job mounts it.
                      properties:
                        secretName:
                          type: string
                          description: Name of a Secret that contains the age private key, under any key.
                          maxLength: 253
                      required:
                        - secretName
                  required:
                    - interval
              required:
                - cluster
                - schedule
            status:
              type: object
              properties:
                lastScheduleTime:
                  type: string
                  description: The scheduled time of the last backup.
                nextScheduleTime:
                  type: string
                  description: The scheduled time of the next backup.
                message:
                  type: string
                  description: Why the schedule is invalid, or why its test restore cannot start.
                lastTestTime:
                  type: string
                  description: When the last test restore succeeded or failed.
                lastSuccessfulTestTime:
                  type: string
                  description: When a test restore last succeeded.
                lastTestDigest:
                  type: string
                  description: Identifies the settings with which the last test restore ran.
                testMessage:
                  type: string
                  description: The result of the last test restore.
              default:
                message: No operator has processed this object. Check that spec.cluster names a running KvorumCluster in the same
                  namespace.
