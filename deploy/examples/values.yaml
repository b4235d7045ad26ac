# The chart's values for cloudnative-pg.yaml and strimzi.yaml in the same namespace, with every optional object.
# The URLs in the databases' Secrets have the host postgres-rw.
image:
  repository: registry.example.com/tercet

kafka:
  brokers: kafka-kafka-bootstrap:9093

env:
  PGSSLMODE: verify-full
  KAFKA_SECURITY_PROTOCOL: SASL_SSL
  KAFKA_SASL_MECHANISM: SCRAM-SHA-512
  KAFKA_SASL_USERNAME: tercet
  AUTH_OIDC_ISSUER: https://login.example.com/realms/shop
  # A customer owns the orders with this name, so it must be theirs alone: see docs/operate/access.md.
  AUTH_JWT_NAME_CLAIM: preferred_username
  AUTH_JWT_ROLES_CLAIM: realm_access.roles
  AUTH_ORCHESTRATOR: service-account-order-service
files:
  PGSSLROOTCERT: { secret: postgres-ca, key: ca.crt }
  KAFKA_SSL_CA_LOCATION: { secret: kafka-cluster-ca-cert, key: ca.crt }
  KAFKA_SASL_PASSWORD_FILE: { secret: tercet, key: password }

order:
  env:
    TERCET_OAUTH_CLIENT_ID: order-service
    # Without it, a customer can order without the shop's shipping costs and taxes.
    ORDER_RESTRICT_CUSTOMERS: "true"
    # Without it, a customer can cancel any order that the warehouse has not reported.
    ORDER_CUSTOMER_CANCEL_HOURS: "1"
  files:
    TERCET_OAUTH_CLIENT_SECRET_FILE: { secret: tercet-oauth, key: order-service }
  autoscaling: { enabled: true }

payment:
  processor:
    readKey: { secret: tercet-stripe, key: read-key }
  webhooks:
    enabled: true
    ingress: { enabled: true, host: shop.example.com, tlsSecret: shop-tls }

console:
  pathPrefix: /tercet
  ingress: { enabled: true, host: admin.example.com, tlsSecret: admin-tls }

schedules:
  pushgatewayUrl: http://pushgateway.monitoring:9091
  audit: { enabled: true }
  fullAudit: { enabled: true }
  reconcile: { enabled: true }
  archive: { enabled: true, claim: tercet-archive }

test:
  env: { TERCET_OAUTH_CLIENT_ID: shop }
  files:
    TERCET_OAUTH_CLIENT_SECRET_FILE: { secret: tercet-oauth, key: shop }

networkPolicy:
  enabled: true
  shopFrom:
    - podSelector: { matchLabels: { app.kubernetes.io/name: shop } }
  ingressFrom:
    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: ingress } }
  monitoringFrom:
    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } }

prometheus:
  podMonitor: true
  rules: true
