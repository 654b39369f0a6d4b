apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    stator.dev/pruning-destroys: "Nothing, unless `deletionPolicy` says so: the table stays for the next object."
  name: tables.stator.dev
spec:
  group: stator.dev
  names:
    categories:
    - stator
    kind: Table
    plural: tables
    shortNames:
    - stb
    singular: table
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.tableStatus
      name: Status
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.itemCount
      name: Items
      priority: 1
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A DynamoDB-compatible table. If its namespace has no NodePool, one is created.
        properties:
          spec:
            description: >-
              A table, with the fields of the AWS controllers for Kubernetes (ACK), and what
              happens to it.
            properties:
              attributeDefinitions:
                description: The types of the attributes of keys and search schemas, and of no others.
                items:
                  description: An attribute and its type.
                  properties:
                    attributeName:
                      description: The attribute's name.
                      maxLength: 255
                      minLength: 1
                      type: string
                    attributeType:
                      description: Its type.
                      enum:
                      - S
                      - "N"
                      - B
                      type: string
                  required:
                  - attributeName
                  - attributeType
                  type: object
                maxItems: 47
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - attributeName
                x-kubernetes-list-type: map
              autoScaling:
                description: How these units follow the load.
                properties:
                  mode:
                    description: >-
                      Whether the operator scales (`Auto`, also if absent), or only shows in the
                      status what it would do (`Recommend`).
                    enum:
                    - Auto
                    - Recommend
                    type: string
                  read:
                    description: The units to read. If absent, they stay as they are declared.
                    properties:
                      disableScaleIn:
                        description: If true, units never go down for lack of load.
                        type: boolean
                      maxCapacity:
                        description: The most units.
                        format: int64
                        maximum: 1000000000.0
                        minimum: 1.0
                        type: integer
                      minCapacity:
                        description: The fewest units.
                        format: int64
                        maximum: 1000000000.0
                        minimum: 1.0
                        type: integer
                      scaleInCooldown:
                        description: How long units do not go down after any change, such as `15m`; `0s` if absent.
                        maxLength: 7
                        pattern: ^[0-9]{1,6}[smh]$
                        type: string
                      scaleOutCooldown:
                        description: How long units do not go up after an increase; `0s` if absent.
                        maxLength: 7
                        pattern: ^[0-9]{1,6}[smh]$
                        type: string
                      targetUtilization:
                        description: The percentage of the units that is to be consumed; 70 if absent.
                        format: int64
                        maximum: 90.0
                        minimum: 10.0
                        type: integer
                    required:
                    - maxCapacity
                    - minCapacity
                    type: object
                    x-kubernetes-validations:
                    - message: minCapacity is at most maxCapacity
                      rule: self.minCapacity <= self.maxCapacity
                  write:
                    description: The units to write. If absent, they stay as they are declared.
                    properties:
                      disableScaleIn:
                        description: If true, units never go down for lack of load.
                        type: boolean
                      maxCapacity:
                        description: The most units.
                        format: int64
                        maximum: 1000000000.0
                        minimum: 1.0
                        type: integer
                      minCapacity:
                        description: The fewest units.
                        format: int64
                        maximum: 1000000000.0
                        minimum: 1.0
                        type: integer
                      scaleInCooldown:
                        description: How long units do not go down after any change, such as `15m`; `0s` if absent.
                        maxLength: 7
                        pattern: ^[0-9]{1,6}[smh]$
                        type: string
                      scaleOutCooldown:
                        description: How long units do not go up after an increase; `0s` if absent.
                        maxLength: 7
                        pattern: ^[0-9]{1,6}[smh]$
                        type: string
                      targetUtilization:
                        description: The percentage of the units that is to be consumed; 70 if absent.
                        format: int64
                        maximum: 90.0
                        minimum: 10.0
                        type: integer
                    required:
                    - maxCapacity
                    - minCapacity
                    type: object
                    x-kubernetes-validations:
                    - message: minCapacity is at most maxCapacity
                      rule: self.minCapacity <= self.maxCapacity
                type: object
              billingMode:
                description: How a table is paid for.
                enum:
                - PROVISIONED
                - PAY_PER_REQUEST
                type: string
              continuousBackups:
                description: >-
                  Whether the table can be restored to any second of the last days; it cannot if
                  absent.
                properties:
                  pointInTimeRecoveryEnabled:
                    description: Whether all changes are uploaded to the object store `default`.
                    type: boolean
                  recoveryPeriodInDays:
                    description: How many days back the table can be restored; 35 if absent.
                    format: int64
                    maximum: 35.0
                    minimum: 1.0
                    type: integer
                required:
                - pointInTimeRecoveryEnabled
                type: object
              contributorInsights:
                description: Whether the hottest keys are counted.
                enum:
                - ENABLED
                - ENABLE
                - THROTTLED_KEYS
                - DISABLED
                - DISABLE
                type: string
              deletionPolicy:
                description: What happens to a table whose object is deleted.
                enum:
                - Retain
                - Delete
                - BackupThenDelete
                type: string
              deletionProtectionEnabled:
                description: Whether DeleteTable is refused; `false` if absent.
                type: boolean
              globalSecondaryIndexes:
                description: |-
                  Its global secondary indexes. They are made and deleted one after the other, while the table serves; one with another key or projection takes the
                  place of the old one.
                items:
                  description: A global secondary index.
                  properties:
                    autoScaling:
                      description: How these units follow the load.
                      properties:
                        mode:
                          description: >-
                            Whether the operator scales (`Auto`, also if absent), or only shows in the
                            status what it would do (`Recommend`).
                          enum:
                          - Auto
                          - Recommend
                          type: string
                        read:
                          description: The units to read. If absent, they stay as they are declared.
                          properties:
                            disableScaleIn:
                              description: If true, units never go down for lack of load.
                              type: boolean
                            maxCapacity:
                              description: The most units.
                              format: int64
                              maximum: 1000000000.0
                              minimum: 1.0
                              type: integer
                            minCapacity:
                              description: The fewest units.
                              format: int64
                              maximum: 1000000000.0
                              minimum: 1.0
                              type: integer
                            scaleInCooldown:
                              description: How long units do not go down after any change, such as `15m`; `0s` if absent.
                              maxLength: 7
                              pattern: ^[0-9]{1,6}[smh]$
                              type: string
                            scaleOutCooldown:
                              description: How long units do not go up after an increase; `0s` if absent.
                              maxLength: 7
                              pattern: ^[0-9]{1,6}[smh]$
                              type: string
                            targetUtilization:
                              description: The percentage of the units that is to be consumed; 70 if absent.
                              format: int64
                              maximum: 90.0
                              minimum: 10.0
                              type: integer
                          required:
                          - maxCapacity
                          - minCapacity
                          type: object
                          x-kubernetes-validations:
                          - message: minCapacity is at most maxCapacity
                            rule: self.minCapacity <= self.maxCapacity
                        write:
                          description: The units to write. If absent, they stay as they are declared.
                          properties:
                            disableScaleIn:
                              description: If true, units never go down for lack of load.
                              type: boolean
                            maxCapacity:
                              description: The most units.
                              format: int64
                              maximum: 1000000000.0
                              minimum: 1.0
                              type: integer
                            minCapacity:
                              description: The fewest units.
                              format: int64
                              maximum: 1000000000.0
                              minimum: 1.0
                              type: integer
                            scaleInCooldown:
                              description: How long units do not go down after any change, such as `15m`; `0s` if absent.
                              maxLength: 7
                              pattern: ^[0-9]{1,6}[smh]$
                              type: string
                            scaleOutCooldown:
                              description: How long units do not go up after an increase; `0s` if absent.
                              maxLength: 7
                              pattern: ^[0-9]{1,6}[smh]$
                              type: string
                            targetUtilization:
                              description: The percentage of the units that is to be consumed; 70 if absent.
                              format: int64
                              maximum: 90.0
                              minimum: 10.0
                              type: integer
                          required:
                          - maxCapacity
                          - minCapacity
                          type: object
                          x-kubernetes-validations:
                          - message: minCapacity is at most maxCapacity
                            rule: self.minCapacity <= self.maxCapacity
                      type: object
                    contributorInsights:
                      description: Whether the hottest keys are counted.
                      enum:
                      - ENABLED
                      - ENABLE
                      - THROTTLED_KEYS
                      - DISABLED
                      - DISABLE
                      type: string
                    indexName:
                      description: Its name.
                      maxLength: 255
                      minLength: 3
                      pattern: ^[a-zA-Z0-9_.-]+$
                      type: string
                    keySchema:
                      description: "Its key: one to four attributes with HASH, which are its partition key together, then up to four with RANGE, by which it is sorted."
                      items:
                        description: An attribute of the primary key.
                        properties:
                          attributeName:
                            description: The attribute's name.
                            maxLength: 255
                            minLength: 1
                            type: string
                          keyType:
                            description: Its part in the key.
                            enum:
                            - HASH
                            - RANGE
                            type: string
                        required:
                        - attributeName
                        - keyType
                        type: object
                      maxItems: 8
                      minItems: 1
                      type: array
                    onDemandThroughput:
                      description: >-
                        The most that it may be asked for, if the table is PAY_PER_REQUEST and only
                        then.
                      properties:
                        maxReadRequestUnits:
                          description: To read.
                          format: int64
                          minimum: 1.0
                          type: integer
                        maxWriteRequestUnits:
                          description: To write.
                          format: int64
                          minimum: 1.0
                          type: integer
                      type: object
                    projection:
                      description: Which attributes it holds.
                      properties:
                        nonKeyAttributes:
                          description: Those, with INCLUDE and only then.
                          items:
                            maxLength: 255
                            minLength: 1
                            type: string
                          maxItems: 20
                          minItems: 1
                          type: array
                        projectionType:
                          description: All, none, or those that are named.
                          enum:
                          - ALL
                          - KEYS_ONLY
                          - INCLUDE
                          type: string
                      required:
                      - projectionType
                      type: object
                    provisionedThroughput:
                      description: Its own units a second, if the table is PROVISIONED and only then.
                      properties:
                        readCapacityUnits:
                          description: To read.
                          format: int64
                          maximum: 1000000000000.0
                          minimum: 1.0
                          type: integer
                        writeCapacityUnits:
                          description: To write.
                          format: int64
                          maximum: 1000000000000.0
                          minimum: 1.0
                          type: integer
                      required:
                      - readCapacityUnits
                      - writeCapacityUnits
                      type: object
                  required:
                  - indexName
                  - keySchema
                  - projection
                  type: object
                maxItems: 20
                type: array
              keySchema:
                description: "The primary key: HASH, then RANGE if there is one. Cannot be changed."
                items:
                  description: An attribute of the primary key.
                  properties:
                    attributeName:
                      description: The attribute's name.
                      maxLength: 255
                      minLength: 1
                      type: string
                    keyType:
                      description: Its part in the key.
                      enum:
                      - HASH
                      - RANGE
                      type: string
                  required:
                  - attributeName
                  - keyType
                  type: object
                maxItems: 2
                minItems: 1
                type: array
              localSecondaryIndexes:
                description: Its local secondary indexes. Cannot be changed.
                items:
                  description: A local secondary index.
                  properties:
                    indexName:
                      description: Its name.
                      maxLength: 255
                      minLength: 3
                      pattern: ^[a-zA-Z0-9_.-]+$
                      type: string
                    keySchema:
                      description: The table's partition key, then the index's sort key.
                      items:
                        description: An attribute of the primary key.
                        properties:
                          attributeName:
                            description: The attribute's name.
                            maxLength: 255
                            minLength: 1
                            type: string
                          keyType:
                            description: Its part in the key.
                            enum:
                            - HASH
                            - RANGE
                            type: string
                        required:
                        - attributeName
                        - keyType
                        type: object
                      maxItems: 2
                      minItems: 2
                      type: array
                    projection:
                      description: Which attributes it holds.
                      properties:
                        nonKeyAttributes:
                          description: Those, with INCLUDE and only then.
                          items:
                            maxLength: 255
                            minLength: 1
                            type: string
                          maxItems: 20
                          minItems: 1
                          type: array
                        projectionType:
                          description: All, none, or those that are named.
                          enum:
                          - ALL
                          - KEYS_ONLY
                          - INCLUDE
                          type: string
                      required:
                      - projectionType
                      type: object
                  required:
                  - indexName
                  - keySchema
                  - projection
                  type: object
                maxItems: 5
                type: array
              onDemandThroughput:
                description: >-
                  The most that an on-demand table may be asked for, with PAY_PER_REQUEST and
                  only then.
                properties:
                  maxReadRequestUnits:
                    description: To read.
                    format: int64
                    minimum: 1.0
                    type: integer
                  maxWriteRequestUnits:
                    description: To write.
                    format: int64
                    minimum: 1.0
                    type: integer
                type: object
              partitioning:
                description: How the table is cut into partitions.
                properties:
                  maxPartitionBytes:
                    description: >-
                      A partition of the table or of a global index is split when its items have more
                      bytes than this, such as `512Mi`. `10Gi` if absent.
                    maxLength: 8
                    pattern: ^[1-9][0-9]{0,5}[MG]i?$
                    type: string
                  minPartitions:
                    description: >-
                      The table begins with so many partitions. If it has fewer, they are split until
                      it has so many. Partitions never merge.
                    format: int64
                    maximum: 1024.0
                    minimum: 1.0
                    type: integer
                type: object
              provisionedThroughput:
                description: The units a second, with PROVISIONED and only then.
                properties:
                  readCapacityUnits:
                    description: To read.
                    format: int64
                    maximum: 1000000000000.0
                    minimum: 1.0
                    type: integer
                  writeCapacityUnits:
                    description: To write.
                    format: int64
                    maximum: 1000000000000.0
                    minimum: 1.0
                    type: integer
                required:
                - readCapacityUnits
                - writeCapacityUnits
                type: object
              resourcePolicy:
                description: >-
                  The resource policy of the table and its indexes, as a text in JSON; none if
                  absent.
                maxLength: 40960
                minLength: 1
                type: string
              restoreFrom:
                description: |-
                  From where the table gets its first items: one of three sources, with the same key. A table that exists is taken over only if it
                  came from that source. Can be removed, but not changed.
                properties:
                  backupRef:
                    description: A Backup object.
                    properties:
                      name:
                        description: Its name.
                        maxLength: 253
                        pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                  objectStore:
                    description: A table in an object store. It may be deleted, or of another cluster.
                    properties:
                      backupId:
                        description: The id of a backup of the table, in place of `restoreDateTime`.
                        maxLength: 23
                        pattern: ^[0-9]{14}-[0-9a-f]{8}$
                        type: string
                      cluster:
                        description: >-
                          The id of the cluster that had the table, as in `status.cluster` of its
                          NodePool.
                        maxLength: 32
                        pattern: ^[0-9a-f]{32}$
                        type: string
                      name:
                        description: The name of the ObjectStore; `default` if absent.
                        maxLength: 63
                        minLength: 1
                        type: string
                      restoreDateTime:
                        description: The second, such as `"2026-11-20T10:00:00Z"`; the latest if absent.
                        format: date-time
                        maxLength: 40
                        type: string
                      tableName:
                        description: The name of the table.
                        maxLength: 255
                        minLength: 3
                        pattern: ^[a-zA-Z0-9_.-]+$
                        type: string
                    required:
                    - cluster
                    - tableName
                    type: object
                  pointInTime:
                    description: A table of this database that has point-in-time recovery.
                    properties:
                      restoreDateTime:
                        description: The second, such as `"2026-11-20T10:00:00Z"`; the latest if absent.
                        format: date-time
                        maxLength: 40
                        type: string
                      tableName:
                        description: The name of the table.
                        maxLength: 255
                        minLength: 3
                        pattern: ^[a-zA-Z0-9_.-]+$
                        type: string
                    required:
                    - tableName
                    type: object
                type: object
              sseSpecification:
                description: |-
                  Which key of the nodes wraps the keys of the table; their first if absent. Nodes that do not encrypt refuse it, and
                  `stator-node dev` only shows it.
                properties:
                  enabled:
                    description: Whether it is encrypted under a key of KMS; else under one of the service.
                    type: boolean
                  kmsMasterKeyId:
                    description: The key's id, ARN or alias; the key that the service manages if absent.
                    maxLength: 2048
                    minLength: 1
                    type: string
                  sseType:
                    description: The type of an encryption.
                    enum:
                    - KMS
                    type: string
                type: object
                x-kubernetes-validations:
                - message: "a type or a key goes with enabled: true, and a key with sseType: KMS"
                  rule: "has(self.enabled) && !self.enabled ? !has(self.sseType) && !has(self.kmsMasterKeyId) : !has(self.kmsMasterKeyId) || has(self.sseType)"
              streamSpecification:
                description: |-
                  Its stream, which tells of changes of items; none if absent. To show something else it is disabled, and another one
                  enabled.
                properties:
                  streamEnabled:
                    description: Whether there is one.
                    type: boolean
                  streamViewType:
                    description: What a stream shows.
                    enum:
                    - KEYS_ONLY
                    - NEW_IMAGE
                    - OLD_IMAGE
                    - NEW_AND_OLD_IMAGES
                    type: string
                required:
                - streamEnabled
                type: object
              tableClass:
                description: The class of storage.
                enum:
                - STANDARD
                - STANDARD_INFREQUENT_ACCESS
                type: string
              tableName:
                description: The table's name; the object's name if absent. Cannot be changed.
                maxLength: 255
                minLength: 3
                pattern: ^[a-zA-Z0-9_.-]+$
                type: string
              tags:
                description: The table's tags, and there are no others.
                items:
                  description: A tag.
                  properties:
                    key:
                      description: Its key.
                      maxLength: 128
                      minLength: 1
                      pattern: ^[\p{L}\p{Z}\p{N}_.:/=+\-@]*$
                      type: string
                    value:
                      description: Its value.
                      maxLength: 256
                      pattern: ^[\p{L}\p{Z}\p{N}_.:/=+\-@]*$
                      type: string
                  required:
                  - key
                  - value
                  type: object
                maxItems: 50
                type: array
                x-kubernetes-list-map-keys:
                - key
                x-kubernetes-list-type: map
              timeToLive:
                description: Whether items expire, and which attribute says when; they do not if absent.
                properties:
                  attributeName:
                    description: >-
                      The attribute that says when, in seconds since 1970. Required if `enabled` is
                      true.
                    maxLength: 255
                    minLength: 1
                    type: string
                  enabled:
                    description: Whether they do.
                    type: boolean
                required:
                - enabled
                type: object
              vectorIndexes:
                description: >-
                  Its vector indexes, with PAY_PER_REQUEST and only then. They are made, replaced
                  and deleted like global secondary indexes.
                items:
                  description: An index that SearchVectors searches.
                  properties:
                    dimensions:
                      description: How many numbers a vector has.
                      format: int64
                      maximum: 4096.0
                      minimum: 1.0
                      type: integer
                    distanceFunction:
                      description: How two vectors are compared.
                      enum:
                      - COSINE
                      - DOT_PRODUCT
                      - EUCLIDEAN
                      type: string
                    indexName:
                      description: Its name.
                      maxLength: 255
                      minLength: 3
                      pattern: ^[a-zA-Z0-9_.-]+$
                      type: string
                    projection:
                      description: Which other attributes it holds.
                      properties:
                        nonKeyAttributes:
                          description: Those, with INCLUDE and only then.
                          items:
                            maxLength: 255
                            minLength: 1
                            type: string
                          maxItems: 20
                          minItems: 1
                          type: array
                        projectionType:
                          description: All, none, or those that are named.
                          enum:
                          - ALL
                          - KEYS_ONLY
                          - INCLUDE
                          type: string
                      required:
                      - projectionType
                      type: object
                    searchSchema:
                      description: "The attributes that a search may have conditions on: up to one HASH, and up to 18 inline filters."
                      items:
                        description: An attribute that a search may have conditions on.
                        properties:
                          attributeName:
                            description: The attribute's name.
                            maxLength: 255
                            minLength: 1
                            type: string
                          searchSchemaElementType:
                            description: >-
                              Each search names one value of the HASH. Conditions on an INLINE_FILTER are
                              optional.
                            enum:
                            - HASH
                            - INLINE_FILTER
                            type: string
                        required:
                        - attributeName
                        - searchSchemaElementType
                        type: object
                      maxItems: 19
                      type: array
                    vectorAttribute:
                      description: >-
                        The attribute with the vector, a list of numbers. It is not in
                        `attributeDefinitions`.
                      properties:
                        attributeName:
                          description: The attribute's name.
                          maxLength: 255
                          minLength: 1
                          type: string
                      required:
                      - attributeName
                      type: object
                  required:
                  - dimensions
                  - distanceFunction
                  - indexName
                  - projection
                  - vectorAttribute
                  type: object
                maxItems: 5
                type: array
            required:
            - attributeDefinitions
            - keySchema
            type: object
          status:
            default:
              observedGeneration: -1
            description: How a table is.
            properties:
              acceptedGeneration:
                description: >-
                  The generation of the object that the nodes have accepted. Absent while that is
                  uncertain, for example because no node answers.
                format: int64
                type: integer
              conditions:
                description: |-
                  How the object is: Ready, Reconciling and Stalled; with autoScaling also ScalingActive, with point-in-time recovery BackupsHealthy.
                  PolicyWarning is there while its policies have warnings.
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
              continuousBackups:
                description: To which seconds it can be restored, with point-in-time recovery.
                properties:
                  earliestRestorableDateTime:
                    description: The earliest.
                    format: date-time
                    type: string
                  lastGap:
                    description: The last time of which the archive lacks changes.
                    properties:
                      from:
                        description: Its beginning.
                        format: date-time
                        type: string
                      to:
                        description: Its end.
                        format: date-time
                        type: string
                    required:
                    - from
                    - to
                    type: object
                  lastProvedDateTime:
                    description: >-
                      All partitions of the table were found equal to the archive at this time, or
                      later.
                    format: date-time
                    type: string
                  latestRestorableDateTime:
                    description: The latest, updated every few minutes.
                    format: date-time
                    type: string
                type: object
              endpoint:
                description: The URL for clients in this Kubernetes cluster.
                type: string
              globalSecondaryIndexes:
                description: Its global secondary indexes.
                items:
                  description: A global secondary index of a table.
                  properties:
                    indexName:
                      description: Its name.
                      type: string
                    indexStatus:
                      description: CREATING, or ACTIVE once it can be read.
                      type: string
                    partitionsLeft:
                      description: How many partitions of the table may have items that it still lacks.
                      format: int64
                      type: integer
                  required:
                  - indexName
                  - indexStatus
                  - partitionsLeft
                  type: object
                type: array
              indexThroughput:
                description: Those of each global index whose units are scaled.
                items:
                  description: Units that are scaled.
                  properties:
                    indexName:
                      description: The name of the index.
                      type: string
                    lastDecreaseDateTime:
                      description: When they last went down.
                      format: date-time
                      type: string
                    lastIncreaseDateTime:
                      description: When units last went up.
                      format: date-time
                      type: string
                    numberOfDecreasesToday:
                      description: How often they went down on this UTC day.
                      format: int64
                      type: integer
                    readCapacityUnits:
                      description: Units to read.
                      format: int64
                      type: integer
                    recommendedReadCapacityUnits:
                      description: The units to read that auto-scaling would set next, if it may not.
                      format: int64
                      type: integer
                    recommendedWriteCapacityUnits:
                      description: The same for writes.
                      format: int64
                      type: integer
                    writeCapacityUnits:
                      description: Units to write.
                      format: int64
                      type: integer
                  required:
                  - numberOfDecreasesToday
                  - readCapacityUnits
                  - writeCapacityUnits
                  type: object
                type: array
              itemCount:
                description: How many items it has, updated from time to time.
                format: int64
                type: integer
              observedGeneration:
                description: The generation of the object that this status belongs to.
                format: int64
                type: integer
              partitions:
                description: Its partitions.
                properties:
                  count:
                    description: How many there are.
                    format: int64
                    type: integer
                  withoutLeader:
                    description: How many of them have no leader now.
                    format: int64
                    type: integer
                required:
                - count
                - withoutLeader
                type: object
              provisionedThroughput:
                description: The units that the table has now, if they are scaled.
                properties:
                  indexName:
                    description: The name of the index.
                    type: string
                  lastDecreaseDateTime:
                    description: When they last went down.
                    format: date-time
                    type: string
                  lastIncreaseDateTime:
                    description: When units last went up.
                    format: date-time
                    type: string
                  numberOfDecreasesToday:
                    description: How often they went down on this UTC day.
                    format: int64
                    type: integer
                  readCapacityUnits:
                    description: Units to read.
                    format: int64
                    type: integer
                  recommendedReadCapacityUnits:
                    description: The units to read that auto-scaling would set next, if it may not.
                    format: int64
                    type: integer
                  recommendedWriteCapacityUnits:
                    description: The same for writes.
                    format: int64
                    type: integer
                  writeCapacityUnits:
                    description: Units to write.
                    format: int64
                    type: integer
                required:
                - numberOfDecreasesToday
                - readCapacityUnits
                - writeCapacityUnits
                type: object
              restoreSummary:
                description: The restore that fills it, or has filled it.
                properties:
                  expectedItemCount:
                    description: About how many items there will be. `itemCount` says how many there are.
                    format: int64
                    type: integer
                  partitionsLeft:
                    description: How many partitions still lack items.
                    format: int64
                    type: integer
                  restoreDateTime:
                    description: The second up to which the table has all changes of the source.
                    format: date-time
                    type: string
                  restoreInProgress:
                    description: Whether items are still being restored.
                    type: boolean
                  restoredItemCount:
                    description: How many items the table had when this object first found the restore complete.
                    format: int64
                    type: integer
                  sourceBackupId:
                    description: The id of the backup, if the source is one.
                    type: string
                  sourceCluster:
                    description: The id of the cluster that had it.
                    type: string
                  sourceTableName:
                    description: The table whose items these were.
                    type: string
                required:
                - expectedItemCount
                - partitionsLeft
                - restoreDateTime
                - restoreInProgress
                - sourceCluster
                - sourceTableName
                type: object
              tableArn:
                description: The table's ARN.
                type: string
              tableSizeBytes:
                description: Their size in bytes.
                format: int64
                type: integer
              tableStatus:
                description: The status of the table, as in DescribeTable.
                type: string
              vectorIndexes:
                description: Its vector indexes.
                items:
                  description: A global secondary index of a table.
                  properties:
                    indexName:
                      description: Its name.
                      type: string
                    indexStatus:
                      description: CREATING, or ACTIVE once it can be read.
                      type: string
                    partitionsLeft:
                      description: How many partitions of the table may have items that it still lacks.
                      format: int64
                      type: integer
                  required:
                  - indexName
                  - indexStatus
                  - partitionsLeft
                  type: object
                type: array
            type: object
        required:
        - spec
        title: Table
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: "a table's name has 3 to 255 characters: give spec.tableName, or a longer metadata.name"
          rule: has(self.spec.tableName) || self.metadata.name.size() >= 3
        - fieldPath: .spec.tableName
          message: "tableName cannot be changed: make another Table"
          rule: "(has(self.spec.tableName) ? self.spec.tableName : self.metadata.name) == (has(oldSelf.spec.tableName) ? oldSelf.spec.tableName : oldSelf.metadata.name)"
        - fieldPath: .spec.restoreFrom
          message: "restoreFrom cannot be changed: make another Table"
          rule: "!has(self.spec.restoreFrom) || (has(oldSelf.spec.restoreFrom) && self.spec.restoreFrom == oldSelf.spec.restoreFrom)"
        - fieldPath: .spec.restoreFrom
          message: give one of backupRef, pointInTime and objectStore
          rule: "!has(self.spec.restoreFrom) || [has(self.spec.restoreFrom.backupRef), has(self.spec.restoreFrom.pointInTime), has(self.spec.restoreFrom.objectStore)].exists_one(it, it)"
        - fieldPath: .spec.restoreFrom
          message: give restoreDateTime or backupId, not both
          rule: "!has(self.spec.restoreFrom) || !has(self.spec.restoreFrom.objectStore) || !has(self.spec.restoreFrom.objectStore.backupId) || !has(self.spec.restoreFrom.objectStore.restoreDateTime)"
        - fieldPath: .spec.streamSpecification
          message: a stream has a streamViewType if streamEnabled is true, and only then
          rule: "!has(self.spec.streamSpecification) || self.spec.streamSpecification.streamEnabled == has(self.spec.streamSpecification.streamViewType)"
        - fieldPath: .spec.timeToLive
          message: timeToLive has an attributeName if enabled is true
          rule: "!has(self.spec.timeToLive) || !self.spec.timeToLive.enabled || has(self.spec.timeToLive.attributeName)"
        - fieldPath: .spec.keySchema
          message: "keySchema cannot be changed: make another Table"
          rule: self.spec.keySchema == oldSelf.spec.keySchema
        - fieldPath: .spec.keySchema
          message: the first attribute of a key is HASH, the second, if there is one, RANGE
          rule: >-
            self.spec.keySchema[0].keyType == 'HASH' && (self.spec.keySchema.size() < 2 ||
            self.spec.keySchema[1].keyType == 'RANGE')
        - fieldPath: .spec.keySchema
          message: the two attributes of a key have different names
          rule: >-
            self.spec.keySchema.size() < 2 || self.spec.keySchema[0].attributeName !=
            self.spec.keySchema[1].attributeName
        - fieldPath: .spec.keySchema
          message: define the type of each key attribute in attributeDefinitions
          rule: >-
            self.spec.keySchema.all(k, self.spec.attributeDefinitions.exists(d,
            d.attributeName == k.attributeName))
        - fieldPath: .spec.attributeDefinitions
          message: "define only attributes of keys: the others need no definition"
          rule: >-
            self.spec.attributeDefinitions.all(d, self.spec.keySchema.exists(k,
            k.attributeName == d.attributeName) || (has(self.spec.localSecondaryIndexes) &&
            self.spec.localSecondaryIndexes.exists(i, i.keySchema.exists(k, k.attributeName ==
            d.attributeName))) || (has(self.spec.vectorIndexes) && self.spec.vectorIndexes.exists(i,
            has(i.searchSchema) && i.searchSchema.exists(k, k.attributeName ==
            d.attributeName))) || (has(self.spec.globalSecondaryIndexes) &&
            self.spec.globalSecondaryIndexes.exists(i, i.keySchema.exists(k, k.attributeName == d.attributeName))))
        - fieldPath: .spec.vectorIndexes
          message: vector indexes require billingMode PAY_PER_REQUEST
          rule: "!has(self.spec.vectorIndexes) || self.spec.vectorIndexes.size() == 0 || (has(self.spec.billingMode) && self.spec.billingMode == 'PAY_PER_REQUEST')"
        - fieldPath: .spec.vectorIndexes
          message: >-
            define each attribute of a search schema in attributeDefinitions, and not that
            of the vector
          rule: "!has(self.spec.vectorIndexes) || self.spec.vectorIndexes.all(i, !self.spec.attributeDefinitions.exists(d, d.attributeName == i.vectorAttribute.attributeName) && (!has(i.searchSchema) || i.searchSchema.all(k, self.spec.attributeDefinitions.exists(d, d.attributeName == k.attributeName))))"
        - fieldPath: .spec.localSecondaryIndexes
          message: "localSecondaryIndexes cannot be changed: make another Table"
          rule: >-
            has(self.spec.localSecondaryIndexes) == has(oldSelf.spec.localSecondaryIndexes)
            && (!has(self.spec.localSecondaryIndexes) || self.spec.localSecondaryIndexes ==
            oldSelf.spec.localSecondaryIndexes)
        - fieldPath: .spec.localSecondaryIndexes
          message: only a table with a sort key (RANGE) has local indexes
          rule: "!has(self.spec.localSecondaryIndexes) || self.spec.localSecondaryIndexes.size() == 0 || self.spec.keySchema.size() == 2"
        - fieldPath: .spec.localSecondaryIndexes
          message: >-
            a local index has the table's partition key (HASH) and a sort key (RANGE) of
            its own
          rule: "!has(self.spec.localSecondaryIndexes) || self.spec.localSecondaryIndexes.all(i, i.keySchema[0].keyType == 'HASH' && i.keySchema[1].keyType == 'RANGE' && i.keySchema[0].attributeName == self.spec.keySchema[0].attributeName && i.keySchema[1].attributeName != i.keySchema[0].attributeName)"
        - fieldPath: .spec.localSecondaryIndexes
          message: define the type of each key attribute of an index in attributeDefinitions
          rule: "!has(self.spec.localSecondaryIndexes) || self.spec.localSecondaryIndexes.all(i, i.keySchema.all(k, self.spec.attributeDefinitions.exists(d, d.attributeName == k.attributeName)))"
        - fieldPath: .spec.localSecondaryIndexes
          message: indexes have different names
          rule: "!has(self.spec.localSecondaryIndexes) || self.spec.localSecondaryIndexes.all(i, self.spec.localSecondaryIndexes.exists_one(j, j.indexName == i.indexName))"
        - fieldPath: .spec.localSecondaryIndexes
          message: >-
            nonKeyAttributes is required when projectionType is INCLUDE, and cannot be
            given else
          rule: "!has(self.spec.localSecondaryIndexes) || self.spec.localSecondaryIndexes.all(i, (i.projection.projectionType == 'INCLUDE') == has(i.projection.nonKeyAttributes))"
        - fieldPath: .spec.globalSecondaryIndexes
          message: >-
            the key of a global index has one to four attributes with HASH, then up to four
            others with RANGE
          rule: "!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.all(i, i.keySchema[0].keyType == 'HASH' && [1, 2, 3, 4, 5, 6, 7].all(n, i.keySchema.size() <= n || i.keySchema[n].keyType == 'RANGE' || i.keySchema[n - 1].keyType == 'HASH') && i.keySchema.filter(k, k.keyType == 'HASH').size() < 5 && i.keySchema.filter(k, k.keyType == 'RANGE').size() < 5 && i.keySchema.all(k, i.keySchema.exists_one(o, o.attributeName == k.attributeName)))"
        - fieldPath: .spec.globalSecondaryIndexes
          message: define the type of each key attribute of an index in attributeDefinitions
          rule: "!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.all(i, i.keySchema.all(k, self.spec.attributeDefinitions.exists(d, d.attributeName == k.attributeName)))"
        - fieldPath: .spec.globalSecondaryIndexes
          message: indexes have different names
          rule: "!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.all(i, self.spec.globalSecondaryIndexes.exists_one(j, j.indexName == i.indexName) && !(has(self.spec.localSecondaryIndexes) && self.spec.localSecondaryIndexes.exists(j, j.indexName == i.indexName)))"
        - fieldPath: .spec.globalSecondaryIndexes
          message: >-
            nonKeyAttributes is required when projectionType is INCLUDE, and cannot be
            given else
          rule: "!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.all(i, (i.projection.projectionType == 'INCLUDE') == has(i.projection.nonKeyAttributes))"
        - fieldPath: .spec.globalSecondaryIndexes
          message: all indexes together name at most 100 attributes
          rule: "!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.map(i, has(i.projection.nonKeyAttributes) ? i.projection.nonKeyAttributes.size() : 0).sum() + (has(self.spec.localSecondaryIndexes) ? self.spec.localSecondaryIndexes.map(i, has(i.projection.nonKeyAttributes) ? i.projection.nonKeyAttributes.size() : 0).sum() : 0) <= 100"
        - fieldPath: .spec.globalSecondaryIndexes
          message: >-
            an index has provisionedThroughput unless billingMode is PAY_PER_REQUEST, and
            only then
          rule: "!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.all(i, has(i.provisionedThroughput) != (has(self.spec.billingMode) && self.spec.billingMode == 'PAY_PER_REQUEST'))"
        - fieldPath: .spec.globalSecondaryIndexes
          message: an index has no onDemandThroughput unless billingMode is PAY_PER_REQUEST
          rule: "!has(self.spec.globalSecondaryIndexes) || (has(self.spec.billingMode) && self.spec.billingMode == 'PAY_PER_REQUEST') || self.spec.globalSecondaryIndexes.all(i, !(has(i.onDemandThroughput) && (has(i.onDemandThroughput.maxReadRequestUnits) || has(i.onDemandThroughput.maxWriteRequestUnits))))"
        - fieldPath: .spec.provisionedThroughput
          message: >-
            provisionedThroughput is required unless billingMode is PAY_PER_REQUEST, and
            cannot be given then
          rule: >-
            has(self.spec.provisionedThroughput) != (has(self.spec.billingMode) &&
            self.spec.billingMode == 'PAY_PER_REQUEST')
        - fieldPath: .spec
          message: autoScaling needs provisionedThroughput, where the units begin
          rule: >-
            has(self.spec.provisionedThroughput) || (!has(self.spec.autoScaling) &&
            (!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.all(i,
            !has(i.autoScaling))))
        - fieldPath: .spec.onDemandThroughput
          message: onDemandThroughput cannot be given unless billingMode is PAY_PER_REQUEST
          rule: "!has(self.spec.onDemandThroughput) || (has(self.spec.billingMode) && self.spec.billingMode == 'PAY_PER_REQUEST') || !(has(self.spec.onDemandThroughput.maxReadRequestUnits) || has(self.spec.onDemandThroughput.maxWriteRequestUnits))"
        - fieldPath: .spec.tags
          message: "keys of tags that begin with aws: are reserved"
          rule: "!has(self.spec.tags) || self.spec.tags.all(t, !t.key.lowerAscii().startsWith('aws:'))"
    served: true
    storage: true
    subresources:
      status: {}
