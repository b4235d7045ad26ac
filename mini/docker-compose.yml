# The shop: `docker compose up -d --build --wait`. README.md says what to try.
# Its passwords are for your own machine only.

x-program: &program
  # `processor` builds this image. It is never pulled from a registry.
  image: ${COMPOSE_PROJECT_NAME}-programs
  pull_policy: never
  init: true
  healthcheck:
    test: [CMD, health]
    interval: 2s
    start_period: 60s

x-settings: &settings
  KAFKA_BROKERS: kafka:9092
  INSTANCE: only
  RUST_LOG: ${RUST_LOG:-info}
  OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger:4317
  # In milliseconds. With the default, a trace would be complete only after 5 s.
  OTEL_BSP_SCHEDULE_DELAY: 200

x-database: &database
  image: postgres:17
  environment: { POSTGRES_PASSWORD: postgres }
  healthcheck:
    # Over TCP, because a new server first runs with only its Unix socket.
    test: [CMD, pg_isready, --host=127.0.0.1, --username=postgres]
    interval: 2s
    start_period: 60s

services:
  order:
    <<: *program
    command: [order]
    environment:
      <<: *settings
      LISTEN_ADDR: 0.0.0.0:7101
      DATABASE_URL: postgres://postgres:postgres@order-db
      PAYMENT_ADDR: payment:7102
      INVENTORY_ADDR: inventory:7103
    ports: ["127.0.0.1:${ORDER_PORT:-7101}:7101"]
    depends_on:
      order-db: { condition: service_healthy }
      topics: { condition: service_completed_successfully }

  payment:
    <<: *program
    command: [payment]
    environment:
      <<: *settings
      LISTEN_ADDR: 0.0.0.0:7102
      DATABASE_URL: postgres://postgres:postgres@payment-db
      PROCESSOR_URL: http://processor:7100
      PROCESSOR_SECRET: sk_test_mini
    depends_on:
      payment-db: { condition: service_healthy }
      topics: { condition: service_completed_successfully }

  inventory:
    <<: *program
    command: [inventory]
    environment:
      <<: *settings
      LISTEN_ADDR: 0.0.0.0:7103
      DATABASE_URL: postgres://postgres:postgres@inventory-db
    depends_on:
      inventory-db: { condition: service_healthy }
      topics: { condition: service_completed_successfully }

  order-db: *database
  payment-db: *database
  inventory-db: *database

  # The card processor.
  processor:
    <<: *program
    build: .
    command: [processor]
    environment: { LISTEN_ADDR: "0.0.0.0:7100", RECORDS_FILE: /records/intents }
    # It lasts as long as the databases' volumes: until `docker compose down`.
    volumes: [/records]
    healthcheck:
      test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/7100"]
      interval: 2s
      start_period: 60s

  kafka:
    image: apache/kafka:4.3.1
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 1
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_HEAP_OPTS: -Xms256m -Xmx512m
    healthcheck:
      test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/9092"]
      interval: 2s
      start_period: 120s

  # Creates a topic for each program, and exits.
  topics:
    image: apache/kafka:4.3.1
    command:
      - sh
      - -ec
      - |
        for program in order payment inventory; do
          /opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka:9092 \
            --create --if-not-exists --topic shop.$$program
        done
    depends_on:
      kafka: { condition: service_healthy }

  # Traces: http://localhost:16686
  jaeger:
    image: jaegertracing/jaeger:2.13.0
    ports: ["127.0.0.1:${JAEGER_PORT:-16686}:16686"]
    # It has no data to save, and a graceful stop takes ten seconds.
    stop_signal: SIGKILL
