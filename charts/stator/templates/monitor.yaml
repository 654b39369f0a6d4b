{{- define "stator.monitorLabels" -}}
{{ mergeOverwrite (include "stator.labels" . | fromYaml) .Values.monitorLabels | toYaml }}
{{- end }}
{{- define "stator.monitoredNamespaces" -}}
{{ ternary (dict "any" true) (dict "matchNames" .Values.watchNamespaces) (empty .Values.watchNamespaces) | toYaml }}
{{- end }}
{{- if .Values.serviceMonitor }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "stator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "stator.labels" . | nindent 4 }}
spec:
  selector: {{- include "stator.selector" . | nindent 4 }}
  ports:
  - {name: http, port: 8080}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "stator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "stator.monitorLabels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "stator.selector" . | nindent 6 }}
  endpoints:
  - port: http
{{- end }}
{{- if .Values.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "stator.name" . | trimSuffix "-operator" }}-nodes
  namespace: {{ .Release.Namespace }}
  labels: {{- include "stator.monitorLabels" . | nindent 4 }}
spec:
  namespaceSelector: {{- include "stator.monitoredNamespaces" . | nindent 4 }}
  selector:
    matchLabels:
      app.kubernetes.io/name: stator
      app.kubernetes.io/component: node
  podMetricsEndpoints:
  # Each database has its own authority, and metrics are not secret.
  - port: admin
    scheme: https
    tlsConfig: {insecureSkipVerify: true}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "stator.name" . | trimSuffix "-operator" }}-sidecars
  namespace: {{ .Release.Namespace }}
  labels: {{- include "stator.monitorLabels" . | nindent 4 }}
spec:
  namespaceSelector: {{- include "stator.monitoredNamespaces" . | nindent 4 }}
  selector:
    matchLabels: {stator.dev/sidecar: "true"}
  podMetricsEndpoints:
  - port: stator-admin
{{- end }}
{{- if .Values.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "stator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "stator.monitorLabels" . | nindent 4 }}
{{- /* A published chart knows its repository. */}}
{{- $manual := ternary (printf "%s/blob/v%s/" .Chart.Home .Chart.AppVersion) "" (not (empty .Chart.Home)) }}
spec: {{- .Files.Get "files/alerts.yaml" | replace "runbook_url: " (print "runbook_url: " $manual) | nindent 2 }}
{{- end }}
{{- if .Values.grafanaDashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "stator.name" . | trimSuffix "-operator" }}-dashboard
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "stator.monitorLabels" . | nindent 4 }}
    grafana_dashboard: "1"
data:
  stator.json: {{ .Files.Get "files/dashboard.json" | quote }}
{{- end }}
