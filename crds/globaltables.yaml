apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    stator.dev/pruning-destroys: "Nothing: the replicas stay."
  name: globaltables.stator.dev
spec:
  group: stator.dev
  names:
    categories:
    - stator
    kind: GlobalTable
    plural: globaltables
    shortNames:
    - sgt
    singular: globaltable
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.tableRef.name
      name: Table
      type: string
    - jsonPath: .status.healthyReplicas
      name: Healthy
      type: integer
    - jsonPath: .status.lagSeconds
      name: Lag
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.listedRegions
      name: Regions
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
          The regions that have a replica of a table. The same object is valid in each of
          them. If it is deleted, the replicas stay.
        properties:
          spec:
            description: The table, and its regions.
            properties:
              consistencyMode:
                description: What a read in one region sees of the writes in another.
                enum:
                - EVENTUAL
                - STRONG
                type: string
              replicaDeletionPolicy:
                description: What happens to the table in a region that is removed.
                enum:
                - Detach
                - Delete
                type: string
              replicas:
                description: >-
                  The regions, this one included. Each other one needs a RemoteCluster. An empty
                  table waits until the first region adds it.
                items:
                  description: A region that is to have a replica.
                  properties:
                    regionName:
                      description: Its name.
                      maxLength: 32
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                  required:
                  - regionName
                  type: object
                maxItems: 32
                minItems: 1
                type: array
              tableRef:
                description: The Table in this namespace. Cannot be changed.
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
            - replicas
            - tableRef
            type: object
          status:
            default:
              observedGeneration: -1
            description: How a global table is, as this region sees it.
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
              healthyReplicas:
                description: How many replicas are ACTIVE and have no problem.
                format: int64
                type: integer
              lagSeconds:
                description: The longest lag of a replica.
                format: int64
                type: integer
              listedRegions:
                description: >-
                  The regions that this object has listed and not yet removed. It never removes
                  others.
                items:
                  type: string
                type: array
              observedGeneration:
                description: The generation of the object that this status belongs to.
                format: int64
                type: integer
              replicas:
                description: >-
                  The replica in this region, then the others, also those that the object does
                  not list.
                items:
                  description: How a replica is.
                  properties:
                    lagSeconds:
                      description: "For how long the oldest write of this region has waited for it: 0 below 5 seconds, and renewed when it has doubled or halved."
                      format: int64
                      type: integer
                    pendingBytes:
                      description: "Bytes of the changes that wait for it: 0 while the lag is, and renewed likewise."
                      format: int64
                      type: integer
                    problem:
                      description: What is wrong with it.
                      type: string
                    regionName:
                      description: The name of its region.
                      type: string
                    replicaStatus:
                      description: CREATING, CREATION_FAILED, ACTIVE or DELETING.
                      type: string
                  required:
                  - regionName
                  - replicaStatus
                  type: object
                type: array
            type: object
        required:
        - spec
        title: GlobalTable
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec.consistencyMode
          message: "STRONG is not supported, because a write never waits for another region: use EVENTUAL, and send strong reads to the region that has written"
          rule: "!has(self.spec.consistencyMode) || self.spec.consistencyMode != 'STRONG'"
        - fieldPath: .spec.tableRef
          message: "tableRef cannot be changed: make another GlobalTable"
          rule: self.spec.tableRef == oldSelf.spec.tableRef
        - fieldPath: .spec.replicas
          message: each region is listed once
          rule: >-
            self.spec.replicas.all(r, self.spec.replicas.exists_one(o, o.regionName ==
            r.regionName))
    served: true
    storage: true
    subresources:
      status: {}
