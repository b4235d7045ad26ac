#!/bin/sh
# Commands as scripts used them with the first release (commit 6f4737d). They must work without a change:
# whatever has another name since keeps the one that is used here, too.
#
# Run by tests/it/released_commands.rs, which provides a system with one order service, and its variables.
set -eu
export TERCET_OUTPUT=json TERCET_TIMEOUT_SECONDS=30 LC_ALL=C
files=$(mktemp -d)
trap 'rm -rf "$files"' EXIT
answer=$files/answer
nothing=01a22e25-74f5-764f-9d7f-74b1eeaa7d93 # no id of anything
own=$(printf 01a22e25-74f5-764f-9d7f-%012d $$)

fail() { echo "$1" >&2; cat "$answer" >&2; exit 1; }
# exits CODE COMMAND…: runs it and keeps what it prints.
exits() {
    wanted=$1 code=0; shift
    "$@" >"$answer" 2>&1 || code=$?
    [ "$code" = "$wanted" ] || fail "exit code $code instead of $wanted: $*"
}
# has FIELD…: in the JSON of the last command.
has() { for field; do grep -q "\"$field\":" "$answer" || fail "no field $field"; done; }
# says TEXT…: anywhere in the output of the last command.
says() { for text; do grep -qF -- "$text" "$answer" || fail "no $text"; done; }
# value FIELD: of the last command, the first one.
value() { sed -n "s/^ *\"$1\": \"\{0,1\}\([^\",]*\).*/\1/p" "$answer" | head -n 1; }
# takes COMMAND FLAG…: parses them without doing it.
takes() { exits 0 "$@" --help; }
# reads CODE SERVICE VARIABLE…: exits with it if the value is not even text.
reads() {
    wrong=$1 service=$2; shift 2
    for variable; do exits "$wrong" env "$variable=$(printf '\377')" "$service" healthcheck; done
}

# Stock and products
exits 0 tercet product list --limit 1
has sku name currency unit_price_minor
sku=$(value sku)
exits 0 tercet stock adjust "$sku" 50 --reason delivery --id "$own"
exits 0 tercet stock shard "$sku" 4
has sku on_hand reserved available shards
exits 0 tercet stock shard "$sku" 1
exits 0 tercet stock list --limit 5

# Orders
exits 0 tercet order place --dry-run --customer ann --currency EUR "$sku=1"
exits 0 tercet order place --customer ann --card pm_card_visa --key "released-$$" "$sku=2"
has order_id customer_id state stage currency total_minor payment_method lines quantity unit_price_minor \
    saga_id payment_id reservation_id create_time update_time version
order=$(value order_id) saga=$(value saga_id) payment=$(value payment_id)
exits 0 tercet order watch "$order"
says '"state":"CONFIRMED"'
exits 0 tercet order list --customer ann --limit 1 --output jsonl
exits 0 tercet order place --customer ann --watch "$sku=900"
has cancel_reason reason message missing_lines requested available
says '"state":"CANCELLED"' '"reason":"OUT_OF_STOCK"'

# Payments
exits 0 tercet payment refund "$payment" 0.01 --reason "a scratch" --actor bob --id "$own"
has refund_id payment_id state currency amount_minor
exits 0 tercet payment get "$payment"
has payment_id order_id state currency captured_minor refunded_minor
exits 4 tercet payment doubt "$payment" --reason "the customer says so" --actor bob
says PAYMENT_STATE

# Sagas
exits 0 tercet saga list --status completed --step "" --limit 1
exits 0 tercet saga list --stuck --stuck-reason RESTORED
exits 0 tercet saga show "$order"
has saga_id kind definition_version status stuck_reason step direction attempt epoch version command_id \
    order_id failure_reason create_time update_time next_action_time trace_id log seq time entry detail \
    interventions
for verb in retry turn-back "close --order cancelled"; do
    # shellcheck disable=SC2086 # two words
    exits 4 tercet saga $verb "$saga" --reason late --actor bob --expected-version 1
done
exits 0 tercet bulk turn-back --older-than 1h --dry-run
exits 0 tercet order cancel "$order" --key "released-cancel-$$" --watch
has cancel_saga_id

# Messages and events
exits 0 tercet inbox list --all --limit 1
exits 3 tercet inbox show 999999
exits 3 tercet inbox redrive 999999 --reason fixed --actor bob
exits 0 tercet outbox list
exits 3 tercet outbox requeue "$nothing" --reason fixed --actor bob
exits 3 tercet outbox discard "$nothing" --reason broken --actor bob
exits 0 tercet topic create --brokers "$KAFKA_BROKERS" --topic-prefix "$TOPIC_PREFIX"
has topics

# What is wrong
exits 0 tercet why "$order"
has asked kind order_id cause sentence evidence fact source next advice also took_ms within_ms
exits 0 tercet trace "$order" --jaeger-url "$PAYMENT_GATEWAY_URL"
has order_id trace_id url
exits 0 tercet audit --settle 600 --skip-topics --metrics "$files/metrics"
has clean scope orders in_flight payments reservations events settle_seconds verdicts invariant promise \
    findings skipped
grep -q '^tercet_audit_violations{invariant="' "$files/metrics"
curl -s "$PAYMENT_GATEWAY_URL/sim/settlement" >"$files/report"
exits 0 tercet reconcile --report "$files/report" --dry-run --metrics "$files/metrics" \
    --from 2000-01-01T00:00:00Z --until 2000-01-02T00:00:00Z
