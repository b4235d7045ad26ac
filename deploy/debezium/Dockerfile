# Kafka Connect, which Kafka's image contains, with Debezium's connector for PostgreSQL as it is released.
FROM debian:bookworm-slim AS plugin
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates maven
COPY libs/testbed/debezium-pom.xml /pom.xml
RUN mvn --quiet --batch-mode --file /pom.xml dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=/debezium

FROM apache/kafka:4.3.1
COPY --from=plugin /debezium /opt/plugins/debezium
COPY --chmod=644 deploy/debezium/worker.properties /etc/connect.properties
CMD ["/opt/kafka/bin/kafka-run-class.sh", "org.apache.kafka.connect.cli.ConnectDistributed", "/etc/connect.properties"]
