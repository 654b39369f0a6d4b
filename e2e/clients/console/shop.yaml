apiVersion: stator.dev/v1alpha1
kind: Table
metadata: {name: orders}
spec:
  attributeDefinitions: [{attributeName: customer, attributeType: S}, {attributeName: order, attributeType: "N"}]
  keySchema: [{attributeName: customer, keyType: HASH}, {attributeName: order, keyType: RANGE}]
  billingMode: PAY_PER_REQUEST
  streamSpecification: {streamEnabled: true, streamViewType: NEW_AND_OLD_IMAGES}
  partitioning: {minPartitions: 6}
---
apiVersion: stator.dev/v1alpha1
kind: Table
metadata: {name: limited}
spec:
  attributeDefinitions: [{attributeName: id, attributeType: S}]
  keySchema: [{attributeName: id, keyType: HASH}]
  provisionedThroughput: {readCapacityUnits: 5, writeCapacityUnits: 1}
  contributorInsights: THROTTLED_KEYS
---
apiVersion: stator.dev/v1alpha1
kind: Table
metadata: {name: large}
spec:
  attributeDefinitions: [{attributeName: id, attributeType: S}]
  keySchema: [{attributeName: id, keyType: HASH}]
  billingMode: PAY_PER_REQUEST
---
# Nothing listens there.
apiVersion: stator.dev/v1alpha1
kind: Trigger
metadata: {name: shipping}
spec:
  tableName: orders
  startingPosition: TRIM_HORIZON
  target:
    http: {url: "http://127.0.0.1:1/changes"}
