{{- /* The API server itself adds the sidecar to pods, so that they start while no operator runs. See docs/guides/sidecar.md. */}}

{{- /* A value of YAML as an expression of CEL. A text that begins with `=` is one already. */}}
{{- define "stator.cel" -}}
dyn(
{{- if kindIs "map" . }}{ {{- range $key, $it := . }}{{ toJson $key }}: {{ include "stator.cel" $it }}, {{ end -}} }
{{- else if kindIs "slice" . }}[{{ range . }}{{ include "stator.cel" . }}, {{ end }}]
{{- else if and (kindIs "string" .) (hasPrefix "=" .) }}{{ trimPrefix "=" . }}
{{- else }}{{ toJson . }}
{{- end -}}
)
{{- end }}

{{- define "stator.sidecar" -}}
name: stator
image: {{ include "stator.image" (list . .Values.node.image) }}
restartPolicy: Always
args:
- sidecar
- ="--endpoint=http://" + variables.service + ":8000"
- ="--tls-endpoint=https://" + variables.service + ":8443"
- --authority=/var/run/secrets/stator.dev/ca.crt
- --token-file=/var/run/secrets/stator.dev/token
- ="--role=" + variables.annotations[?"stator.dev/sidecar-role"].orValue(object.spec.?serviceAccountName.orValue("default"))
- ="--listen=127.0.0.1:" + variables.port
- --admin-listen=[::]:9180
- ="--cache-mib=" + variables.cache
- ="--max-age=" + variables.annotations[?"stator.dev/sidecar-max-age"].orValue({{ toJson .Values.sidecar.maxAge }})
- --log-format=json
env:
- name: STATOR_ZONE
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
ports: [{name: stator-admin, containerPort: 9180}]
# Whether it listens, not whether the database answers. It has no readiness probe, which would take the pod out of its Services.
startupProbe: {httpGet: {path: /healthz, port: 9180}, periodSeconds: 1, failureThreshold: 60}
terminationMessagePolicy: FallbackToLogsOnError
resources:
  requests: {cpu: 10m, memory: 48Mi}
  # A size that is no number is refused by the sidecar, which says why.
  limits:
    memory: >-
      =string((variables.cache.matches("^[0-9]{1,5}$") ? int(variables.cache) : 0) + 64) + "Mi"
securityContext:
  {{- include "stator.user" . | nindent 2 }}
  runAsNonRoot: true
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
volumeMounts: [{name: stator-sidecar, mountPath: /var/run/secrets/stator.dev, readOnly: true}]
{{- end }}

{{- define "stator.sidecarVolume" -}}
name: stator-sidecar
projected:
  sources:
  - serviceAccountToken: {audience: =variables.service, path: token}
  - configMap: {name: stator-client-ca, optional: true}
{{- end }}

{{- define "stator.labelledPods" -}}
resourceRules:
- {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
objectSelector:
  matchLabels: {stator.dev/sidecar: "true"}
{{- with .Values.watchNamespaces }}
namespaceSelector:
  matchExpressions:
  - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}
{{- end }}
{{- end }}

