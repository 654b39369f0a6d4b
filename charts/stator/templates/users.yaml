{{- /* Users who may view or edit a namespace may also view or edit its tables, without a further role. */}}
{{- if .Values.crds }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: stator-view
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [stator.dev]
  resources: [tables, nodepools, objectstores, backups, backupschedules, clusterrestores, remoteclusters, globaltables, accesskeys, triggers, migrations]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: stator-edit
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [stator.dev]
  resources: [tables, nodepools, nodepools/scale, objectstores, backups, backupschedules, clusterrestores, remoteclusters, globaltables, accesskeys, triggers, migrations]
  verbs: [create, delete, deletecollection, patch, update]
{{- end }}
