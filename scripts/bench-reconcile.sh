#!/usr/bin/env bash
# Measures the time and peak memory of `tercet reconcile`, with as many payments as rows. Needs psql and GNU time.
#
#   testbed exec -- scripts/bench-reconcile.sh target/release/tercet 1000000
set -euo pipefail
tercet=${1:?the tercet program}
rows=${2:?the number of rows}
server=${TERCET_TEST_POSTGRES_URL:?run this with: testbed exec --}
gnu_time=$(type -P gtime || echo /usr/bin/time)
"$gnu_time" --version >/dev/null 2>&1 || { echo "GNU time is missing (Debian: time, Homebrew: gnu-time)" >&2; exit 1; }
migrations=$(dirname "$0")/../migrations
database=bench_reconcile_$$
report=$(mktemp)
export PAYMENT_DATABASE_URL=${server%/*}/$database

sql() { psql -qX -v ON_ERROR_STOP=1 "$@"; }
edit_report() { sed "$1" "$report" >"$report.new"; mv "$report.new" "$report"; }
measure() { "$gnu_time" -q -f "$rows rows, $1: %e s, %U s of user CPU time, %M KiB" "$tercet" reconcile --dry-run --report "$report" "${@:2}"; }

trap 'rm "$report"; sql "$server" -c "DROP DATABASE IF EXISTS $database"' EXIT
sql "$server" -f "$migrations/roles.sql" -c "CREATE DATABASE $database"
cat "$migrations"/payment/*.sql | sql "$PAYMENT_DATABASE_URL" >/dev/null
echo "writing $rows payments and their report"
sql "$PAYMENT_DATABASE_URL" -v rows="$rows" >"$report" <<'SQL'
SET session_replication_role = replica; -- without the ledger's triggers, which is faster
INSERT INTO payments (payment_id, order_id, status, amount_minor, captured_minor, currency, version, gateway_intent_id)
SELECT gen_random_uuid(), gen_random_uuid(), 'CHARGED', n, n, 'EUR', 1, 'pi_' || md5(n::text)
  FROM generate_series(1, :rows) AS n;
INSERT INTO ledger_entries (payment_id, version, account, amount_minor, currency)
SELECT payment_id, 1, account, sign * amount_minor, currency
  FROM payments, (VALUES ('PROCESSOR', 1), ('ORDERS', -1)) AS sides (account, sign) ORDER BY payment_id;
VACUUM ANALYZE;
COPY (SELECT 'txn_' || md5(payment_id::text) AS balance_transaction_id,
             to_char(created_at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS') AS created_utc,
             currency, round(amount_minor / 100.0, 2) AS gross, 'charge' AS reporting_category,
             gateway_intent_id AS payment_intent_id, payment_id AS "payment_metadata[payment_id]"
        FROM payments) TO STDOUT (FORMAT csv, HEADER);
SQL

measure "all match" --from 2000-01-01 --until 2999-01-01
edit_report '1s/payment_metadata/ignored/'
measure "all match, without metadata" --from 2000-01-01 --until 2999-01-01
edit_report '1s/ignored/payment_metadata/; s/,EUR,/,EUR,1/'
measure "all differ, as JSON" --json >/dev/null || [ $? = 1 ]
