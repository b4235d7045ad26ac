#!/usr/bin/env bash
# Tests the system that `make up` has started, then with Debezium, then with TLS. The services' variables contain the
# addresses, and the defaults are those of docker-compose.yml.
set -euo pipefail
cd "$(dirname "$0")/.."
run() { ${CARGO:-cargo} test --workspace --test e2e -- --include-ignored "$@"; }

scripts/setup.sh grpcurl
docker compose up -d prometheus
# The tests of compose::file need no Docker, but programs that this target does not build.
TERCET_E2E_OUTSIDE=yes run compose:: endings:: --skip expired_reservation --skip compose::tls --skip compose::debezium \
  --skip compose::mini --skip compose::file --skip after_a_kill
TERCET_E2E_OUTSIDE=yes run compose::readme::order_is_confirmed_after_a_kill
make --no-print-directory up RELAY=debezium
TERCET_E2E_OUTSIDE=yes run compose::debezium
make --no-print-directory down up TLS=1
run compose::tls
${CARGO:-cargo} test --workspace --lib -- --ignored --nocapture local::docker:: | grep ' 1 passed'
