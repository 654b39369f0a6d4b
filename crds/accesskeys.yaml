apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    stator.dev/pruning-destroys: The access key, at once. The next object gets another.
  name: accesskeys.stator.dev
spec:
  group: stator.dev
  names:
    categories:
    - stator
    kind: AccessKey
    plural: accesskeys
    shortNames:
    - sak
    singular: accesskey
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.accessKeyId
      name: Key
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
    - jsonPath: .status.principalArn
      name: Principal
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
          The credentials and the permissions of one application. Policies know it by the
          name of this object.
        properties:
          spec:
            description: What the application may do, and how it gets its credentials.
            properties:
              assumableBy:
                description: >-
                  Applications with these other AccessKeys get temporary credentials by
                  AssumeRole, and no Secret is written.
                properties:
                  accessKeys:
                    description: The names of their AccessKeys, in this namespace.
                    items:
                      maxLength: 253
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      type: string
                    maxItems: 64
                    type: array
                  sessionTags:
                    description: The keys of the tags that they may give a session; none if absent.
                    items:
                      maxLength: 128
                      minLength: 1
                      type: string
                    maxItems: 50
                    type: array
                required:
                - accessKeys
                type: object
              configMapName:
                description: "With serviceAccounts: the ConfigMap that is written, for `envFrom`; the name of this object if absent."
                maxLength: 253
                minLength: 1
                pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                type: string
              expiresAt:
                description: From when on none of its keys and sessions is accepted.
                format: date-time
                type: string
              policy:
                description: What it may do. A change counts at once, for all its keys and sessions.
                properties:
                  actions:
                    description: What it may do with them, such as dynamodb:GetItem or dynamodb:*.
                    items:
                      maxLength: 64
                      pattern: ^dynamodb:[*a-zA-Z]+$
                      type: string
                    maxItems: 64
                    minItems: 1
                    type: array
                  document:
                    description: An identity policy of AWS IAM, as a text in JSON.
                    maxLength: 20480
                    minLength: 1
                    type: string
                  tables:
                    description: >-
                      The tables, with their indexes, streams and backups. `*` stands for any
                      characters.
                    items:
                      maxLength: 255
                      pattern: ^[-_.*a-zA-Z0-9]+$
                      type: string
                    maxItems: 32
                    minItems: 1
                    type: array
                type: object
              rotation:
                description: When the Secret gets a new key; only when it is deleted if absent.
                properties:
                  overlap:
                    description: >-
                      For how long it is accepted after that; 24h if absent. Pods have to be
                      restarted in this time.
                    maxLength: 5
                    pattern: ^[1-9][0-9]{0,3}[smhd]$
                    type: string
                  period:
                    description: For how long a key stays in the Secret, such as 90d; for ever if absent.
                    maxLength: 5
                    pattern: ^[1-9][0-9]{0,3}[smhd]$
                    type: string
                type: object
              secretName:
                description: The Secret that is written, for `envFrom`; the name of this object if absent.
                maxLength: 253
                minLength: 1
                pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                type: string
              serviceAccounts:
                description: >-
                  Pods of these get temporary credentials, and no Secret is written. It cannot be
                  added or removed.
                items:
                  description: A ServiceAccount.
                  properties:
                    name:
                      description: Its name.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      type: string
                    namespace:
                      description: Its namespace; that of this object if absent.
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 64
                minItems: 1
                type: array
              tags:
                additionalProperties:
                  type: string
                description: What policies know as aws:PrincipalTag/KEY.
                maxProperties: 50
                type: object
            required:
            - policy
            type: object
          status:
            default:
              observedGeneration: -1
            description: How an access key is.
            properties:
              accessKeyId:
                description: The id of the key in the Secret.
                type: string
              audience:
                description: "With serviceAccounts: the audience that their projected tokens need."
                type: string
              conditions:
                description: |-
                  How the object is: Ready, Reconciling and Stalled. PolicyWarning is there while its policy has warnings, and
                  Revoked says whether the annotation stator.dev/revoke-access-key has named a key.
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
              nextRotation:
                description: When the Secret gets a new key.
                format: date-time
                type: string
              observedGeneration:
                description: The generation of the object that this status belongs to.
                format: int64
                type: integer
              principalArn:
                description: What resource policies and the audit log call it.
                type: string
            type: object
        required:
        - spec
        title: AccessKey
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec.policy
          message: a policy has either a document, or tables and actions
          rule: >-
            has(self.spec.policy.document) != has(self.spec.policy.tables) &&
            has(self.spec.policy.tables) == has(self.spec.policy.actions)
        - fieldPath: .spec.serviceAccounts
          message: serviceAccounts go with configMapName, and a Secret with secretName and rotation
          rule: "has(self.spec.serviceAccounts) ? !has(self.spec.secretName) && !has(self.spec.rotation) : !has(self.spec.configMapName)"
        - fieldPath: .spec.serviceAccounts
          message: "serviceAccounts cannot be added or removed: make another AccessKey"
          rule: has(self.spec.serviceAccounts) == has(oldSelf.spec.serviceAccounts)
        - fieldPath: .spec.assumableBy
          message: with assumableBy there is no Secret, so no secretName and no rotation
          rule: "!has(self.spec.assumableBy) || !has(self.spec.secretName) && !has(self.spec.rotation)"
        - fieldPath: .spec.assumableBy
          message: "a key cannot become a role, or a role a key: make another AccessKey"
          rule: >-
            has(self.spec.serviceAccounts) || has(self.spec.assumableBy) ==
            has(oldSelf.spec.assumableBy)
    served: true
    storage: true
    subresources:
      status: {}
