# Adds TLS and JWTs to docker-compose.yml: `make up TLS=1`. See docs/operate/access.md.

x-files: &files [./.run/tls/files:/tls:ro]

x-client: &client
  GRPC_TLS_CA_FILE: /tls/ca.pem
  PGSSLMODE: verify-full
  PGSSLROOTCERT: /tls/ca.pem
  KAFKA_SECURITY_PROTOCOL: SSL
  KAFKA_SSL_CA_LOCATION: /tls/ca.pem
  KAFKA_SSL_CERTIFICATE_LOCATION: /tls/tls.crt
  KAFKA_SSL_KEY_LOCATION: /tls/tls.key
  PAYMENT_GATEWAY_URL: https://gateway-sim:8090
  PAYMENT_GATEWAY_CA_FILE: /tls/ca.pem
  OTEL_EXPORTER_OTLP_ENDPOINT: https://jaeger:4317
  OTEL_EXPORTER_OTLP_CERTIFICATE: /tls/ca.pem

x-server: &server
  <<: *client
  GRPC_TLS_CERT_FILE: /tls/tls.crt
  GRPC_TLS_KEY_FILE: /tls/tls.key
  AUTH_JWKS_FILE: /tls/jwks.json
  AUTH_INSECURE: ""

# PostgreSQL requires a key that only it can read.
x-postgres: &postgres
  volumes: *files
  entrypoint:
    - sh
    - -ec
    - |
      install --owner=postgres --mode=600 /tls/tls.key /run/tls.key
      printf 'local all all trust\nhostssl all all all scram-sha-256\n' >/run/pg_hba.conf
      exec docker-entrypoint.sh postgres -c hba_file=/run/pg_hba.conf \
        -c ssl=on -c ssl_cert_file=/tls/tls.crt -c ssl_key_file=/run/tls.key

services:
  order-service:
    volumes: *files
    secrets: [service-token]
    environment:
      <<: *server
      ORDER_PAYMENT_URL: https://payment-service:50052
      ORDER_INVENTORY_URL: https://inventory-service:50053
      TERCET_TOKEN_FILE: /run/secrets/service-token

  payment-service:
    volumes: *files
    environment: *server

  inventory-service:
    user: "20002:0" # the images run under any user id
    volumes: *files
    environment: *server

  # It has no token: each person signs in with their own.
  console:
    volumes: *files
    environment:
      AUTH_INSECURE: plaintext-tokens # from a browser on this machine
      GRPC_TLS_CA_FILE: /tls/ca.pem
      TERCET_ORDER_URL: https://order-service:50051
      TERCET_PAYMENT_URL: https://payment-service:50052
      TERCET_INVENTORY_URL: https://inventory-service:50053

  gateway-sim:
    volumes: *files
    environment:
      <<: *client
      GATEWAY_ADDR: 127.0.0.1:8089 # for the health check
      GATEWAY_BROWSER_URL: https://localhost:${PAYMENT_GATEWAY_PORT:-8090}
      GATEWAY_TLS_ADDR: 0.0.0.0:8090
      GATEWAY_TLS_CERT_FILE: /tls/tls.crt
      GATEWAY_TLS_KEY_FILE: /tls/tls.key

  order-db: *postgres
  payment-db: *postgres
  inventory-db: *postgres

  kafka:
    volumes: *files
    environment:
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:SSL,OUTSIDE:SSL,CONTROLLER:SSL
      KAFKA_SSL_KEYSTORE_TYPE: PEM
      KAFKA_SSL_KEYSTORE_LOCATION: /tls/kafka.pem
      KAFKA_SSL_TRUSTSTORE_TYPE: PEM
      KAFKA_SSL_TRUSTSTORE_LOCATION: /tls/ca.pem
      KAFKA_SSL_CLIENT_AUTH: required

  topics:
    volumes: *files
    environment: *client

  jaeger:
    volumes: *files
    command:
      - --set=extensions.jaeger_storage.backends.some_storage.memory.max_traces=5000
      - --set=receivers.otlp.protocols.grpc.tls.cert_file=/tls/tls.crt
      - --set=receivers.otlp.protocols.grpc.tls.key_file=/tls/tls.key

  tercet:
    volumes: *files
    secrets: [operator-token]
    environment:
      <<: *client
      TERCET_ORDER_URL: https://order-service:50051
      TERCET_PAYMENT_URL: https://payment-service:50052
      TERCET_INVENTORY_URL: https://inventory-service:50053
      TERCET_TOKEN_FILE: /run/secrets/operator-token

secrets:
  service-token: { file: .run/tls/service.jwt }
  operator-token: { file: .run/tls/operator.jwt }
