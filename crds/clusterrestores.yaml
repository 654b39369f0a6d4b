apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    stator.dev/pruning-destroys: "Nothing: restored tables stay."
  name: clusterrestores.stator.dev
spec:
  group: stator.dev
  names:
    categories:
    - stator
    kind: ClusterRestore
    plural: clusterrestores
    shortNames:
    - scr
    singular: clusterrestore
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.progress
      name: Tables
      type: string
    - jsonPath: .status.restoreDateTime
      name: Instant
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
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: >-
          Restores the tables of another cluster into the database of its namespace,
          once, at one instant and with whole transactions.
        properties:
          spec:
            description: Which tables come back, and with which state.
            properties:
              acceptLoss:
                description: >-
                  Accepts a common instant that gives up more than a minute or that a table
                  lacks, and that some tables do not come back.
                type: boolean
              cluster:
                description: >-
                  The id of the cluster that had the tables. If absent, the conditions list the
                  ids in the store.
                maxLength: 32
                pattern: ^[0-9a-f]{32}$
                type: string
              dryRun:
                description: >-
                  If true, the status shows the plan and the backups of the cluster, and nothing
                  is restored.
                type: boolean
              latest:
                description: >-
                  If true, each table gets all that the archive has of it. The last transactions
                  may be incomplete.
                type: boolean
              objectStoreRef:
                description: The ObjectStore with its archive; `default` if absent.
                properties:
                  name:
                    description: Its name.
                    maxLength: 253
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              releaseExpiry:
                description: No item of a restored table expires until this is true.
                type: boolean
              restoreDateTime:
                description: >-
                  Restores the tables that there were at this second, as they were then. The last
                  common instant if absent.
                format: date-time
                maxLength: 40
                type: string
              tables:
                description: The names of the tables, which may be deleted ones; all others if absent.
                items:
                  maxLength: 255
                  minLength: 3
                  type: string
                maxItems: 2500
                minItems: 1
                type: array
            type: object
          status:
            default:
              observedGeneration: -1
            description: The plan, and how far it is.
            properties:
              backups:
                description: "In a dry run: the newest 1,000 backups of the chosen tables."
                items:
                  description: A backup in an object store.
                  properties:
                    backupCreationDateTime:
                      description: When it was taken.
                      format: date-time
                      type: string
                    backupId:
                      description: Its id, for `restoreFrom.objectStore` of a Table.
                      type: string
                    backupName:
                      description: Its name.
                      type: string
                    backupStatus:
                      description: AVAILABLE if it can be restored.
                      type: string
                    itemCount:
                      description: About how many items it has.
                      format: int64
                      type: integer
                    tableName:
                      description: The name of its table.
                      type: string
                  required:
                  - backupCreationDateTime
                  - backupId
                  - backupName
                  - backupStatus
                  - itemCount
                  - tableName
                  type: object
                type: array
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
              lostTables:
                description: Those that do not.
                items:
                  description: A table that does not come back.
                  properties:
                    problem:
                      description: Why.
                      type: string
                    tableName:
                      description: Its name.
                      type: string
                  required:
                  - problem
                  - tableName
                  type: object
                type: array
              notes:
                description: What limits the instant, and what else does not come back.
                items:
                  type: string
                type: array
              observedGeneration:
                description: The generation of the object that this status belongs to.
                format: int64
                type: integer
              progress:
                description: How many tables are back, such as `12/30`.
                type: string
              restoreDateTime:
                description: The second of the common instant.
                format: date-time
                type: string
              tables:
                description: The tables that come back.
                items:
                  description: A table that comes back.
                  properties:
                    backupId:
                      description: The backup, if it is restored from one.
                      type: string
                    instant:
                      description: The exact timestamp, if it is restored to an instant.
                      type: string
                    itemCount:
                      description: How many items it has got.
                      format: int64
                      type: integer
                    phase:
                      description: How far it is.
                      enum:
                      - Pending
                      - Filling
                      - Finishing
                      - Restored
                      - Released
                      type: string
                    problem:
                      description: What is in its way.
                      type: string
                    restoreDateTime:
                      description: The second up to which it has all changes.
                      format: date-time
                      type: string
                    tableId:
                      description: Its id in the lost cluster.
                      type: string
                    tableName:
                      description: Its name.
                      type: string
                  required:
                  - phase
                  - restoreDateTime
                  - tableId
                  - tableName
                  type: object
                type: array
              targetCluster:
                description: >-
                  The id of the cluster that gets the tables. Once it is set, the restore has
                  begun, and its plan is fixed.
                type: string
            type: object
        required:
        - spec
        title: ClusterRestore
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec
          message: "the restore has begun, and only acceptLoss and releaseExpiry can be changed: make another ClusterRestore"
          rule: "!has(oldSelf.status) || !has(oldSelf.status.targetCluster) || (has(self.spec.cluster) && self.spec.cluster == oldSelf.spec.cluster && has(self.spec.objectStoreRef) == has(oldSelf.spec.objectStoreRef) && (!has(self.spec.objectStoreRef) || self.spec.objectStoreRef == oldSelf.spec.objectStoreRef) && has(self.spec.tables) == has(oldSelf.spec.tables) && (!has(self.spec.tables) || self.spec.tables == oldSelf.spec.tables) && has(self.spec.restoreDateTime) == has(oldSelf.spec.restoreDateTime) && (!has(self.spec.restoreDateTime) || self.spec.restoreDateTime == oldSelf.spec.restoreDateTime) && (has(self.spec.latest) && self.spec.latest) == (has(oldSelf.spec.latest) && oldSelf.spec.latest) && !self.spec.?dryRun.orValue(false))"
        - fieldPath: .spec.releaseExpiry
          message: "releaseExpiry cannot be taken back: disable the time to live of each table"
          rule: "!has(oldSelf.status) || !has(oldSelf.status.targetCluster) || self.spec.?releaseExpiry.orValue(false) || !oldSelf.spec.?releaseExpiry.orValue(false)"
    served: true
    storage: true
    subresources:
      status: {}
