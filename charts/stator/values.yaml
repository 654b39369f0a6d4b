# All values, with their defaults. `values.schema.json` refuses others, but for `global` and `enabled`, which a parent chart may set.

# A Kubernetes cluster has the kinds, the roles to view and edit them, and deletion protection only once. Set this to false for each further
# release that watches other namespaces.
crds: true

# The namespaces that the operator works in; all if the list is empty. With a list it has no rights in other namespaces.
watchNamespaces: []

operator:
  # One replica works, the others take over if it fails. Databases serve without any of them.
  replicas: 2
  # If the tag is empty, it is the appVersion of the chart, for both images. The chart of a release names the images of that release.
  # A digest, such as sha256:…, pins the image: the tag has no effect then, so change the digest with each upgrade.
  image: {repository: localhost/stator/operator, tag: "", digest: "", pullPolicy: IfNotPresent}
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 256Mi}
  # Where its pods may run.
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  # Of its pods, besides those of the chart.
  podLabels: {}
  podAnnotations: {}
  # The level of its logs: error, warn, info, debug or trace; also by module, as in `info,stator_operator=debug`.
  log: info

# The image of the database's nodes. When it changes, pools without an image of their own are upgraded, one at a time.
node:
  image: {repository: localhost/stator/node, tag: "", digest: ""}

# The sidecar of pods with the label `stator.dev/sidecar: "true"`. It has the image of nodes. Annotations of a pod override these values.
sidecar:
  # This needs the kind MutatingAdmissionPolicy: Kubernetes 1.36, or 1.34 with its beta API. Without it, a pod with the label is refused,
  # unless it has a container `stator` of its own. With false, pods are neither changed nor refused.
  inject: true
  # The size of the cache; 0 turns it off.
  cacheMib: 32
  # No older answer is returned, even while the database is away.
  maxAge: 10m

# The AWS region of databases, which the Secret `stator-access-key` contains. On EKS, set the region of the EKS cluster: a pod with an IAM role
# gets that one, whatever the Secret contains. A change restarts all nodes, one after the other. A NodePool may name its own.
region: us-east-1

# If a Table is created in a namespace without a NodePool, the operator creates one with the name `default` and this spec. Later changes here
# do not change existing pools: edit these. `kubectl explain nodepool.spec` lists all fields. Set `zones` if hosts are in several.
defaultPool:
  replicas: 3
  storage: {size: 10Gi}
  # Pods without a memory request are the first to be evicted when a host runs out of memory.
  resources:
    requests: {cpu: 100m, memory: 512Mi}
# With false, such a Table waits for a NodePool of yours. Use that if all databases must be encrypted: encryption cannot be added later.
createDefaultPool: true

# If this is not empty, each database without an ObjectStore `default` gets one with this spec, and with the name of its namespace appended to
# the uri. Secrets that it names must be in that namespace. Later changes here do not change existing stores. For example:
# {uri: "s3://backups/prod", region: eu-west-1}. `kubectl explain objectstore.spec` lists all fields.
defaultObjectStore: {}

# Whether tables that clients create by CreateTable are shown as Table objects, too.
mirrorApiTables: true

# The Prometheus that scrapes the nodes, such as http://prometheus-operated.monitoring:9090. Auto-scaling then goes by its metrics, which need the
# labels `namespace` and `pod`, as `podMonitor` gives them. If it is empty, the operator scrapes the nodes itself.
prometheus:
  url: ""
  # The certificates of its authority, in PEM; the public ones if this is empty.
  caCertificate: ""
  # The bearer token for it: the entry `token` of a Secret in the namespace of the operator, or the token of the operator's ServiceAccount.
  tokenSecret: ""
  serviceAccountToken: false
  # The tenant of Mimir or Cortex.
  tenant: ""
  # If it has several Kubernetes clusters: the labels of this one's series, such as {cluster: eu-1}.
  labels: {}

# The windows of auto-scaling, each in s, m or h.
autoScaling:
  # How often metrics are read. Prometheus has to scrape at least twice as often.
  interval: 1m
  # For how long the load is too high before units or nodes are added.
  scaleOutAfter: 2m
  # For how long it is low before units are taken away, and before nodes are.
  scaleInAfter: 15m
  nodesScaleInAfter: 30m
  # A partition is split if its trend over this time reaches a limit within the same time.
  splitAhead: 1h

# Names of the Secrets for pulling images: those of the operator, and those of the nodes of `defaultPool`. Each namespace with a database needs
# them too. A NodePool of your own names them in `template.spec.imagePullSecrets`.
imagePullSecrets: []

# Whether Prometheus Operator collects metrics of the operator. This needs the kind ServiceMonitor.
serviceMonitor: false
# Whether it collects metrics of the nodes of all databases, and of sidecars. This needs the kind PodMonitor.
podMonitor: false
# Whether it gets the alerts of `files/alerts.yaml`. They need the kind PrometheusRule, and both kinds of metrics.
prometheusRule: false
# Whether a ConfigMap has the dashboard of `files/dashboard.json`, with the label by which the sidecar of Grafana finds it.
grafanaDashboard: false
# Labels of these objects. Prometheus may select by some: that of the chart kube-prometheus-stack needs `{release: NAME-OF-ITS-RELEASE}`.
monitorLabels: {}