has clean counts other_lines totals here_minor there_minor differences
exits 0 tercet doctor --for running --disk-min-mib 0 --skew-max-ms 60000 --folder "$files"
has problems warnings checks way name level found remedy

# Exit codes and errors
exits 2 tercet order place
exits 3 tercet order get "$nothing"
exits 4 tercet order place --customer ann NO-SUCH-THING=1
has error kind message details where advice
says '"kind":"REFUSED"'
exits 5 tercet order list --json --timeout 1 --order-url "http://$CLOSED_ADDRESS"

# On a development machine
takes tercet demo --keep --broker kafka --kafka-brokers a:1 --postgres-url postgres://a
says TERCET_DEMO_KAFKA_BROKERS TERCET_DEMO_POSTGRES_URL
takes tercet load --orders 9 --concurrency 3 --floor --kafka-brokers a:1 --postgres-url postgres://a
says TERCET_LOAD_KAFKA_BROKERS TERCET_LOAD_POSTGRES_URL
takes tercet broker --port 0 --topic-prefix a
says TERCET_BROKER_PORT TOPIC_PREFIX

# Services
common="--migrate off --kafka-brokers a:1 --topic-prefix a --instance-id a --log-format json
    --shutdown-grace-seconds 9 --database-url postgres://a --migrate-url postgres://a
    --database-connections 9 --grpc-addr 127.0.0.1:0 --admin-addr 127.0.0.1:0"
# shellcheck disable=SC2086 # many words
{
    takes order-service $common --payment-url http://a --inventory-url http://a --topic-retention-hours 9 \
        --hold-ttl-seconds 9 --allow-short-hold --reserve-budget-seconds 9 --charge-budget-seconds 9 \
        --saga-budget-seconds 9 --no-ack-first-ms 9 --gateway-timeout-ms 9 --resolve-after-ms 9 \
        --watchers-max 9 --seed-demo
    takes payment-service $common --gateway-url http://a --gateway-key a --gateway-timeout-ms 99 \
        --resolve-after-ms 99
    takes inventory-service $common --hold-max-seconds 9 --sweep-interval-ms 99 --seed-demo
    takes gateway-sim --addr 127.0.0.1:0 --data-dir a --instance-id a --log-format json --key-ttl-seconds 9 \
        --slow-ms 9 --late-ms 9 --pending-ms 9 --hang-ms 9
}
common="KAFKA_BROKERS TOPIC_PREFIX INSTANCE_ID LOG_FORMAT SHUTDOWN_GRACE_SECONDS"
for service in order payment inventory; do
    exits 0 "$service-service" healthcheck
    name=$(echo "$service" | tr a-z A-Z)
    # shellcheck disable=SC2086 # many words
    reads 64 "$service-service" $common "${name}_GRPC_ADDR" "${name}_ADMIN_ADDR" "${name}_DATABASE_URL" \
        "${name}_MIGRATE_URL" "${name}_MIGRATE" "${name}_DATABASE_CONNECTIONS"
done
reads 64 order-service ORDER_PAYMENT_URL ORDER_INVENTORY_URL ORDER_HOLD_TTL_SECONDS \
    ORDER_ALLOW_SHORT_HOLD ORDER_RESERVE_BUDGET_SECONDS ORDER_CHARGE_BUDGET_SECONDS \
    ORDER_SAGA_BUDGET_SECONDS ORDER_NO_ACK_FIRST_MS PAYMENT_GATEWAY_TIMEOUT_MS PAYMENT_RESOLVE_AFTER_MS \
    ORDER_WATCHERS_MAX ORDER_SEED_DEMO
reads 64 payment-service PAYMENT_GATEWAY_URL PAYMENT_GATEWAY_KEY PAYMENT_GATEWAY_TIMEOUT_MS \
    PAYMENT_RESOLVE_AFTER_MS
reads 64 inventory-service INVENTORY_HOLD_MAX_SECONDS INVENTORY_SWEEP_INTERVAL_MS INVENTORY_SEED_DEMO
reads 2 gateway-sim GATEWAY_ADDR INSTANCE_ID LOG_FORMAT GATEWAY_KEY_TTL_SECONDS GATEWAY_SLOW_MS GATEWAY_LATE_MS \
    GATEWAY_PENDING_MS GATEWAY_HANG_MS

# Metrics and probes
exits 0 curl -s "http://$ORDER_ADMIN_ADDR/readyz"
has checks name ready
# Some are measured every ten seconds, the lag when the broker has answered.
tries=0
until exits 0 curl -s "http://$ORDER_ADMIN_ADDR/metrics" && grep -q '^tercet_inbox_lag' "$answer" &&
    grep -q '^tercet_dead_letters' "$answer" || [ $((tries += 1)) = 60 ]; do sleep 1; done
says rpc_server_call_duration_seconds_bucket rpc_client_call_duration_seconds_bucket tercet_build_info \
    tercet_breaker tercet_db_commits_total tercet_sagas tercet_saga_duration_seconds_bucket \
    tercet_saga_step_attempts_total tercet_outbox_pending tercet_outbox_oldest_pending_seconds \
    tercet_outbox_quarantined tercet_outbox_leased_partitions tercet_outbox_published_total \
    tercet_outbox_publish_duration_seconds_bucket tercet_inbox_messages_total tercet_inbox_lag \
    tercet_inbox_process_duration_seconds_bucket tercet_dead_letters
