# Lets Debezium publish the outboxes of docker-compose.yml: `make up RELAY=debezium`. See docs/operate/cdc.md.

x-postgres: &postgres
  command: [postgres, -c, wal_compression=lz4, -c, wal_level=logical]

x-service: &service
  environment: { OUTBOX_PUBLISHER: debezium }
  depends_on:
    connectors: { condition: service_completed_successfully }

x-job: &job
  image: tercet:${TERCET_PROFILE:-dev}
  pull_policy: never
  restart: "no"
  cap_drop: [ALL]
  environment:
    TOPIC_PREFIX: ${TERCET_COMPOSE_TOPIC_PREFIX:-tercet}
    ORDER_DATABASE_URL: postgres://order-db/order
    PAYMENT_DATABASE_URL: postgres://payment-db/payment
    INVENTORY_DATABASE_URL: postgres://inventory-db/inventory

services:
  order-db: *postgres
  payment-db: *postgres
  inventory-db: *postgres
  order-service: *service
  payment-service: *service
  inventory-service: *service
  tercet:
    environment: { KAFKA_CONNECT_URL: "http://connect:8083" }

  # Three jobs: print the SQL, run it, and register the connectors.
  connector-sql:
    <<: *job
    user: root
    command:
      - sh
      - -ec
      - for it in order payment inventory; do tercet outbox connector $$it --only sql >/sql/$$it.sql; done
    volumes: ["connector-sql:/sql"]
    depends_on:
      topics: { condition: service_completed_successfully }

  connector-roles:
    image: postgres:17
    restart: "no"
    environment: { PGUSER: postgres, PGPASSWORD: postgres }
    # The server keeps wal_level also without this file: with a slot and without that, it would not start.
    entrypoint:
      - sh
      - -ec
      - |
        for it in order payment inventory; do
          psql --quiet --set ON_ERROR_STOP=1 --host $$it-db --dbname $$it --file /sql/$$it.sql \
            --command "ALTER ROLE $${it}_debezium PASSWORD '$${it}_debezium'" \
            --command "ALTER SYSTEM SET wal_level = logical" \
            --command "ALTER SYSTEM SET max_slot_wal_keep_size = '2GB'" --command "SELECT pg_reload_conf()"
        done
    volumes: ["connector-sql:/sql:ro"]
    tmpfs: [/var/lib/postgresql/data]
    depends_on:
      connector-sql: { condition: service_completed_successfully }
      order-db: { condition: service_healthy }
      payment-db: { condition: service_healthy }
      inventory-db: { condition: service_healthy }

  connectors:
    <<: *job
    command:
      - sh
      - -ec
      - for it in order payment inventory; do tercet outbox connector $$it --register http://connect:8083; done
    depends_on:
      connector-roles: { condition: service_completed_successfully }
      connect: { condition: service_healthy }

  # Kafka Connect: http://localhost:8083/connectors?expand=status
  connect:
    image: tercet-connect
    pull_policy: never
    build: { context: ., dockerfile: deploy/debezium/Dockerfile }
    init: true
    restart: unless-stopped
    logging: { driver: json-file, options: { max-size: 10m, max-file: "3" } }
    environment:
      KAFKA_HEAP_OPTS: -Xms64m -Xmx512m
      ORDER_DEBEZIUM_PASSWORD: order_debezium
      PAYMENT_DEBEZIUM_PASSWORD: payment_debezium
      INVENTORY_DEBEZIUM_PASSWORD: inventory_debezium
    ports:
      - 127.0.0.1:${CONNECT_PORT:-8083}:8083
    healthcheck:
      test: [CMD, bash, -c, 'exec 3<>/dev/tcp/127.0.0.1/8083 && printf "GET /health HTTP/1.0\r\n\r\n" >&3 && head -n 1 <&3 | grep -q 200']
      interval: 15s
      timeout: 5s
      start_period: 180s
      start_interval: 1s
    tmpfs: [/mnt/shared/config, /etc/kafka/secrets, /var/lib/kafka/data]
    mem_limit: 1g
    depends_on:
      topics: { condition: service_completed_successfully }

volumes:
  connector-sql:
