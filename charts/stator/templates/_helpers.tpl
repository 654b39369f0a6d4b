{{/* The labels that select the operator's pods. They never change, because the selector of a Deployment cannot. */}}
{{- define "stator.selector" -}}
app.kubernetes.io/name: stator
app.kubernetes.io/component: operator
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "stator.labels" -}}
{{ include "stator.selector" . }}
app.kubernetes.io/version: {{ include "stator.value" .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ include "stator.value" (printf "%s-%s" .Chart.Name .Chart.Version) }}
{{- end }}

{{/* A text without the characters that labels and tags of images do not allow, such as the `+` of 0.1.0+build.7. */}}
{{- define "stator.value" -}}
{{ . | replace "+" "_" | trunc 63 | trimAll "-_." }}
{{- end }}

{{/* The user of pods. OpenShift gives each namespace its own users, and refuses others. */}}
{{- define "stator.user" -}}
{{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") -}}
runAsUser: 65532
runAsGroup: 65532
{{- end }}
{{- end }}

{{/* The name of the operator's objects in the release's namespace. */}}
{{- define "stator.name" -}}
{{ ternary .Release.Name (printf "%s-stator" .Release.Name) (contains "stator" .Release.Name) | trunc 50 | trimSuffix "-" }}-operator
{{- end }}

{{/* The name of objects in no namespace, or in another one. It differs for each release. */}}
{{- define "stator.globalName" -}}
{{ include "stator.name" . }}.{{ .Release.Namespace }}
{{- end }}

{{/* An image's name: (list . .Values.node.image) */}}
{{- define "stator.image" -}}
{{ (index . 1).repository }}:{{ (index . 1).tag | default (include "stator.value" (index . 0).Chart.AppVersion) }}{{ with (index . 1).digest }}@{{ . }}{{ end }}
{{- end }}

{{/* Fails unless a value has only fields that the spec of a kind has: (list . "defaultPool" "nodepools") */}}
{{- define "stator.checkSpec" -}}
{{- $definition := (index . 0).Files.Get (printf "files/crds/%s.yaml" (index . 2)) | fromYaml }}
{{- $schema := (first $definition.spec.versions).schema.openAPIV3Schema.properties.spec }}
{{- include "stator.checkFields" (list (index . 1) (get (index . 0).Values (index . 1)) $schema) }}
{{- end }}

{{- define "stator.checkFields" -}}
{{- $path := index . 0 }}{{ $value := index . 1 }}{{ $schema := index . 2 }}
{{- if and (kindIs "map" $value) $schema.properties }}
{{- range $name, $field := $value }}
{{- if not (hasKey $schema.properties $name) }}
{{- fail (printf "%s has no field %s, only %s" $path $name (keys $schema.properties | sortAlpha | join ", ")) }}
{{- end }}
{{- include "stator.checkFields" (list (printf "%s.%s" $path $name) $field (get $schema.properties $name)) }}
{{- end }}
{{- else if and (kindIs "slice" $value) $schema.items }}
{{- range $value }}{{ include "stator.checkFields" (list $path . $schema.items) }}{{ end }}
{{- end }}
{{- end }}
