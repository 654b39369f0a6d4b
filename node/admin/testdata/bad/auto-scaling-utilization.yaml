apiVersion: stator.dev/v1alpha1
kind: Table
metadata: {name: orders}
spec:
  attributeDefinitions:
  - {attributeName: pk, attributeType: S}
  keySchema:
  - {attributeName: pk, keyType: HASH}
  provisionedThroughput: {readCapacityUnits: 5, writeCapacityUnits: 6}
  autoScaling: {read: {minCapacity: 1, maxCapacity: 5, targetUtilization: 91}}
