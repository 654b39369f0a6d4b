apiVersion: stator.dev/v1alpha1
kind: Table
metadata: {name: orders}
spec:
  attributeDefinitions:
  - {attributeName: pk, attributeType: S}
  keySchema:
  - {attributeName: pk, keyType: HASH}
  billingMode: PAY_PER_REQUEST
  autoScaling: {read: {minCapacity: 1, maxCapacity: 5}}
