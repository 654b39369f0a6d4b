apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    stator.dev/pruning-destroys: >-
      Nothing but the trust in that cluster. It waits while a table has a replica
      there.
  name: remoteclusters.stator.dev
spec:
  group: stator.dev
  names:
    categories:
    - stator
    kind: RemoteCluster
    plural: remoteclusters
    shortNames:
    - srcl
    singular: remotecluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.address
      name: Address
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
    - jsonPath: .spec.clusterId
      name: Cluster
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
          The database of another region, which may have replicas of the tables of this
          namespace. It is named after its region.
        properties:
          spec:
            description: What status.remoteCluster of its NodePool says, and what it may do here.
            properties:
              acceptClients:
                description: >-
                  If true, its clients may do everything here, by requests that they sign for
                  this region. Terraform needs that.
                type: boolean
              address:
                description: HOST:PORT of its Service for regions.
                maxLength: 260
                pattern: ^[-._:A-Za-z0-9\[\]]+:[0-9]{1,5}$
                type: string
              caCertificate:
                description: The certificates of its authorities, in PEM.
                maxLength: 65536
                type: string
              clusterId:
                description: Its id.
                maxLength: 32
                pattern: ^[0-9a-f]{32}$
                type: string
              regionName:
                description: The name of its region.
                maxLength: 32
                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                type: string
            required:
            - address
            - caCertificate
            - clusterId
            - regionName
            type: object
          status:
            default:
              observedGeneration: -1
            description: How a remote cluster is.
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
              observedGeneration:
                description: The generation of the object that this status belongs to.
                format: int64
                type: integer
            type: object
        required:
        - spec
        title: RemoteCluster
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec.regionName
          message: a RemoteCluster has the name of its region
          rule: self.metadata.name == self.spec.regionName
        - fieldPath: .spec.caCertificate
          message: caCertificate has certificates in PEM, and no key
          rule: >-
            self.spec.caCertificate.contains('-----BEGIN CERTIFICATE-----') &&
            !self.spec.caCertificate.contains('PRIVATE KEY')
    served: true
    storage: true
    subresources:
      status: {}
