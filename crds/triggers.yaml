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
          Sends the changes of a table to an HTTP service, a function of Lambda, Kafka or
          Kinesis.
        properties:
          spec:
            description: >-
              Which changes go where. The settings have the names and the defaults of
              Lambda's event source mappings.
            properties:
              batchSize:
                description: Records in a call, at most; 100 if absent. A call has 6 MB at most.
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
                        description: Another target.
                        properties:
                          caCertificate:
                            description: Certificates of authorities to trust besides the public ones, in PEM.
                            maxLength: 65536
                            type: string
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
                          secretName:
                            description: |-
                              A Secret of the same namespace. For `http`: `WEBHOOK_SECRET`, `AUTHORIZATION` or both. For `lambda` and `kinesis`:
                              `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and perhaps `AWS_SESSION_TOKEN`. For `kafka`: `username` and `password`.
                            maxLength: 253
                            type: string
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
              maximumBatchingWindowInSeconds:
                description: How long records wait for a batch to fill; 0 if absent.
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
              startingPosition:
                description: "Where a new trigger begins. A later change has no effect: see `replayFrom`."
                enum:
                - TRIM_HORIZON
                - LATEST
                type: string
              tableName:
                description: >-
                  The name of the table, as clients know it. The table needs a stream, whose view
                  says which images the records have.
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
                  secretName:
                    description: |-
                      A Secret of the same namespace. For `http`: `WEBHOOK_SECRET`, `AUTHORIZATION` or both. For `lambda` and `kinesis`:
                      `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and perhaps `AWS_SESSION_TOKEN`. For `kafka`: `username` and `password`.
                    maxLength: 253
                    type: string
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
              lagSeconds:
                description: The age of the oldest record that waits.
                format: int64
                type: integer
              lastError:
                description: Why it fails.
                type: string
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
          message: a target has one of http, lambda, kafka and kinesis
          rule: "[has(self.spec.target.http), has(self.spec.target.lambda), has(self.spec.target.kafka), has(self.spec.target.kinesis)].exists_one(it, it)"
        - fieldPath: .spec.tumblingWindowInSeconds
          message: "tumbling windows are not supported: keep the state in a table"
          rule: "!has(self.spec.tumblingWindowInSeconds) || self.spec.tumblingWindowInSeconds == 0"
    served: true
    storage: true
    subresources:
      status: {}
