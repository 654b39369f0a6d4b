apiVersion: stator.dev/v1alpha1
kind: Table
metadata: {name: docs}
spec:
  billingMode: PAY_PER_REQUEST
  keySchema: [{attributeName: id, keyType: HASH}]
  attributeDefinitions:
    - {attributeName: id, attributeType: S}
    - {attributeName: tenant, attributeType: S}
    - {attributeName: published, attributeType: "N"}
  vectorIndexes:
    - indexName: similar
      vectorAttribute: {attributeName: embedding}
      dimensions: 3
      distanceFunction: COSINE
      searchSchema:
        - {attributeName: tenant, searchSchemaElementType: HASH}
        - {attributeName: published, searchSchemaElementType: INLINE_FILTER}
      projection: {projectionType: ALL}
