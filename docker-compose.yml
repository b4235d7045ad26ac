# The whole system, without any configuration: `make up`, or `docker compose up -d --build --wait`.
#
# Every port is bound to the loopback interface. A variable changes it: `ORDER_GRPC_PORT=60051 make up`.
# The programs are built quickly, without optimisation. `export TERCET_PROFILE=release` gives the optimised ones.
# The passwords are those of migrations/roles.sql, and no call needs a credential: this is for local use only.
name: tercet

x-any: &any
  init: true
  restart: unless-stopped
  # Podman has this driver too.
  logging: { driver: json-file, options: { max-size: 10m, max-file: "3" } }

x-build: &build
  context: ${TERCET_BUILD_CONTEXT:-.}
  args:
    PROFILE: ${TERCET_PROFILE:-dev}

# The services and the operators' command are in one image, which `topics` builds.
x-ours: &ours
  <<: *any
  image: tercet:${TERCET_PROFILE:-dev}
  # Never pulled: on a registry, this name may belong to another project.
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 256m
  # Longer than the services' own shutdown limit: SHUTDOWN_GRACE_SECONDS, 20.
  stop_grace_period: 30s

x-health: &health
  interval: 15s
  timeout: 5s
  start_period: 90s
  start_interval: 1s

x-traces: &traces
  OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger:4317
  # In milliseconds. With the default of five seconds, a new order's trace would at first lack some services.
  OTEL_BSP_SCHEDULE_DELAY: 500

# A program must listen on all addresses of its container. Only the other containers and this machine reach those.
x-open: &open
  AUTH_INSECURE: unauthenticated

x-kafka: &kafka
  KAFKA_BROKERS: kafka:9092
  # Not the shell's TOPIC_PREFIX, which may be that of the demo or of another system.
  TOPIC_PREFIX: ${TERCET_COMPOSE_TOPIC_PREFIX:-tercet}
  TERCET_TAKE_OVER_TOPICS: ${TERCET_TAKE_OVER_TOPICS:-false}

x-postgres: &postgres
  <<: *any
  build: { context: ., dockerfile: deploy/compose/Dockerfile, target: postgres }
  # After a checkpoint, the log has a copy of each page that is changed.
  command: [postgres, -c, wal_compression=lz4]
  # Over TCP: while the init scripts run, the server only listens on its Unix socket. With the service's role: if a
  # script fails, the image skips all of them at its next start.
  healthcheck:
    <<: *health
    test:
      - CMD-SHELL
      - pg_isready --host=127.0.0.1 --username=postgres && psql "$$POSTGRES_DB" "$$POSTGRES_DB"_service --command=
  mem_limit: 384m
  stop_grace_period: 30s

