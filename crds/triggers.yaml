apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    stator.dev/pruning-destroys: >-
      The position in the stream, after 24 hours in which the next object goes on
      there.
  name: triggers.stator.dev
spec:
  group: stator.dev
  names:
    categories:
    - stator
    kind: Trigger
    plural: triggers
    shortNames:
    - strg
    singular: trigger
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.tableName
      name: Table
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.state
      name: State
      type: string
    - jsonPath: .status.lagSeconds
      name: Lag
      type: integer
    - jsonPath: .status.discardedRecords
      name: Discarded
      type: integer
    - jsonPath: .status.divertedRecords
      name: Diverted
      priority: 1
      type: integer
    - jsonPath: .status.lastError
      name: Last error
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: >-
          Sends the changes of a table to an HTTP service, a function of Lambda, Kafka,
          Kinesis, SQS, SNS, EventBridge or an object store.
        properties:
          spec:
            description: >-
              Which changes go where. The settings have the names and the defaults of
              Lambda's event source mappings.
            properties:
              batchBytes:
                description: >-
                  Bytes of the records in a call or a file, at most; 5 MiB if absent. Only an
                  object store takes more. A larger record goes alone.
                format: int64
                maximum: 16777216.0
                minimum: 1024.0
                type: integer
              batchSize:
                description: Records in a call, at most; 100 if absent, and any number for an object store.
                format: int64
                maximum: 10000.0
                minimum: 1.0
                type: integer
              bisectBatchOnFunctionError:
                description: If true, a batch that fails is halved, until the records that fail are alone.
                type: boolean
              destinationConfig:
                description: Where batches go that are given up. If absent, they are discarded and counted.
                properties:
                  onFailure:
                    description: It gets Lambda's record of the failure, with the whole batch as `payload`.
                    properties:
                      objectStore:
                        description: >-
                          The name of an object store. From there, `stator-node admin trigger resend`
                          sends them again.
                        maxLength: 253
                        type: string
                      target:
                        description: Another target, but no `eventBridge` or `objectStore`.
                        properties:
                          caCertificate:
                            description: Certificates of authorities to trust besides the public ones, in PEM.
                            maxLength: 65536
                            type: string
                          eventBridge:
                            description: A bus of EventBridge.
                            properties:
                              endpoint:
                                description: >-
                                  The URL of the server; that of AWS if absent. Without a Secret, calls to it are
                                  not signed.
                                maxLength: 512
                                type: string
                              eventBusARN:
                                description: Its ARN.
                                maxLength: 1024
                                type: string
                            required:
                            - eventBusARN
                            type: object
                          http:
                            description: Any HTTP service.
                            properties:
                              format:
                                description: What the body of a call is.
                                enum:
                                - Lambda
                                - CloudEvents
                                - CloudEventsBatch
                                type: string
                              url:
                                description: Its URL.
                                maxLength: 2048
                                type: string
                            required:
                            - url
                            type: object
                          kafka:
                            description: A topic of Kafka.
                            properties:
                              brokers:
                                description: HOST:PORT of some brokers.
                                items:
                                  type: string
                                maxItems: 20
                                minItems: 1
                                type: array
                              compression:
                                description: A codec of Kafka.
                                enum:
                                - gzip
                                - snappy
                                - lz4
                                - zstd
                                type: string
                              sasl:
                                description: A mechanism of SASL.
                                enum:
                                - PLAIN
                                - SCRAM-SHA-256
                                - SCRAM-SHA-512
                                type: string
                              tls:
                                description: Whether to use TLS; false if absent.
                                type: boolean
                              tombstones:
                                description: >-
                                  If true, a REMOVE is a message without a value, so that a compacted topic
                                  forgets the item.
                                type: boolean
                              topic:
                                description: The topic, which has to exist.
                                maxLength: 249
                                type: string
                            required:
                            - brokers
                            - topic
                            type: object
                          kinesis:
                            description: A stream of Kinesis.
                            properties:
                              endpoint:
                                description: >-
                                  The URL of the server; that of AWS if absent. Without a Secret, calls to it are
                                  not signed.
                                maxLength: 512
                                type: string
                              streamARN:
                                description: Its ARN.
                                maxLength: 1024
                                type: string
                            required:
                            - streamARN
                            type: object
                          lambda:
                            description: A function at AWS, or the emulator in a container image of Lambda.
                            properties:
                              endpoint:
                                description: >-
                                  The URL of the server; that of AWS if absent. Without a Secret, calls to it are
                                  not signed.
                                maxLength: 512
                                type: string
                              functionName:
                                description: Its ARN. With an endpoint its name will do, which is `function` in the emulator.
                                maxLength: 256
                                type: string
                            required:
                            - functionName
                            type: object
                          maxConcurrency:
                            description: >-
                              Calls at once to this address from the whole cluster, at most. Lambda's
                              emulator needs 1.
                            format: int64
                            maximum: 1000.0
                            minimum: 1.0
                            type: integer
                          objectStore:
                            description: Files in an object store.
                            properties:
                              folder:
                                description: FOLDER; the name of the trigger if absent.
                                maxLength: 256
                                type: string
                              name:
                                description: The name of the object store.
                                maxLength: 253
                                type: string
                            required:
                            - name
                            type: object
                          secretName:
                            description: |-
                              A Secret of the same namespace. For `http`: `WEBHOOK_SECRET`, `AUTHORIZATION` or both. For services of AWS: `AWS_ACCESS_KEY_ID`,
                              `AWS_SECRET_ACCESS_KEY` and perhaps `AWS_SESSION_TOKEN`. For `kafka`: `username` and `password`, `tls.crt` and `tls.key`, or all four.
                            maxLength: 253
                            type: string
                          sns:
                            description: A topic of SNS, standard or FIFO.
                            properties:
                              endpoint:
                                description: >-
                                  The URL of the server; that of AWS if absent. Without a Secret, calls to it are
                                  not signed.
                                maxLength: 512
                                type: string
                              topicARN:
                                description: Its ARN. If it ends in `.fifo`, each item is a message group.
                                maxLength: 1024
                                type: string
                            required:
                            - topicARN
                            type: object
                          sqs:
                            description: A queue of SQS, standard or FIFO.
                            properties:
                              endpoint:
                                description: >-
                                  The URL of the server; that of AWS if absent. Without a Secret, calls to it are
                                  not signed.
                                maxLength: 512
                                type: string
                              queueARN:
                                description: Its ARN. If it ends in `.fifo`, each item is a message group.
                                maxLength: 1024
                                type: string
                            required:
                            - queueARN
                            type: object
                          timeoutSeconds:
                            description: >-
                              How long a call may take; 30 if absent. It has to be longer than the function
                              may run.
                            format: int64
                            maximum: 900.0
                            minimum: 1.0
                            type: integer
                        type: object
                    type: object
                required:
                - onFailure
                type: object
              enabled:
                description: >-
                  If false, the trigger is paused and keeps its position. Records wait for 24
                  hours.
                type: boolean
              filterCriteria:
                description: Which records are sent; all if absent.
                properties:
                  filters:
                    description: Those that match any of these.
                    items:
                      description: A filter.
                      properties:
                        pattern:
                          description: "A pattern of EventBridge, such as `{\"eventName\": [\"INSERT\"]}`."
                          maxLength: 4096
                          type: string
                      required:
                      - pattern
                      type: object
                    maxItems: 5
                    type: array
                required:
                - filters
                type: object
              functionResponseTypes:
                description: With `ReportBatchItemFailures`, an answer may name the records that have failed.
                items:
                  description: What an answer may say.
                  enum:
                  - ReportBatchItemFailures
                  type: string
                maxItems: 1
                type: array
              initialLoad:
                description: >-
                  If true, the items that exist are sent first, each as an INSERT. Set it to
                  false and to true again for another load.
                type: boolean
              maximumBatchingWindowInSeconds:
                description: >-
                  How long records wait for a batch to fill; 0 if absent, and 300 for an object
                  store. They wait for half their maximum age at most.
                format: int64
                maximum: 300.0
                minimum: 0.0
                type: integer
              maximumRecordAgeInSeconds:
                description: "From 60 on: older records are given up. With -1, or if absent: after 24 hours, which is also the most."
                format: int64
                maximum: 604800.0
                minimum: -1.0
                type: integer
              maximumRetryAttempts:
                description: "How often a batch is sent again after the target has failed on it. With -1, or if absent: until it is too old."
                format: int64
                maximum: 10000.0
                minimum: -1.0
                type: integer
              parallelizationFactor:
                description: >-
                  Calls at once for each partition; 1 if absent. The changes of an item stay in
                  order.
                format: int64
                maximum: 10.0
                minimum: 1.0
                type: integer
              replayFrom:
                description: >-
                  A time such as `2027-01-01T09:30:00Z`. Whenever it gets a new value, the
                  trigger begins again with the records from then on.
                maxLength: 40
                type: string
              replaySkipsWaiting:
                description: >-
                  If true, a replay drops the records from before its time that still wait.
                  Otherwise such a replay is refused.
                type: boolean
              startingPosition:
                description: "Where a new trigger begins. A later change has no effect: see `replayFrom`."
                enum:
                - TRIM_HORIZON
                - LATEST
                type: string
              tableName:
                description: >-
                  The name of the table, as clients know it. The trigger waits for the table and
                  its stream, whose view says which images the records have.
                maxLength: 255
                minLength: 3
                type: string
              target:
                description: What gets the records.
                properties:
                  caCertificate:
                    description: Certificates of authorities to trust besides the public ones, in PEM.
                    maxLength: 65536
                    type: string
                  eventBridge:
                    description: A bus of EventBridge.
                    properties:
                      endpoint:
                        description: >-
                          The URL of the server; that of AWS if absent. Without a Secret, calls to it are
                          not signed.
                        maxLength: 512
                        type: string
                      eventBusARN:
                        description: Its ARN.
                        maxLength: 1024
                        type: string
                    required:
                    - eventBusARN
                    type: object
                  http:
                    description: Any HTTP service.
                    properties:
                      format:
                        description: What the body of a call is.
                        enum:
                        - Lambda
                        - CloudEvents
                        - CloudEventsBatch
                        type: string
                      url:
                        description: Its URL.
                        maxLength: 2048
                        type: string
                    required:
                    - url
                    type: object
                  kafka:
                    description: A topic of Kafka.
                    properties:
                      brokers:
                        description: HOST:PORT of some brokers.
                        items:
                          type: string
                        maxItems: 20
                        minItems: 1
                        type: array
                      compression:
                        description: A codec of Kafka.
                        enum:
                        - gzip
                        - snappy
                        - lz4
                        - zstd
                        type: string
                      sasl:
                        description: A mechanism of SASL.
                        enum:
                        - PLAIN
                        - SCRAM-SHA-256
                        - SCRAM-SHA-512
                        type: string
                      tls:
                        description: Whether to use TLS; false if absent.
                        type: boolean
                      tombstones:
                        description: >-
                          If true, a REMOVE is a message without a value, so that a compacted topic
                          forgets the item.
                        type: boolean
                      topic:
                        description: The topic, which has to exist.
                        maxLength: 249
                        type: string
                    required:
                    - brokers
                    - topic
                    type: object
                  kinesis:
                    description: A stream of Kinesis.
                    properties:
                      endpoint:
                        description: >-
                          The URL of the server; that of AWS if absent. Without a Secret, calls to it are
                          not signed.
                        maxLength: 512
                        type: string
                      streamARN:
                        description: Its ARN.
                        maxLength: 1024
                        type: string
                    required:
                    - streamARN
                    type: object
                  lambda:
                    description: A function at AWS, or the emulator in a container image of Lambda.
                    properties:
                      endpoint:
                        description: >-
                          The URL of the server; that of AWS if absent. Without a Secret, calls to it are
                          not signed.
                        maxLength: 512
                        type: string
                      functionName:
                        description: Its ARN. With an endpoint its name will do, which is `function` in the emulator.
                        maxLength: 256
                        type: string
                    required:
                    - functionName
                    type: object
                  maxConcurrency:
                    description: >-
                      Calls at once to this address from the whole cluster, at most. Lambda's
                      emulator needs 1.
                    format: int64
                    maximum: 1000.0
                    minimum: 1.0
                    type: integer
                  objectStore:
                    description: Files in an object store.
                    properties:
                      folder:
                        description: FOLDER; the name of the trigger if absent.
                        maxLength: 256
                        type: string
                      name:
                        description: The name of the object store.
                        maxLength: 253
                        type: string
                    required:
                    - name
                    type: object
                  secretName:
                    description: |-
                      A Secret of the same namespace. For `http`: `WEBHOOK_SECRET`, `AUTHORIZATION` or both. For services of AWS: `AWS_ACCESS_KEY_ID`,
                      `AWS_SECRET_ACCESS_KEY` and perhaps `AWS_SESSION_TOKEN`. For `kafka`: `username` and `password`, `tls.crt` and `tls.key`, or all four.
                    maxLength: 253
                    type: string
                  sns:
                    description: A topic of SNS, standard or FIFO.
                    properties:
                      endpoint:
                        description: >-
                          The URL of the server; that of AWS if absent. Without a Secret, calls to it are
                          not signed.
                        maxLength: 512
                        type: string
                      topicARN:
                        description: Its ARN. If it ends in `.fifo`, each item is a message group.
                        maxLength: 1024
                        type: string
                    required:
                    - topicARN
                    type: object
                  sqs:
                    description: A queue of SQS, standard or FIFO.
                    properties:
                      endpoint:
                        description: >-
                          The URL of the server; that of AWS if absent. Without a Secret, calls to it are
                          not signed.
                        maxLength: 512
                        type: string
                      queueARN:
                        description: Its ARN. If it ends in `.fifo`, each item is a message group.
                        maxLength: 1024
                        type: string
                    required:
                    - queueARN
                    type: object
                  timeoutSeconds:
                    description: >-
                      How long a call may take; 30 if absent. It has to be longer than the function
                      may run.
                    format: int64
                    maximum: 900.0
                    minimum: 1.0
                    type: integer
                type: object
              tumblingWindowInSeconds:
                description: "Not supported: any value but 0 is refused."
                format: int64
                type: integer
            required:
            - startingPosition
            - tableName
            - target
            type: object
          status:
            default:
              observedGeneration: -1
            description: How a trigger is.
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
              discardedRecords:
                description: >-
                  Records that it has given up, and that no destination for failures has, if
                  there are any.
                format: int64
                type: integer
              divertedRecords:
                description: Those that it has handed to its destination for failures.
                format: int64
                type: integer
              lagSeconds:
                description: The age of the oldest record that waits.
                format: int64
                type: integer
              lastError:
                description: Why it fails.
                type: string
              lastFailure:
                description: What went wrong last, also if it works again.
                properties:
                  message:
                    description: What.
                    type: string
                  partition:
                    description: In which partition.
                    type: string
                  sequenceNumber:
                    description: The first record that it was about.
                    type: string
                  time:
                    description: When.
                    format: date-time
                    type: string
                required:
                - message
                - partition
                - time
                type: object
              loadedItems:
                description: Items that its initial load has passed, while that runs.
                format: int64
                type: integer
              lostRecords:
                description: Records that were deleted before it had read them, if there are any.
                format: int64
                type: integer
              observedGeneration:
                description: The generation of the object that this status belongs to.
                format: int64
                type: integer
              state:
                description: What a trigger does.
                enum:
                - Enabling
                - Enabled
                - Disabled
                - Failing
                type: string
            type: object
        required:
        - spec
        title: Trigger
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec.tableName
          message: "a trigger stays with its table: give the new one another name"
          rule: self.spec.tableName == oldSelf.spec.tableName
        - fieldPath: .spec.target
          message: >-
            a target has one of http, lambda, kafka, kinesis, sqs, sns, eventBridge and
            objectStore
          rule: "[has(self.spec.target.http), has(self.spec.target.lambda), has(self.spec.target.kafka), has(self.spec.target.kinesis), has(self.spec.target.sqs), has(self.spec.target.sns), has(self.spec.target.eventBridge), has(self.spec.target.objectStore)].exists_one(it, it)"
        - fieldPath: .spec.tumblingWindowInSeconds
          message: "tumbling windows are not supported: keep the state in a table"
          rule: "!has(self.spec.tumblingWindowInSeconds) || self.spec.tumblingWindowInSeconds == 0"
    served: true
    storage: true
    subresources:
      status: {}