{{- $version := "" }}
{{- range list "v1beta1" "v1" }}
{{- if $.Capabilities.APIVersions.Has (printf "admissionregistration.k8s.io/%s/MutatingAdmissionPolicy" .) }}{{ $version = . }}{{ end }}
{{- end }}
{{- if and (.Values.sidecar).inject $version }}
apiVersion: admissionregistration.k8s.io/{{ $version }}
kind: MutatingAdmissionPolicy
metadata:
  name: sidecar.{{ include "stator.globalName" . }}
  labels: {{- include "stator.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  reinvocationPolicy: Never
  matchConstraints: {{- include "stator.labelledPods" . | nindent 4 }}
  matchConditions:
  # Every process of the host could use the credentials of the pod.
  - name: has-its-own-network
    expression: "!object.spec.?hostNetwork.orValue(false)"
  - name: has-no-sidecar-yet
    expression: '!object.spec.?initContainers.orValue([]).exists(it, it.name == "stator")'
  variables:
  - name: annotations
    expression: object.metadata.?annotations.orValue({})
  - name: service
    expression: '"dynamodb." + variables.annotations[?"stator.dev/sidecar-database"].orValue(request.namespace) + ".svc"'
  - name: port
    expression: variables.annotations[?"stator.dev/sidecar-port"].orValue("8000")
  - name: cache
    expression: variables.annotations[?"stator.dev/sidecar-cache-mib"].orValue("{{ .Values.sidecar.cacheMib }}")
  - name: dummies
    expression: variables.annotations[?"stator.dev/sidecar-dummy-credentials"].orValue("") == "true"
  mutations:
  {{- /* Of two variables with one name the later one counts. */}}
  {{- range $field := list "containers" "initContainers" }}
  {{- $each := printf "object.spec.?%s.orValue([]).transformList(at, it" $field }}
  {{- $env := printf "\"/spec/%s/\" + string(at) + \"/env\"" $field }}
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        {{ $each }}, !has(it.env), JSONPatch{op: "add", path: {{ $env }}, value: []})
        {{- range list "AWS_ENDPOINT_URL_DYNAMODB" "AWS_ENDPOINT_URL_DYNAMODB_STREAMS" }}
        + {{ $each }}, JSONPatch{op: "add", path: {{ $env }} + "/-", value: {"name": "{{ . }}", "value": "http://127.0.0.1:" + variables.port}})
        {{- end }}
        {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
        + {{ $each }}, variables.dummies, JSONPatch{op: "add", path: {{ $env }} + "/-", value: {"name": "{{ . }}", "value": "sidecar"}})
        {{- end }}
  {{- end }}
  {{- range $field, $template := dict "initContainers" "stator.sidecar" "volumes" "stator.sidecarVolume" }}
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        (has(object.spec.{{ $field }}) ? [] : [JSONPatch{op: "add", path: "/spec/{{ $field }}", value: []}])
        + [JSONPatch{op: "add", path: "/spec/{{ $field }}/0", value: {{ include "stator.cel" (include $template $ | fromYaml) }}}]
  {{- end }}
---
apiVersion: admissionregistration.k8s.io/{{ $version }}
kind: MutatingAdmissionPolicyBinding
metadata:
  name: sidecar.{{ include "stator.globalName" . }}
  labels: {{- include "stator.labels" . | nindent 4 }}
spec:
  policyName: sidecar.{{ include "stator.globalName" . }}
{{- end }}
{{- if (.Values.sidecar).inject }}
---
{{- /* The SDK of a pod that counts on a sidecar and has none would send its requests to Amazon. */}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: sidecar.{{ include "stator.globalName" . }}
  labels: {{- include "stator.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints: {{- include "stator.labelledPods" . | nindent 4 }}
  variables:
  - name: hasSidecar
    expression: >-
      object.spec.?initContainers.orValue([]).exists(it, it.name == "stator") || object.spec.containers.exists(it, it.name == "stator")
  validations:
  - expression: variables.hasSidecar || !object.spec.?hostNetwork.orValue(false)
    message: >-
      a pod with hostNetwork gets no sidecar, because every process of the host could use it: remove the label stator.dev/sidecar, and
      connect the pod to the database itself
  - expression: variables.hasSidecar
    message: >-
      Stator cannot add the sidecar to this pod, so its requests would go to Amazon DynamoDB. Adding it needs Kubernetes 1.36, and a
      chart that was installed or upgraded since. Add the container "stator" yourself (docs/guides/sidecar.md, "Without injection"), or
      remove the label stator.dev/sidecar
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: sidecar.{{ include "stator.globalName" . }}
  labels: {{- include "stator.labels" . | nindent 4 }}
spec:
  policyName: sidecar.{{ include "stator.globalName" . }}
  validationActions: [Deny]
{{- end }}
