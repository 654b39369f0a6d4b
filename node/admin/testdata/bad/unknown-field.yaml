apiVersion: stator.dev/v1alpha1
kind: Table
metadata: {name: orders}
spec:
  attributeDefinitions:
  - {attributeName: pk, attributeType: S}
  keySchema:
  - {attributeName: pk, keyType: HASH}
  billingMode: PAY_PER_REQUEST
---
apiVersion: stator.dev/v1alpha1
kind: Table
metadata: {name: carts}
spec:
  attributeDefinitions:
  - {attributeName: pk, attributeType: S}
  keySchema:
  - {attributeName: pk, keyType: HASH}
  billingMode: PAY_PER_REQUEST
  kinesisStreamSpecification: {}
