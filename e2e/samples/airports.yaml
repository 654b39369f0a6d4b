# Airports by state, ordered by their code. docs/start/tour.md fills it. It begins with four
# partitions, each of which is a Raft group of its own.
apiVersion: stator.dev/v1alpha1
kind: Table
metadata:
  name: airports
spec:
  attributeDefinitions:
  - attributeName: state
    attributeType: S
  - attributeName: iata
    attributeType: S
  keySchema:
  - attributeName: state
    keyType: HASH
  - attributeName: iata
    keyType: RANGE
  billingMode: PAY_PER_REQUEST
  partitioning:
    minPartitions: 4
