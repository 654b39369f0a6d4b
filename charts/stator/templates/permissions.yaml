{{- /* The rights of the operator: in each listed namespace, or in all if none is listed. */}}
{{- define "stator.rules" -}}
- apiGroups: [stator.dev]
  resources: [tables]
  verbs: [get, list, watch, create, update, patch, delete]
- apiGroups: [stator.dev]
  resources: [nodepools, objectstores]
  verbs: [get, list, watch, create, patch]
- apiGroups: [stator.dev]
  resources: [backups]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [stator.dev]
  resources: [backupschedules, clusterrestores, globaltables]
  verbs: [get, list, watch]
- apiGroups: [stator.dev]
  resources: [remoteclusters, accesskeys, triggers, migrations]
  verbs: [get, list, watch, patch]
- apiGroups: [stator.dev]
  resources: [tables/status, nodepools/status, objectstores/status, backups/status, backupschedules/status, clusterrestores/status, remoteclusters/status, globaltables/status, accesskeys/status, triggers/status, migrations/status]
  verbs: [patch, update]
- apiGroups: [stator.dev]
  resources: [tables/finalizers, nodepools/finalizers, objectstores/finalizers, remoteclusters/finalizers, accesskeys/finalizers, triggers/finalizers, migrations/finalizers]
  verbs: [patch, update]
- apiGroups: [""]
  resources: [configmaps, secrets, services, serviceaccounts]
  verbs: [get, list, watch, create, patch, delete]
# The operator checks whether a namespace is being deleted: then its disks can be deleted, too.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
- apiGroups: [""]
  resources: [pods, persistentvolumeclaims]
  verbs: [get, list, watch, patch, delete]
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
# After the loss of most disks it runs `stator-node recover` in pods, and reads their output. A Migration has a pod and a claim.
- apiGroups: [""]
  resources: [pods, persistentvolumeclaims]
  verbs: [create]
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [list, create, patch]
{{- end }}
{{- $subject := dict "kind" "ServiceAccount" "name" (include "stator.name" .) "namespace" .Release.Namespace }}
{{- range .Values.watchNamespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "stator.globalName" $ }}
  namespace: {{ . }}
  labels: {{- include "stator.labels" $ | nindent 4 }}
rules:
{{ include "stator.rules" $ }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "stator.globalName" $ }}
  namespace: {{ . }}
  labels: {{- include "stator.labels" $ | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "stator.globalName" $ }}}
subjects: [{{ toJson $subject }}]
{{- else }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "stator.globalName" . }}
  labels: {{- include "stator.labels" . | nindent 4 }}
rules:
{{ include "stator.rules" . }}
# It keeps the volume of a damaged node until its replicas are rebuilt, by changing the reclaim policy.
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "stator.globalName" . }}
  labels: {{- include "stator.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ include "stator.globalName" . }}}
subjects: [{{ toJson $subject }}]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "stator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "stator.labels" . | nindent 4 }}
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "stator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "stator.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "stator.name" . }}}
subjects: [{{ toJson $subject }}]
