{{- /* The API server itself refuses the deletion, even while no operator runs. So this policy stays when the release is uninstalled, as the kinds
do. */}}
{{- if .Values.crds }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: table-deletion-protection.stator.dev
  labels: {{- include "stator.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {apiGroups: [stator.dev], apiVersions: ["*"], resources: [tables], operations: [DELETE]}
  validations:
  - expression: "!oldObject.spec.?deletionProtectionEnabled.orValue(false)"
    reason: Forbidden
    messageExpression: >-
      "table " + oldObject.metadata.name + " is protected from deletion: set spec.deletionProtectionEnabled to false first"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: table-deletion-protection.stator.dev
  labels: {{- include "stator.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  policyName: table-deletion-protection.stator.dev
  validationActions: [Deny]
---
# If a kind is deleted, Kubernetes deletes all its objects, with the NodePools their nodes, with the Backups their data, and with the
# AccessKeys the keys of applications.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kind-deletion-protection.stator.dev
  labels: {{- include "stator.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [apiextensions.k8s.io]
      apiVersions: [v1]
      resources: [customresourcedefinitions]
      resourceNames: [tables.stator.dev, nodepools.stator.dev, backups.stator.dev, objectstores.stator.dev, accesskeys.stator.dev, triggers.stator.dev]
      operations: [DELETE]
  validations:
  - expression: '"stator.dev/abandon" in oldObject.metadata.?annotations.orValue({})'
    reason: Forbidden
    messageExpression: >-
      "all objects of this kind would go with " + oldObject.metadata.name + ", in all namespaces: annotate it with stator.dev/abandon=true first"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kind-deletion-protection.stator.dev
  labels: {{- include "stator.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  policyName: kind-deletion-protection.stator.dev
  validationActions: [Deny]
{{- end }}
