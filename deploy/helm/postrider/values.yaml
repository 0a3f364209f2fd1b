image:
  repository: ""  # required
  tag: ""         # the default is the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []  # only the names, such as [registry]

# Where the database's URL is. Set one of existingSecret, fleet and volume. The chart creates no Secrets.
# The URL begins with postgres:// or mysql://. A fleet needs PostgreSQL.
database:
  existingSecret: ""
  fleet: []   # a Secret for each database, such as [{name: shop, secret: shop-app, key: uri}]
  volume: {}  # a volume with a file for each key, such as {csi: {…}}
  key: url
  # For a fleet: the database that holds the roster. Each key of existingSecret or volume is then a database.
  home: ""

# The settings file. It becomes a ConfigMap, so it must hold no password.
settings:
  log_format: json
  routes: []  # required

# More Secrets for relays and the dashboard. Key K of Secret S is the file /secrets/S/K.
secrets: []
# Variables for all containers, as Kubernetes writes them. For example AWS_REGION and OTEL_….
env: []
envFrom: []

# These four are for all pods, also that of the migration. Write them as Kubernetes does.
sidecars: []        # they start before Postrider and stop after it; needs Kubernetes 1.29
initContainers: []  # they run after the sidecars have started
volumes: []
volumeMounts: []    # in Postrider's containers

relay:
  replicas: 2
  host: 0.0.0.0  # includes loopback, which `kubectl port-forward` needs; or $(POD_IP)
  port: 8080     # health and metrics
  # A rollout goes on when a new relay has been ready for so long. Only a message shows some faults.
  minReadySeconds: 30
  # To stop without repeats, a relay needs its longest publish_timeout and 5 s: 12.5 s by default.
  # For a webhook it needs the URL's timeout and 5 s: 20 s by default.
  # A program with handlers needs its drain and 2 s: 30 s by default.
  terminationGracePeriodSeconds: 45
  # A busy relay was measured at 71 MiB, and frees memory eagerly from 192 MiB on. Raise the limit
  # with limits.in_flight_bytes, and for a fleet.
  resources:
    requests: {cpu: 100m, memory: 96Mi}
    limits: {memory: 256Mi}

# `postrider migrate up` runs before each installation and upgrade.
migration:
  enabled: true
  inRelay: false      # in an init container of each relay, without a Job; not for a fleet
  # The URL of the tables' owner, as under database. The default is the relays' URL.
  existingSecret: ""
  fleet: []
  volume: {}
  key: url
  shards: null        # only for new tables; the default is 4. postrider reshard adds more
  # The Job runs before the chart creates the relays' account. For a role in the cloud it needs its own.
  serviceAccount:
    create: false
    name: ""          # with create, the default is the Job's; without, it names an account of yours
    annotations: {}   # the default is serviceAccount.annotations
  resources:
    requests: {cpu: 50m, memory: 32Mi}
    limits: {memory: 128Mi}

dashboard:
  enabled: false
  host: 0.0.0.0       # includes loopback, which `kubectl port-forward` needs
  port: 8090
  # The URL of an operator, as under database. The default is the relays' URL.
  existingSecret: ""
  fleet: []
  volume: {}
  key: url
  allDatabases: false  # shows the whole fleet, not only its home; dashboard.fleet implies it
  tokenSecret: ""     # with the key "token"; required without settings.dashboard.user_header
  resources:
    requests: {cpu: 20m, memory: 48Mi}
    limits: {memory: 192Mi}

# With create: false, all pods use the account in name.
serviceAccount:
  create: true
  name: ""         # the default is the release's
  annotations: {}  # such as the role on AWS

# These two need the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
prometheusRule:
  enabled: false
  labels: {}
  disabled: [PostriderPolls]  # names of alerts; that one is only informational

networkPolicy:
  enabled: true
  # Who may connect, as NetworkPolicy peers. The default for metrics is any pod of the cluster,
  # and for the dashboard no pod. Probes and `kubectl port-forward` always work.
  metricsFrom: [{namespaceSelector: {}}]
  dashboardFrom: []
  # Rules for the way to databases, brokers and collectors. With any, all else but DNS is closed.
  # They also apply to the migration.
  egress: []

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: {type: RuntimeDefault}