services:
  order-service:
    <<: *ours
    command: [order-service]
    environment:
      ORDER_GRPC_ADDR: 0.0.0.0:50051
      ORDER_HTTP_ADDR: 0.0.0.0:8081
      ORDER_HTTP_HOSTS: order-service,host.docker.internal,${ORDER_HTTP_HOSTS:-localhost}
      ORDER_ADMIN_ADDR: 0.0.0.0:9101
      ORDER_DATABASE_URL: postgres://order_service:order_service@order-db/order
      ORDER_MIGRATE_URL: postgres://order_owner:order_owner@order-db/order
      ORDER_PAYMENT_URL: http://payment-service:50052
      ORDER_INVENTORY_URL: http://inventory-service:50053
      ORDER_SEED_DEMO: "true"
      <<: [*open, *kafka, *traces]
    ports:
      - 127.0.0.1:${ORDER_GRPC_PORT:-50051}:50051
      - 127.0.0.1:${ORDER_ADMIN_PORT:-9101}:9101
      - 127.0.0.1:${ORDER_HTTP_PORT:-8081}:8081
    healthcheck: { <<: *health, test: [CMD, order-service, healthcheck] }
    depends_on:
      order-db: { condition: service_healthy }
      topics: { condition: service_completed_successfully }

  payment-service:
    <<: *ours
    command: [payment-service]
    environment:
      PAYMENT_GRPC_ADDR: 0.0.0.0:50052
      PAYMENT_ADMIN_ADDR: 0.0.0.0:9102
      PAYMENT_DATABASE_URL: postgres://payment_service:payment_service@payment-db/payment
      PAYMENT_MIGRATE_URL: postgres://payment_owner:payment_owner@payment-db/payment
      PAYMENT_GATEWAY_URL: http://gateway-sim:8090
      PAYMENT_WEBHOOK_ADDR: 0.0.0.0:8091
      PAYMENT_WEBHOOK_SECRET: whsec_tercet
      <<: [*open, *kafka, *traces]
    ports:
      - 127.0.0.1:${PAYMENT_GRPC_PORT:-50052}:50052
      - 127.0.0.1:${PAYMENT_ADMIN_PORT:-9102}:9102
    healthcheck: { <<: *health, test: [CMD, payment-service, healthcheck] }
    depends_on:
      payment-db: { condition: service_healthy }
      topics: { condition: service_completed_successfully }

  inventory-service:
    <<: *ours
    command: [inventory-service]
    environment:
      INVENTORY_GRPC_ADDR: 0.0.0.0:50053
      INVENTORY_ADMIN_ADDR: 0.0.0.0:9103
      INVENTORY_DATABASE_URL: postgres://inventory_service:inventory_service@inventory-db/inventory
      INVENTORY_MIGRATE_URL: postgres://inventory_owner:inventory_owner@inventory-db/inventory
      INVENTORY_SEED_DEMO: "true"
      <<: [*open, *kafka, *traces]
    ports:
      - 127.0.0.1:${INVENTORY_GRPC_PORT:-50053}:50053
      - 127.0.0.1:${INVENTORY_ADMIN_PORT:-9103}:9103
    healthcheck: { <<: *health, test: [CMD, inventory-service, healthcheck] }
    depends_on:
      inventory-db: { condition: service_healthy }
      topics: { condition: service_completed_successfully }

  # The web console: http://localhost:8080. It waits for no service, and shows which one is down.
  console:
    <<: *ours
    command: [tercet, console]
    environment:
      CONSOLE_ADDR: 0.0.0.0:8080
      TERCET_ORDER_URL: http://order-service:50051
      TERCET_PAYMENT_URL: http://payment-service:50052
      TERCET_INVENTORY_URL: http://inventory-service:50053
      TERCET_JAEGER_URL: http://localhost:${JAEGER_PORT:-16686}
      <<: *open
    ports:
      - 127.0.0.1:${CONSOLE_PORT:-8080}:8080
    healthcheck: { <<: *health, test: [CMD, tercet, console, healthcheck] }

  # The card processor.
  gateway-sim:
    <<: *ours
    image: tercet-gateway-sim:${TERCET_PROFILE:-dev}
    build: { <<: *build, target: gateway-sim }
    command: [gateway-sim]
    environment:
      GATEWAY_ADDR: 0.0.0.0:8090
      GATEWAY_BROWSER_URL: http://localhost:${PAYMENT_GATEWAY_PORT:-8090}
      GATEWAY_DATA_DIR: /var/lib/gateway-sim
      GATEWAY_WEBHOOK_URL: http://payment-service:8091/webhooks/card-processor
      GATEWAY_WEBHOOK_SECRET: whsec_tercet
      <<: [*open, *traces]
    ports:
      - 127.0.0.1:${PAYMENT_GATEWAY_PORT:-8090}:8090
    volumes:
      - gateway-sim:/var/lib/gateway-sim
    healthcheck: { <<: *health, test: [CMD, gateway-sim, healthcheck] }

  order-db:
    <<: *postgres
    environment: { POSTGRES_DB: order, POSTGRES_PASSWORD: postgres }
    ports:
      - 127.0.0.1:${ORDER_DATABASE_PORT:-15432}:5432
    volumes:
      - order-db:/var/lib/postgresql/data

  payment-db:
    <<: *postgres
    environment: { POSTGRES_DB: payment, POSTGRES_PASSWORD: postgres }
    ports:
      - 127.0.0.1:${PAYMENT_DATABASE_PORT:-15433}:5432
    volumes:
      - payment-db:/var/lib/postgresql/data

  inventory-db:
    <<: *postgres
    environment: { POSTGRES_DB: inventory, POSTGRES_PASSWORD: postgres }
    ports:
      - 127.0.0.1:${INVENTORY_DATABASE_PORT:-15434}:5432
    volumes:
      - inventory-db:/var/lib/postgresql/data

  # No health check: `topics` succeeds only after Kafka has responded.
  kafka:
    <<: *any
    image: apache/kafka:4.3.1
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_LISTENERS: INSIDE://:9092,OUTSIDE://:19092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: INSIDE://kafka:9092,OUTSIDE://127.0.0.1:${KAFKA_PORT:-19092}
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      # There is only one broker.
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_HEAP_OPTS: -Xms256m -Xmx512m
    ports:
      - 127.0.0.1:${KAFKA_PORT:-19092}:19092
    volumes:
      - kafka:/var/lib/kafka/data
    # The image declares these volumes, which are not needed. Each start would create anonymous ones.
    tmpfs: [/mnt/shared/config, /etc/kafka/secrets]
    mem_limit: 1g
    stop_grace_period: 30s

  # Creates the topics and exits. All services wait for it.
  topics:
    <<: *ours
    build: { <<: *build, target: tercet }
    command: [tercet, topic, create]
    environment: *kafka
    restart: "no"
    depends_on: [kafka]

  # Traces: http://localhost:16686. Optional for all services.
  jaeger:
    <<: *any
    image: jaegertracing/jaeger:2.13.0
    # Traces are kept in memory: as many as fit into the limit below.
    command: ["--set=extensions.jaeger_storage.backends.some_storage.memory.max_traces=5000"]
    environment: { GOMEMLIMIT: 400MiB }
    ports:
      - 127.0.0.1:${JAEGER_PORT:-16686}:16686
      - 127.0.0.1:${JAEGER_OTLP_PORT:-4317}:4317
    mem_limit: 512m
    # It has no data to save, and a graceful stop takes ten seconds.
    stop_signal: SIGKILL

  # Metrics and alerts: http://localhost:9090, after `make up OBSERVABILITY=1`.
  prometheus:
    <<: *any
    profiles: [observability]
    build: { context: ., dockerfile: deploy/compose/Dockerfile, target: prometheus }
    command: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/prometheus, --storage.tsdb.retention.size=1GB]
    ports:
      - 127.0.0.1:${PROMETHEUS_PORT:-9090}:9090
    volumes:
      - prometheus:/prometheus
    mem_limit: 512m

  # The dashboard: http://localhost:3000, without signing in.
  grafana:
    <<: *any
    profiles: [observability]
    build: { context: ., dockerfile: deploy/compose/Dockerfile, target: grafana }
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/tercet.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
    ports:
      - 127.0.0.1:${GRAFANA_PORT:-3000}:3000
    mem_limit: 512m
    depends_on: [prometheus]

  # The tercet command, without a Rust installation: `docker compose run --rm tercet order list`.
  tercet:
    <<: *ours
    profiles: [cli]
    entrypoint: [tercet]
    # `reconcile` and `product import` sort large files there. A tmpfs would count as memory.
    volumes: [/tmp]
    environment:
      TERCET_ORDER_URL: http://order-service:50051
      TERCET_PAYMENT_URL: http://payment-service:50052
      TERCET_INVENTORY_URL: http://inventory-service:50053
      ORDER_DATABASE_URL: postgres://order_service:order_service@order-db/order
      PAYMENT_DATABASE_URL: postgres://payment_service:payment_service@payment-db/payment
      INVENTORY_DATABASE_URL: postgres://inventory_service:inventory_service@inventory-db/inventory
      ORDER_ADMIN_ADDR: order-service:9101
      PAYMENT_ADMIN_ADDR: payment-service:9102
      INVENTORY_ADMIN_ADDR: inventory-service:9103
      PAYMENT_GATEWAY_URL: http://gateway-sim:8090
      # `trace` prints the first for your browser, and asks the second whether Jaeger runs.
      TERCET_JAEGER_URL: http://localhost:${JAEGER_PORT:-16686}
      TERCET_JAEGER_CHECK_URL: http://jaeger:16686
      <<: *kafka
    restart: "no"

volumes:
  order-db:
  payment-db:
  inventory-db:
  gateway-sim:
  kafka:
  prometheus:
