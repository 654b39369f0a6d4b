apiVersion: stator.dev/v1alpha1
kind: Table
metadata: {name: orders}
spec:
  attributeDefinitions:
  - {attributeName: pk, attributeType: S}
  keySchema:
  - {attributeName: pk, keyType: HASH}
  provisionedThroughput: {readCapacityUnits: 5, writeCapacityUnits: 6}
  autoScaling:
    read: {minCapacity: 5, maxCapacity: 5}
    write: {minCapacity: 1, maxCapacity: 1000000000, targetUtilization: 90, scaleInCooldown: 15m, scaleOutCooldown: 30s}
  globalSecondaryIndexes:
  - indexName: keys
    keySchema: [{attributeName: pk, keyType: HASH}]
    projection: {projectionType: KEYS_ONLY}
    provisionedThroughput: {readCapacityUnits: 1, writeCapacityUnits: 2}
    autoScaling: {mode: Recommend, write: {minCapacity: 2, maxCapacity: 20, targetUtilization: 10, disableScaleIn: true}}
