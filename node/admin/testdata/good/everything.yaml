# Every field that there is, but for the one of on-demand tables.
apiVersion: stator.dev/v1alpha1
kind: Table
metadata:
  name: orders
  namespace: shop
  labels: {app.kubernetes.io/part-of: shop, backup: nightly, empty: ""}
  annotations:
    example.com/owner: "the shop team <shop@example.com>"
spec:
  tableName: Shop_Orders.v2
  attributeDefinitions:
  - attributeName: customer
    attributeType: S
  - attributeName: placedAt
    attributeType: "N"
  keySchema:
  - attributeName: customer
    keyType: HASH
  - attributeName: placedAt
    keyType: RANGE
  billingMode: PROVISIONED
  provisionedThroughput:
    readCapacityUnits: 1
    writeCapacityUnits: 1000000000000
  deletionProtectionEnabled: true
  tableClass: STANDARD_INFREQUENT_ACCESS
  tags:
  - {key: team, value: shop}
  - key: cost center
    value: ""
  partitioning:
    minPartitions: 1024
    maxPartitionBytes: 512Mi
