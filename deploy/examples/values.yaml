# The chart's values for cloudnative-pg.yaml and strimzi.yaml in the same namespace, with every optional object.
# The URLs in the databases' Secrets have the host postgres-rw.
image:
  repository: registry.example.com/tercet

kafka:
  brokers: kafka-kafka-bootstrap:9093

# Each Secret NAME-tls has a certificate, for example from cert-manager. docs/operate/deploy.md lists their names.
grpcScheme: https

env:
  PGSSLMODE: verify-full
  KAFKA_SECURITY_PROTOCOL: SASL_SSL
  KAFKA_SASL_MECHANISM: SCRAM-SHA-512
  KAFKA_SASL_USERNAME: tercet
  AUTH_OIDC_ISSUER: https://login.example.com/realms/shop
  AUTH_JWT_ROLES_CLAIM: realm_access.roles
  # The id of the service account of the client order-service, which is the `sub` of its tokens.
  AUTH_ORCHESTRATOR: SERVICE_ACCOUNT_ID
files:
  PGSSLROOTCERT: { secret: postgres-ca, key: ca.crt }
  KAFKA_SSL_CA_LOCATION: { secret: kafka-cluster-ca-cert, key: ca.crt }
  KAFKA_SASL_PASSWORD_FILE: { secret: tercet, key: password }
  GRPC_TLS_CA_FILE: { secret: tercet-ca, key: ca.crt }

order:
  env:
    TERCET_OAUTH_CLIENT_ID: order-service
  files:
    TERCET_OAUTH_CLIENT_SECRET_FILE: { secret: tercet-oauth, key: order-service }
    GRPC_TLS_CERT_FILE: { secret: tercet-order-tls, key: tls.crt }
    GRPC_TLS_KEY_FILE: { secret: tercet-order-tls, key: tls.key }
  autoscaling: { enabled: true }

inventory:
  files:
    GRPC_TLS_CERT_FILE: { secret: tercet-inventory-tls, key: tls.crt }
    GRPC_TLS_KEY_FILE: { secret: tercet-inventory-tls, key: tls.key }

payment:
  files:
    GRPC_TLS_CERT_FILE: { secret: tercet-payment-tls, key: tls.crt }
    GRPC_TLS_KEY_FILE: { secret: tercet-payment-tls, key: tls.key }
  processor:
    readKey: { secret: tercet-stripe, key: read-key }
  webhooks:
    enabled: true
    ingress: { enabled: true, host: shop.example.com, tlsSecret: shop-tls }

console:
  pathPrefix: /tercet
  files:
    CONSOLE_TLS_CERT_FILE: { secret: admin-tls, key: tls.crt }
    CONSOLE_TLS_KEY_FILE: { secret: admin-tls, key: tls.key }
  ingress:
    enabled: true
    host: admin.example.com
    tlsSecret: admin-tls
    # Each ingress controller has its own way to say that the pod speaks HTTPS.
    annotations: { nginx.ingress.kubernetes.io/backend-protocol: HTTPS }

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
  shopFrom:
    - podSelector: { matchLabels: { app.kubernetes.io/name: shop } }
  ingressFrom:
    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: ingress } }
  monitoringFrom:
    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } }

prometheus:
  podMonitor: true
  rules: true
