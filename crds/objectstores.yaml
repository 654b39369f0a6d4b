apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    stator.dev/pruning-destroys: "Nothing: the bucket stays, and the nodes go on using a store that tables or backups need."
  name: objectstores.stator.dev
spec:
  group: stator.dev
  names:
    categories:
    - stator
    kind: ObjectStore
    plural: objectstores
    shortNames:
    - sos
    singular: objectstore
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.uri
      name: URI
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
    - jsonPath: .status.currentKey
      name: Key
      priority: 1
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: >-
          A bucket for the backups of the database of its namespace. The one named
          default also has the archive for point-in-time recovery.
        properties:
          spec:
            description: Where the store is, and how nodes get in.
            properties:
              caCertificate:
                description: Certificates of authorities to trust besides the public ones, in PEM.
                maxLength: 65536
                type: string
              credentialsSecretRef:
                description: |-
                  A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and perhaps AWS_SESSION_TOKEN; with AZURE_STORAGE_ACCOUNT_NAME and
                  AZURE_STORAGE_ACCOUNT_KEY or AZURE_STORAGE_SAS_KEY; or with GOOGLE_SERVICE_ACCOUNT_KEY. If absent, nodes use the identity of their pods.
                properties:
                  name:
                    description: Its name.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              endpoint:
                description: >-
                  The URL of the server, such as `http://seaweedfs.storage.svc:8333`; that of the
                  cloud if absent.
                maxLength: 512
                pattern: ^https?://[^/@?#\s]+(/[^@?#\s]*)?$
                type: string
              keyRingSecretRef:
                description: |-
                  A Secret with the keys that encrypt what nodes upload, named 1, 2, 3, of 64 hexadecimal digits each. The highest encrypts what is
                  new. If absent, nothing is encrypted.
                properties:
                  name:
                    description: Its name.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              kmsKeyId:
                description: >-
                  The id, alias or ARN of a key of KMS. Each upload to S3 asks for SSE-KMS with
                  it. If absent, the bucket's default applies.
                maxLength: 2048
                pattern: ^[!-~]+$
                type: string
              limits:
                description: How much each node uploads.
                properties:
                  bytesPerSecond:
                    description: Bytes a second, at most; `64Mi` if absent.
                    maxLength: 8
                    pattern: ^[1-9][0-9]{0,5}[MG]i?$
                    type: string
                  uploadEvery:
                    description: >-
                      How long it collects the changes of a table before it uploads them, from `1s`
                      to `30s`; `5s` if absent.
                    maxLength: 3
                    pattern: ^([1-9]|[12][0-9]|30)s$
                    type: string
                  uploadsPerSecond:
                    description: Objects a second, at most; 20 if absent.
                    format: int64
                    maximum: 10000.0
                    minimum: 1.0
                    type: integer
                type: object
              proofs:
                description: >-
                  If false, tables are not compared with their archives, which saves reading
                  those back. They are if absent.
                type: boolean
              recoverFrom:
                description: |-
                  What happens to a new table with point-in-time recovery if the store has a table of its name from another cluster. With the id of that
                  cluster the table is restored, with `None` it begins empty. If absent, it is not created.
                maxLength: 32
                pattern: ^(None|[0-9a-f]{32})$
                type: string
              region:
                description: The region of an S3 bucket.
                maxLength: 64
                pattern: ^[\w-]+$
                type: string
              uri:
                description: |-
                  The bucket and an optional prefix: `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX` or `az://CONTAINER/PREFIX`. While tables or backups use
                  the store, it and the endpoint can change only to a copy of its objects.
                maxLength: 512
                pattern: ^(s3|gs|az)://[\w.-]+(/[\w.-]+)*/?$
                type: string
              virtualHosted:
                description: >-
                  If true, requests to S3 go to `BUCKET.HOST`, as some servers demand. They go to
                  `HOST/BUCKET` if absent.
                type: boolean
            required:
            - uri
            type: object
          status:
            default:
              observedGeneration: -1
            description: How an object store is.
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
              currentKey:
                description: The highest number of the key ring that the nodes have.
                format: int64
                type: integer
              keysNeeded:
                description: >-
                  The keys that the archive of this cluster needs. Others may be removed from the
                  Secret.
                items:
                  format: int64
                  type: integer
                type: array
              observedGeneration:
                description: The generation of the object that this status belongs to.
                format: int64
                type: integer
            type: object
        required:
        - spec
        title: ObjectStore
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: the name of an ObjectStore has at most 63 characters
          rule: self.metadata.name.size() <= 63
    served: true
    storage: true
    subresources:
      status: {}
