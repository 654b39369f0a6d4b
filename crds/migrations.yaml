apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: migrations.stator.dev
spec:
  group: stator.dev
  names:
    categories:
    - stator
    kind: Migration
    plural: migrations
    shortNames:
    - smig
    singular: migration
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.percent
      name: Percent
      type: integer
    - jsonPath: .status.lagSeconds
      name: Lag
      type: integer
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
          Moves tables from one database with the DynamoDB API to another while they
          serve.
        properties:
          spec:
            description: What is moved, from where to where.
            properties:
              cutover:
                description: Set it after the writers have stopped.
                properties:
                  attempt:
                    description: A cutover is tried once. Raise this number to try again.
                    format: int32
                    type: integer
                  back:
                    description: Takes the way back.
                    type: boolean
                  quietSeconds:
                    description: How long no client may write before the tables are compared; 30 if absent.
                    format: int32
                    minimum: 0.0
                    type: integer
                  repair:
                    description: Writes items that differ as the side that was serving has them.
                    type: boolean
                  reverse:
                    description: "Keeps a way back: afterwards changes go from the target to the source."
                    type: boolean
                required:
                - attempt
                type: object
              enableStream:
                description: Whether a source table without a stream gets one.
                type: boolean
              export:
                description: s3://BUCKET/PREFIX, to copy from an export and not by Scan.
                pattern: ^s3://.+
                type: string
              from:
                description: The source; the database of this namespace if absent.
                properties:
                  caCertificate:
                    description: The authorities of its certificate, in PEM.
                    type: string
                  endpoint:
                    description: Its URL.
                    pattern: ^https?://[^/]+/?$
                    type: string
                  region:
                    description: "Its region. Without an endpoint: a region of AWS."
                    minLength: 1
                    type: string
                  roleARN:
                    description: A role to assume.
                    type: string
                  secretName:
                    description: >-
                      A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and perhaps
                      AWS_SESSION_TOKEN.
                    type: string
                type: object
              parallel:
                description: Segments that are read at once; 8 if absent.
                format: int32
                maximum: 256.0
                minimum: 1.0
                type: integer
              pointInTimeRecovery:
                description: >-
                  Whether the target gets point-in-time recovery where the source has it; true if
                  absent.
                type: boolean
              readUnits:
                description: >-
                  Read units of the source that the copy and the comparison take each second;
                  1000 if absent.
                format: int32
                minimum: 1.0
                type: integer
              resources:
                description: The resources of the pod.
                properties:
                  claims:
                    description: |-
                      Claims lists the names of resources, defined in spec.resourceClaims, that are used by this container.

                      This field depends on the DynamicResourceAllocation feature gate.

                      This field is immutable. It can only be set for containers.
                    items:
                      description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                      properties:
                        name:
                          description: >-
                            Name must match the name of one entry in pod.spec.resourceClaims of the Pod
                            where this field is used. It makes that resource available inside a container.
                          type: string
                        request:
                          description: >-
                            Request is the name chosen for a request in the referenced claim. If empty,
                            everything from the claim is made available, otherwise only the result of this
                            request.
                          type: string
                      required:
                      - name
                      type: object
                    type: array
                  limits:
                    additionalProperties:
                      description: |-
                        Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.

                        The serialization format is:

                        ``` <quantity>        ::= <signedNumber><suffix>

                        	(Note that <suffix> may be empty, from the "" case in <decimalSI>.)

                        <digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= "+" | "-" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei

                        	(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)

                        <decimalSI>       ::= m | "" | k | M | G | T | P | E

                        	(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)

                        <decimalExponent> ::= "e" <signedNumber> | "E" <signedNumber> ```

                        No matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.

                        When a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.

                        Before serializing, Quantity will be put in "canonical form". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:

                        - No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.

                        The sign will be omitted unless the number is negative.

                        Examples:

                        - 1.5 will be serialized as "1500m" - 1.5Gi will be serialized as "1536Mi"

                        Note that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.

                        Non-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)

                        This format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation.
                      x-kubernetes-int-or-string: true
                    description: "Limits describes the maximum amount of compute resources allowed. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/"
                    type: object
                  requests:
                    additionalProperties:
                      description: |-
                        Quantity is a fixed-point representation of a number. It provides convenient marshaling/unmarshaling in JSON and YAML, in addition to String() and AsInt64() accessors.

                        The serialization format is:

                        ``` <quantity>        ::= <signedNumber><suffix>

                        	(Note that <suffix> may be empty, from the "" case in <decimalSI>.)

                        <digit>           ::= 0 | 1 | ... | 9 <digits>          ::= <digit> | <digit><digits> <number>          ::= <digits> | <digits>.<digits> | <digits>. | .<digits> <sign>            ::= "+" | "-" <signedNumber>    ::= <number> | <sign><number> <suffix>          ::= <binarySI> | <decimalExponent> | <decimalSI> <binarySI>        ::= Ki | Mi | Gi | Ti | Pi | Ei

                        	(International System of units; See: http://physics.nist.gov/cuu/Units/binary.html)

                        <decimalSI>       ::= m | "" | k | M | G | T | P | E

                        	(Note that 1024 = 1Ki but 1000 = 1k; I didn't choose the capitalization.)

                        <decimalExponent> ::= "e" <signedNumber> | "E" <signedNumber> ```

                        No matter which of the three exponent forms is used, no quantity may represent a number greater than 2^63-1 in magnitude, nor may it have more than 3 decimal places. Numbers larger or more precise will be capped or rounded up. (E.g.: 0.1m will rounded up to 1m.) This may be extended in the future if we require larger or smaller quantities.

                        When a Quantity is parsed from a string, it will remember the type of suffix it had, and will use the same type again when it is serialized.

                        Before serializing, Quantity will be put in "canonical form". This means that Exponent/suffix will be adjusted up or down (with a corresponding increase or decrease in Mantissa) such that:

                        - No precision is lost - No fractional digits will be emitted - The exponent (or suffix) is as large as possible.

                        The sign will be omitted unless the number is negative.

                        Examples:

                        - 1.5 will be serialized as "1500m" - 1.5Gi will be serialized as "1536Mi"

                        Note that the quantity will NEVER be internally represented by a floating point number. That is the whole point of this exercise.

                        Non-canonical values will still parse as long as they are well formed, but will be re-emitted in their canonical form. (So always use canonical form, or don't diff.)

                        This format is intended to make it difficult to use these numbers without writing some sort of special handling code in the hopes that that will cause implementors to also use a fixed point implementation.
                      x-kubernetes-int-or-string: true
                    description: "Requests describes the minimum amount of compute resources required. If Requests is omitted for a container, it defaults to Limits if that is explicitly specified, otherwise to an implementation-defined value. Requests cannot exceed Limits. More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/"
                    type: object
                type: object
              serviceAccountName:
                description: The ServiceAccount of the pod, for credentials by IRSA or EKS Pod Identity.
                type: string
              storage:
                description: >-
                  The volume with positions and changes that wait; 10Gi if absent. It stays when
                  the Migration is deleted.
                properties:
                  autoGrow:
                    description: How it grows before it is full. The StorageClass has to allow that.
                    properties:
                      maxSize:
                        description: Up to this size, such as 1Ti.
                        maxLength: 16
                        pattern: ^[0-9]{1,9}(\.[0-9]{1,3})?[MGT]i?$
                        type: string
                      stepPercent:
                        description: By this percentage of their size; 20 if absent.
                        format: int32
                        maximum: 400.0
                        minimum: 5.0
                        type: integer
                      thresholdPercent:
                        description: All disks grow when this percentage of one is used; 80 if absent.
                        format: int32
                        maximum: 95.0
                        minimum: 10.0
                        type: integer
                    required:
                    - maxSize
                    type: object
                  size:
                    description: >-
                      Its size, such as 100Gi. It can grow if the StorageClass allows that, but never
                      shrink.
                    x-kubernetes-int-or-string: true
                  storageClassName:
                    description: >-
                      Its StorageClass; the default one of the Kubernetes cluster if absent. Cannot
                      be changed.
                    maxLength: 253
                    minLength: 1
                    type: string
                  whenScaled:
                    description: >-
                      What happens to the disk of a node that has left the cluster. It holds no data
                      any more.
                    enum:
                    - Retain
                    - Delete
                    type: string
                required:
                - size
                type: object
              tables:
                description: The tables, each as NAME or SOURCE=TARGET. Cannot be changed.
                items:
                  maxLength: 511
                  pattern: ^[\w.-]{3,255}(=[\w.-]{3,255})?$
                  type: string
                maxItems: 500
                minItems: 1
                type: array
              to:
                description: The target; the database of this namespace if absent.
                properties:
                  caCertificate:
                    description: The authorities of its certificate, in PEM.
                    type: string
                  endpoint:
                    description: Its URL.
                    pattern: ^https?://[^/]+/?$
                    type: string
                  region:
                    description: "Its region. Without an endpoint: a region of AWS."
                    minLength: 1
                    type: string
                  roleARN:
                    description: A role to assume.
                    type: string
                  secretName:
                    description: >-
                      A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and perhaps
                      AWS_SESSION_TOKEN.
                    type: string
                type: object
            required:
            - tables
            type: object
          status:
            default:
              observedGeneration: -1
            description: How a migration is.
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
                description: All changes that are older have been applied.
                format: int64
                type: integer
              observedGeneration:
                description: The generation of the object that this status belongs to.
                format: int64
                type: integer
              percent:
                description: How much of the phase is done.
                format: int64
                type: integer
              phase:
                description: >-
                  Pending, Preparing, Copying, CatchingUp, Following, WaitingForQuiet, Verifying,
                  Switching, Reversed, CutOver, CutBack or Failed.
                type: string
              secondsLeft:
                description: How long the phase will take.
                format: int64
                type: integer
            type: object
        required:
        - spec
        title: Migration
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec.tables
          message: "a migration keeps its tables: write another for the others"
          rule: self.spec.tables == oldSelf.spec.tables
        - fieldPath: .spec.cutover
          message: "removing it does not undo a cutover: the way back is `back: true`"
          rule: "!has(oldSelf.spec.cutover) || has(self.spec.cutover) || !has(oldSelf.status) || !has(oldSelf.status.phase) || !(oldSelf.status.phase in ['CutOver', 'CutBack', 'Reversed'])"
    served: true
    storage: true
    subresources:
      status: {}
