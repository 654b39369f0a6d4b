apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    stator.dev/pruning-destroys: "Nothing: its Backups stay until their retention ends."
  name: backupschedules.stator.dev
spec:
  group: stator.dev
  names:
    categories:
    - stator
    kind: BackupSchedule
    plural: backupschedules
    shortNames:
    - sbs
    singular: backupschedule
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.schedule
      name: Schedule
      type: string
    - jsonPath: .status.lastSuccessfulTime
      name: Last backup
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: >-
          Creates Backups at set times, and deletes old ones. It never deletes the newest
          one of a table that can be restored.
        properties:
          spec:
            description: Which tables are backed up when, with the fields of a CronJob.
            properties:
              concurrencyPolicy:
                description: What happens if the last backup of a table is still being made.
                enum:
                - Allow
                - Forbid
                - Replace
                type: string
              failedBackupsHistoryLimit:
                description: How many failed Backups of each table are kept; 1 if absent.
                format: int64
                maximum: 10000.0
                minimum: 1.0
                type: integer
              schedule:
                description: "When, in the format of cron: `15 2 * * *`, or `@daily`."
                maxLength: 256
                minLength: 1
                type: string
              startingDeadlineSeconds:
                description: >-
                  A time that was missed by more seconds is skipped. If absent, the last missed
                  time is made up for.
                format: int64
                minimum: 10.0
                type: integer
              successfulBackupsHistoryLimit:
                description: >-
                  How many available Backups of each table are kept. If absent, 7, or all within
                  `template.retention` if that is set.
                format: int64
                maximum: 10000.0
                minimum: 1.0
                type: integer
              suspend:
                description: If true, no Backups are created or deleted.
                type: boolean
              tableRef:
                description: One Table object.
                properties:
                  name:
                    description: Its name.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              tableSelector:
                description: The Table objects with these labels; `{}` selects all.
                properties:
                  matchExpressions:
                    description: >-
                      matchExpressions is a list of label selector requirements. The requirements are
                      ANDed.
                    items:
                      description: >-
                        A label selector requirement is a selector that contains values, a key, and an
                        operator that relates the key and values.
                      properties:
                        key:
                          description: key is the label key that the selector applies to.
                          type: string
                        operator:
                          description: >-
                            operator represents a key's relationship to a set of values. Valid operators
                            are In, NotIn, Exists and DoesNotExist.
                          type: string
                        values:
                          description: >-
                            values is an array of string values. If the operator is In or NotIn, the values
                            array must be non-empty. If the operator is Exists or DoesNotExist, the values
                            array must be empty. This array is replaced during a strategic merge patch.
                          items:
                            type: string
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    type: array
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: >-
                      matchLabels is a map of {key,value} pairs. A single {key,value} in the
                      matchLabels map is equivalent to an element of matchExpressions, whose key field is
                      "key", the operator is "In", and the values array contains only "value". The
                      requirements are ANDed.
                    type: object
                type: object
              template:
                description: >-
                  The Backups. Their `retention` is applied by the schedule, so that the newest
                  one stays.
                properties:
                  deadlineSeconds:
                    description: >-
                      The backup fails unless it is available so many seconds after its object was
                      created; a day if absent.
                    format: int64
                    maximum: 31536000.0
                    minimum: 1.0
                    type: integer
                  objectStoreRef:
                    description: The ObjectStore that holds the backup; `default` if absent.
                    properties:
                      name:
                        description: Its name.
                        maxLength: 253
                        pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                  retention:
                    description: >-
                      How long the backup is kept, such as `30d`, `12h` or `90m`; until it is deleted
                      if absent.
                    maxLength: 5
                    pattern: ^[1-9][0-9]{0,3}[mhd]$
                    type: string
                type: object
              timeZone:
                description: The time zone of the schedule, such as `Europe/Dublin`; UTC if absent.
                maxLength: 64
                minLength: 1
                type: string
              verify:
                description: >-
                  If true, each new Backup is read back from its store before it is Ready. That
                  reads the whole archive of its table.
                type: boolean
            required:
            - schedule
            type: object
          status:
            default:
              observedGeneration: -1
            description: How a schedule is.
            properties:
              conditions:
                description: "How the object is: Ready, Reconciling and Stalled."
                items:
                  description: >-
                    Condition contains details for one aspect of the current state of this API
                    Resource.
                  properties:
                    lastTransitionTime:
                      description: >-
                        lastTransitionTime is the last time the condition transitioned from one status
                        to another. This should be when the underlying condition changed.  If that is not
                        known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: >-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      type: string
                    observedGeneration:
                      description: >-
                        observedGeneration represents the .metadata.generation that the condition was
                        set based upon. For instance, if .metadata.generation is currently 12, but the
                        .status.conditions[x].observedGeneration is 9, the condition is out of date with
                        respect to the current state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: >-
                        reason contains a programmatic identifier indicating the reason for the
                        condition's last transition. Producers of specific condition types may define expected
                        values and meanings for this field, and whether the values are considered a
                        guaranteed API. The value should be a CamelCase string. This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              lastScheduleTime:
                description: The last time of the schedule that has passed.
                format: date-time
                type: string
              lastSuccessfulTime:
                description: When the newest of its available backups was taken.
                format: date-time
                type: string
              lastVerifiedTime:
                description: When one of its backups last passed a verification.
                format: date-time
                type: string
              nextScheduleTime:
                description: The next one.
                format: date-time
                type: string
              observedGeneration:
                description: The generation of the object that this status belongs to.
                format: int64
                type: integer
            type: object
        required:
        - spec
        title: BackupSchedule
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: the name of a BackupSchedule has at most 63 characters
          rule: self.metadata.name.size() <= 63
        - fieldPath: .spec
          message: give one of tableRef and tableSelector
          rule: has(self.spec.tableRef) != has(self.spec.tableSelector)
    served: true
    storage: true
    subresources:
      status: {}
