# docs/operate/deploy.md explains how to install. The chart creates no Secret: it names existing ones as {secret, key}.

image:
  # Built from the Dockerfile's target `tercet`, and pushed to a registry of yours.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

kafka:
  # host:port, separated by commas.
  brokers: ""
  # TOPIC_PREFIX. Each release on the same Kafka needs its own; see docs/operate/staging.md.
  topicPrefix: tercet
  topics:
    # A job creates the missing topics before each install and upgrade.
    create: true
    # So many instances of order-service can share the outcomes.
    partitions: 3
    # 0: the default of `tercet topic create`; see docs/operate/connect.md.
    replicas: 0
    minInSyncReplicas: 0

# Variables for every program, by name; docs/operate/connect.md and docs/operate/access.md list them.
# The chart needs a choice of who gets in: AUTH_OIDC_ISSUER with TLS, or AUTH_INSECURE. See docs/operate/deploy.md.
env: {}
# Keys of Secrets, mounted as files for every program. Each variable gets its file's path:
#   KAFKA_SASL_PASSWORD_FILE: {secret: kafka-user, key: password}
files: {}

# With `https`, give each service GRPC_TLS_CERT_FILE and GRPC_TLS_KEY_FILE in its `files`. A certificate needs the
# name RELEASE-SERVICE, and those of payment and inventory also RELEASE-SERVICE-pods.
grpcScheme: http
# How long the cluster's DNS may cache a Service's addresses. An upgrade lets each new pod run for so long before
# it stops an old one, so that order-service has found the new pod.
dnsCacheSeconds: 30

order:
  replicas: 2
  # Who publishes its outbox: relay, or debezium with a connector in your Kafka Connect. See docs/operate/cdc.md.
  outboxPublisher: relay
  database:
    # The URL with the restricted role. The service gets only this one.
    url: { secret: tercet-order-database, key: url }
    # The URL with the owner role, for the migration job. Not through a pooler in transaction mode.
    migrateUrl: { secret: tercet-order-database, key: migrate-url }
  env: {}
  files: {}
  resources:
    requests: { cpu: 250m, memory: 128Mi }
    limits: { memory: 256Mi }
  # By CPU, in percent of the request. It needs a metrics server, and replaces `replicas`.
  autoscaling: { enabled: false, minReplicas: 2, maxReplicas: 3, cpuPercent: 70 }

payment:
  replicas: 2
  outboxPublisher: relay
  database:
    url: { secret: tercet-payment-database, key: url }
    migrateUrl: { secret: tercet-payment-database, key: migrate-url }
  processor:
    url: https://api.stripe.com
    key: { secret: tercet-stripe, key: api-key }
    # A key that can only read, for the toolbox and the scheduled commands. The default is `key`.
    # readKey: { secret: tercet-stripe, key: read-key }
  # The card processor's webhooks. Without them, polling finds the same changes later.
  webhooks:
    enabled: false
    signingSecret: { secret: tercet-stripe, key: webhook-secret }
    ingress: { enabled: false, host: "", className: "", tlsSecret: "", annotations: {} }
  env: {}
  files: {}
  resources:
    requests: { cpu: 250m, memory: 96Mi }
    limits: { memory: 256Mi }
  autoscaling: { enabled: false, minReplicas: 2, maxReplicas: 6, cpuPercent: 70 }

inventory:
  replicas: 2
  outboxPublisher: relay
  database:
    url: { secret: tercet-inventory-database, key: url }
    migrateUrl: { secret: tercet-inventory-database, key: migrate-url }
  env: {}
  files: {}
  resources:
    requests: { cpu: 250m, memory: 96Mi }
    limits: { memory: 256Mi }
  autoscaling: { enabled: false, minReplicas: 2, maxReplicas: 6, cpuPercent: 70 }

# One pod, because sessions are kept in its memory.
console:
  enabled: true
  # Such as /tercet.
  pathPrefix: ""
  # Refused unless the services have authentication on: without it, every visitor is an operator.
  ingress: { enabled: false, host: "", className: "", tlsSecret: "", annotations: {} }
  env: {}
  files: {}
  resources:
    requests: { cpu: 20m, memory: 32Mi }
    limits: { memory: 256Mi }

# A pod for `kubectl exec … -- tercet doctor`, `why`, `audit` and `recover`. It has the URLs of all three databases
# and the card processor's key.
toolbox:
  enabled: false
  env: {}
  files: {}
  resources:
    requests: { cpu: 10m, memory: 32Mi }
    limits: { memory: 1Gi }

# Commands that run on a schedule, in UTC. The alerts expect the full audit weekly, and the others daily.
schedules:
  # Such as http://pushgateway.monitoring:9091. It gets their metrics; without it, no alert knows of them.
  pushgatewayUrl: ""
  deadlineSeconds: 43200
  audit: { enabled: false, cron: "0 2 * * *", arguments: [--since=26h] }
  fullAudit: { enabled: false, cron: "0 6 * * 0", arguments: [] }
  # Two days, so that one missed run leaves no gap.
  reconcile: { enabled: false, cron: "0 3 * * *", arguments: [--from=50h, --until=1h] }
  # It deletes rows. `claim` names the PersistentVolumeClaim that gets their files.
  archive: { enabled: false, cron: "0 4 * * *", arguments: [], claim: "" }
  env: {}
  files: {}
  resources:
    requests: { cpu: 250m, memory: 128Mi }
    limits: { memory: 256Mi }

# Of the jobs for migrations and topics, and of `helm test`.
jobs:
  deadlineSeconds: 600
  resources:
    requests: { cpu: 50m, memory: 32Mi }
    limits: { memory: 256Mi }

# `helm test` orders one unit of this product, and cancels the order after it is confirmed.
test:
  sku: MUG-STONE
  currency: EUR
  # This card works in Stripe's sandboxes and in the simulator.
  card: pm_card_visa
  env: {}
  files: {}

# Admits only the callers of each port. Each list has NetworkPolicy peers; an empty one admits nobody.
# The lists have no default, because a forgotten one would cut off its callers without an error.
networkPolicy:
  enabled: true
  # To order-service, by gRPC and JSON. Required.
  # shopFrom: [{ podSelector: { matchLabels: { app.kubernetes.io/name: shop } } }]
  # To the console and the webhooks, such as the ingress controller. Required with webhooks or the console's Ingress.
  # ingressFrom: []
  # To the metrics. Required with prometheus.podMonitor or prometheus.rules.
  # monitoringFrom: []

# Objects of the Prometheus Operator.
prometheus:
  podMonitor: false
  rules: false
  labels: {}

# For every pod.
pod:
  serviceAccountName: ""
  priorityClassName: ""
  annotations: {}
  nodeSelector: {}
  tolerations: []
  # On OpenShift, the ids 10001 are left out.
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    seccompProfile: { type: RuntimeDefault }
