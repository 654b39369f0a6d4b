{{- /* Protects the objects that protected tables need. The API server itself checks the Tables of the namespace, even while no operator runs.
If it cannot, for example without the kind Table, it allows the deletion: otherwise no namespace could be deleted any more. */}}
{{- if .Values.crds }}
{{- /* The operator labels the Secrets of disk keys and key rings. They stay even if their owner, such as a SealedSecret, is deleted. */}}
{{- $isKey := `oldObject.metadata.?labels.orValue({}).exists(it, it == "stator.dev/disk-key" || it.startsWith("key-ring.stator.dev/"))` }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: data-protection.stator.dev
  labels: {{- include "stator.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: stator.dev/v1alpha1, kind: Table}
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], resources: [namespaces, configmaps, secrets], operations: [DELETE]}
    - {apiGroups: [apps], apiVersions: [v1], resources: [statefulsets], operations: [DELETE]}
    - {apiGroups: [stator.dev], apiVersions: ["*"], resources: [nodepools], operations: [DELETE]}
  matchConditions:
  - name: is-of-a-database
    expression: >-
      request.resource.resource in ["namespaces", "nodepools"] ||
      {{ $isKey }} ||
      oldObject.metadata.?labels[?"app.kubernetes.io/managed-by"].orValue("") == "stator-operator"
  # The operator replaces a deleted access key, and applications can still use the old one.
  - name: is-needed
    expression: >-
      oldObject.metadata.name != "stator-access-key" &&
      !oldObject.metadata.?ownerReferences.orValue([]).exists(it, it.kind == "AccessKey" && it.apiVersion.startsWith("stator.dev/")) &&
      !("stator.dev/abandon" in oldObject.metadata.?annotations.orValue({}))
  # If a StatefulSet is deleted without its pods, the operator creates it again and it takes them over. The garbage collector deletes the objects
  # of a NodePool after it.
  - name: does-harm
    expression: >-
      request.?options.?propagationPolicy.orValue("") != "Orphan" || request.resource.resource != "statefulsets"
  - name: is-not-collected
    expression: >-
      !(request.userInfo.username in ["system:serviceaccount:kube-system:generic-garbage-collector", "system:kube-controller-manager"]) ||
      request.resource.resource in ["namespaces", "nodepools"] ||
      {{ $isKey }}
  variables:
  - name: isProtected
    expression: params.spec.?deletionProtectionEnabled.orValue(false)
  # A pool whose nodes never answered has no data.
  - name: hasData
    expression: request.resource.resource != "nodepools" || has(oldObject.status) && has(oldObject.status.featureLevel)
  - name: namespaceGoes
    expression: namespaceObject != null && has(namespaceObject.metadata.deletionTimestamp)
  validations:
  - expression: "!variables.isProtected || !variables.hasData"
    reason: Forbidden
    messageExpression: >-
      "table " + params.metadata.name + " is protected from deletion, and needs " + request.resource.resource + "/" +
      oldObject.metadata.name + ": set spec.deletionProtectionEnabled of the table to false first"
  - expression: request.resource.resource != "nodepools" || !variables.hasData || variables.namespaceGoes
    reason: Forbidden
    messageExpression: >-
      "nodepools/" + oldObject.metadata.name + " has the nodes of table " + params.metadata.name +
      ": delete the tables first, or set suspend to true to stop the nodes"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: data-protection.stator.dev
  labels: {{- include "stator.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  policyName: data-protection.stator.dev
  # All Tables of the namespace that contains the object, or is the object.
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
{{- end }}
