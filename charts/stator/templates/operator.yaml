{{- $prometheus := .Values.prometheus | default dict }}
{{- if and $prometheus.tokenSecret $prometheus.serviceAccountToken }}
{{- fail "prometheus has one token: set tokenSecret or serviceAccountToken" }}
{{- end }}
{{- range $name, $value := $prometheus }}
{{- if and $value (not $prometheus.url) }}{{ fail (printf "prometheus.%s needs prometheus.url" $name) }}{{ end }}
{{- end }}
{{- include "stator.checkSpec" (list . "defaultPool" "nodepools") }}
{{- include "stator.checkSpec" (list . "defaultObjectStore" "objectstores") }}
{{- $pool := deepCopy .Values.defaultPool }}
{{- with .Values.imagePullSecrets }}
{{- $secrets := list }}
{{- range . }}{{ $secrets = append $secrets (dict "name" .) }}{{ end }}
{{- $pool = merge $pool (dict "template" (dict "spec" (dict "imagePullSecrets" $secrets))) }}
{{- end -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "stator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "stator.labels" . | nindent 4 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "stator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "stator.labels" . | nindent 4 }}
data:
  default-pool.yaml: |
    {{- $pool | toYaml | nindent 4 }}
  {{- with .Values.defaultObjectStore }}
  default-store.yaml: |
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $prometheus.caCertificate }}
  prometheus-ca.crt: {{ toJson . }}
  {{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "stator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "stator.labels" . | nindent 4 }}
spec:
  # One replica works, the others wait for its Lease.
  replicas: {{ .Values.operator.replicas }}
  selector:
    matchLabels: {{- include "stator.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "stator.labels" . | fromYaml) (.Values.operator.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        {{- with .Values.operator.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        # The operator reads the file only at its start.
        stator.dev/default-pool: {{ $pool | toJson | sha256sum | trunc 16 | quote }}
        {{- with .Values.defaultObjectStore }}
        stator.dev/default-store: {{ toJson . | sha256sum | trunc 16 | quote }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "stator.name" . }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
      {{- range . }}
      - name: {{ . }}
      {{- end }}
      {{- end }}
      {{- range $field := list "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
      {{- with get $.Values.operator $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {{- include "stator.selector" . | nindent 12 }}
      securityContext:
        runAsNonRoot: true
        {{- include "stator.user" . | nindent 8 }}
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: operator
        image: {{ include "stator.image" (list . .Values.operator.image) }}
        imagePullPolicy: {{ .Values.operator.image.pullPolicy }}
        env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: POD_IPS
          valueFrom: {fieldRef: {fieldPath: status.podIPs}}
        - name: STATOR_MIGRATION_IMAGE
          value: {{ include "stator.image" (list . .Values.operator.image) }}
        - name: STATOR_NODE_IMAGE
          value: {{ include "stator.image" (list . .Values.node.image) }}
        {{- with .Values.region }}
        - name: STATOR_REGION
          value: {{ . }}
        {{- end }}
        {{- if .Capabilities.APIVersions.Has "security.openshift.io/v1" }}
        - name: STATOR_OPENSHIFT
          value: "true"
        {{- end }}
        {{- if eq (toString .Values.createDefaultPool) "false" }}
        - name: STATOR_CREATE_DEFAULT_POOL
          value: "false"
        {{- end }}
        - name: STATOR_POOL_DEFAULTS
          value: /etc/stator-operator/default-pool.yaml
        {{- if .Values.defaultObjectStore }}
        - name: STATOR_STORE_DEFAULTS
          value: /etc/stator-operator/default-store.yaml
        {{- end }}
        {{- with .Values.watchNamespaces }}
        - name: STATOR_WATCH_NAMESPACES
          value: {{ join "," . }}
        {{- end }}
        - name: STATOR_MIRROR_TABLES
          value: {{ .Values.mirrorApiTables | quote }}
        {{- with $prometheus.url }}
        - name: STATOR_PROMETHEUS_URL
          value: {{ . | quote }}
        {{- end }}
        {{- if $prometheus.caCertificate }}
        - name: STATOR_PROMETHEUS_CA_FILE
          value: /etc/stator-operator/prometheus-ca.crt
        {{- end }}
        {{- if $prometheus.tokenSecret }}
        - name: STATOR_PROMETHEUS_TOKEN_FILE
          value: /etc/prometheus-token/token
        {{- else if $prometheus.serviceAccountToken }}
        - name: STATOR_PROMETHEUS_TOKEN_FILE
          value: /var/run/secrets/kubernetes.io/serviceaccount/token
        {{- end }}
        {{- with $prometheus.tenant }}
        - name: STATOR_PROMETHEUS_TENANT
          value: {{ . | quote }}
        {{- end }}
        {{- with $prometheus.labels }}
        {{- $pairs := list }}
        {{- range $name, $value := . }}{{ $pairs = append $pairs (printf "%s=%s" $name $value) }}{{ end }}
        - name: STATOR_PROMETHEUS_LABELS
          value: {{ join "," $pairs | quote }}
        {{- end }}
        {{- range $window, $time := .Values.autoScaling }}
        - name: STATOR_{{ $window | replace "interval" "scalingInterval" | snakecase | upper }}
          value: {{ $time }}
        {{- end }}
        - name: RUST_LOG
          value: {{ .Values.operator.log | quote }}
        ports:
        - {name: http, containerPort: 8080}
        livenessProbe:
          httpGet: {path: /healthz, port: http}
        readinessProbe:
          httpGet: {path: /readyz, port: http}
          periodSeconds: 2
        resources: {{- .Values.operator.resources | toYaml | nindent 10 }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: configuration, mountPath: /etc/stator-operator, readOnly: true}
        {{- if $prometheus.tokenSecret }}
        - {name: prometheus-token, mountPath: /etc/prometheus-token, readOnly: true}
        {{- end }}
      volumes:
      - name: configuration
        configMap: {name: {{ include "stator.name" . }}}
      {{- with $prometheus.tokenSecret }}
      # Without the Secret only auto-scaling waits.
      - name: prometheus-token
        secret: {secretName: {{ quote . }}, optional: true}
      {{- end }}
