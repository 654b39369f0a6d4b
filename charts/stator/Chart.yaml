apiVersion: v2
name: stator
description: A DynamoDB-compatible database. Apply a Table, and applications use it with the AWS SDK that they have.
type: application
# Both are generated from Cargo.toml.
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">=1.30.0-0"
keywords: [database, dynamodb, operator]
annotations:
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
