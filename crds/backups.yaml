apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    stator.dev/pruning-destroys: >-
      The backup, after seven days in which the next object adopts it. One of a
      schedule goes at once.
  name: backups.stator.dev
spec:
  group: stator.dev
  names:
    categories:
    - stator
    kind: Backup
    plural: backups
    shortNames:
    - sbk
    singular: backup
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.tableRef.name
      name: Table
      type: string
    - jsonPath: .status.size
      name: Size
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Restorable
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .status.backupCreationDateTime
      name: Age
      type: date
    - jsonPath: .status.backupExpiryDateTime
      name: Expires
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: One backup of a table, taken when the object is created.
        properties:
          spec:
            description: What is backed up, to where, and for how long.
            properties:
              deadlineSeconds:
                description: >-
                  The backup fails unless it is available so many seconds after its object was
                  created; a day if absent.
                format: int64
                maximum: 31536000.0
                minimum: 1.0
                type: integer
              deletionPolicy:
                description: What happens to a backup whose object is deleted.
                enum:
                - Delete
                - Retain
                type: string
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
              tableRef:
                description: The Table object.
                properties:
                  name:
                    description: Its name.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
            required:
            - tableRef
            type: object
          status:
            default:
              observedGeneration: -1
            description: How a backup is.
            properties:
              backupArn:
                description: Its ARN, for the DynamoDB API. Absent if another cluster made it.
                type: string
              backupCreationDateTime:
                description: When it was taken.
                format: date-time
                type: string
              backupExpiryDateTime:
                description: When it is deleted by itself.
                format: date-time
                type: string
              backupId:
                description: Its id. The object never gets another backup.
                type: string
              backupSizeBytes:
                description: Their size in bytes.
                format: int64
                type: integer
              backupStatus:
                description: How far a backup is.
                enum:
                - CREATING
                - AVAILABLE
                - DAMAGED
                - FAILED
                - DELETED
                type: string
              cluster:
                description: The id of the cluster that made it.
                type: string
              conditions:
                description: "How the object is: Ready, if the backup can be restored, Reconciling and Stalled."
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
              failure:
                description: Why it has failed.
                type: string
              itemCount:
                description: About how many items it has.
                format: int64
                type: integer
              observedGeneration:
                description: The generation of the object that this status belongs to.
                format: int64
                type: integer
              size:
                description: The same size, rounded for people.
                type: string
              tableName:
                description: The name of its table.
                type: string
              verification:
                description: The result of the last verification.
                properties:
                  bytes:
                    description: Their bytes.
                    format: int64
                    type: integer
                  completionTime:
                    description: When it ended.
                    format: date-time
                    type: string
                  objects:
                    description: How many objects were read.
                    format: int64
                    type: integer
                  problem:
                    description: Why the backup cannot be restored; absent if it can.
                    type: string
                  request:
                    description: The value of the annotation `stator.dev/verify` that asked for it.
                    type: string
                required:
                - bytes
                - completionTime
                - objects
                - request
                type: object
            type: object
        required:
        - spec
        title: Backup
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: the name of a Backup has at least 3 characters
          rule: self.metadata.name.size() >= 3
        - fieldPath: .spec
          message: "a Backup cannot be changed: make another one"
          rule: self.spec == oldSelf.spec
    served: true
    storage: true
    subresources:
      status: {}
