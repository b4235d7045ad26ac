# The official images that docker-compose.yml runs, with Tercet's files.
#
# The files are copied and not mounted. A mounted file keeps the owner and the mode that it has in the clone, and these
# servers run as users of their own: after a clone under umask 027 they could not read it.
FROM postgres:17 AS postgres
COPY --chmod=644 migrations/roles.sql /docker-entrypoint-initdb.d/1-roles.sql
COPY --chmod=644 migrations/own.sql /docker-entrypoint-initdb.d/2-own.sql

# 755 from here on: a folder that COPY creates gets the same mode.
FROM prom/prometheus:v3.5.0 AS prometheus
COPY --chmod=755 observability/prometheus/prometheus.yml /etc/prometheus/prometheus.yml
COPY --chmod=755 deploy/helm/tercet/files/alerts.yml /etc/prometheus/alerts.yml

FROM grafana/grafana:12.2.1 AS grafana
COPY --chmod=755 observability/grafana/datasources.yml /etc/grafana/provisioning/datasources/tercet.yml
COPY --chmod=755 observability/grafana/dashboards.yml /etc/grafana/provisioning/dashboards/tercet.yml
COPY --chmod=755 observability/grafana/tercet.json /etc/grafana/dashboards/tercet.json
