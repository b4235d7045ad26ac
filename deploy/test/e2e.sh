#!/usr/bin/env bash
# Installs the chart on the cluster that kubectl points to, and changes it while customers order.
# Usage: e2e.sh PREFIX, with the images of images.sh. KEEP=1 keeps its two namespaces.
set -euo pipefail
cd "$(dirname "$0")/../.."

prefix=${1:?usage: e2e.sh PREFIX}
namespace=tercet-e2e-$RANDOM
servers=$namespace-servers
services=(order payment inventory)
milliseconds_max=3000
share_min=20
work=$(mktemp -d)
counted=0
status=0

fail() { echo "k8s-e2e: $*" >&2; exit 1; }
k() { kubectl --namespace "$namespace" "$@"; }
h() { helm --namespace "$namespace" "$@"; }
tercet() { k exec deployment/tercet-toolbox -- tercet "$@"; }
pods() { k get pods --selector "app.kubernetes.io/component=$1" --output 'jsonpath={.items[*].metadata.name}'; }

# await WHAT COMMAND…
await() {
  local end=$((SECONDS + 300))
  until "${@:2}"; do
    [ $SECONDS -lt $end ] || fail "waited five minutes for $1"
    sleep 1
  done
}

finish() {
  local exit_code=$?
  [ $exit_code = 0 ] || k get pods,jobs >&2 || true
  rm -r "$work"
  if [ -n "${KEEP:-}" ]; then echo "kept: $namespace, $servers"; else kubectl delete namespace "$namespace" "$servers" --wait=false >/dev/null; fi
}

start_servers() {
  local service owner restricted
  kubectl --namespace "$servers" create secret generic postgres --from-literal "password=$(openssl rand -hex 16)"
  sed "s|PREFIX|$prefix|" deploy/test/servers.yaml | kubectl --namespace "$servers" apply --filename -
  kubectl --namespace "$servers" wait pods --all --for condition=Ready --timeout 5m
  sql() { kubectl --namespace "$servers" exec --stdin postgres -- psql --host /var/run/postgresql --quiet --set ON_ERROR_STOP=1 "$@"; }
  # As on a managed server: the setup has no superuser.
  sql --username postgres --command 'CREATE ROLE admin LOGIN CREATEROLE CREATEDB' </dev/null
  for service in "${services[@]}"; do
    owner=$(openssl rand -hex 16) restricted=$(openssl rand -hex 16)
    sql --username admin --dbname postgres --set "service=$service" \
      --set "owner_password=$owner" --set "service_password=$restricted" <migrations/setup.sql
    k create secret generic "tercet-$service-database" \
      --from-literal "url=postgres://${service}_service:$restricted@postgres.$servers/$service" \
      --from-literal "migrate-url=postgres://${service}_owner:$owner@postgres.$servers/$service"
  done
  k create secret generic tercet-stripe --from-literal api-key=sk_test_e2e
}

# deploy TAG REPLICAS
deploy() {
  h upgrade --install tercet deploy/helm/tercet --wait --timeout 10m --values deploy/test/values.yaml \
    --set "image.repository=$prefix/tercet,image.tag=$1,kafka.brokers=kafka.$servers:9092" \
    --set "payment.processor.url=http://gateway-sim.$servers:8090" \
    --set "order.replicas=$2,payment.replicas=$2,inventory.replicas=$2" >/dev/null
}

# No pod is starting or leaving.
is_settled() {
  ! k get pods --selector app.kubernetes.io/name=tercet --field-selector status.phase!=Succeeded --no-headers |
    grep -qv ' 1/1 *Running '
}

has_more_orders() { k logs customers >"$work/orders" && [ "$(wc -l <"$work/orders")" -ge "$1" ]; }

await_orders() {
  has_more_orders 0
  await "$1 orders" has_more_orders $(($(wc -l <"$work/orders") + $1))
}

# judge CHANGE: prints a row for the orders since the last one.
judge() {
  await "the pods" is_settled
  await_orders 40
  tail -n +$((counted + 1)) "$work/orders" | awk -v change="$1" -v limit=$milliseconds_max '
    $2 != "CONFIRMED" { failed++; print > "/dev/stderr" }
    $1 > slowest { slowest = $1 }
    END {
      is_bad = failed || slowest > limit
      printf "%-44s %6d %6d %6.1f s  %s\n", change, NR, failed, slowest / 1000, is_bad ? "FAILED" : "ok"
      exit is_bad
    }' || status=1
  counted=$(wc -l <"$work/orders")
}

# commands SERVICE PORT: a line for each pod, with the commands that it has answered.
commands() {
  local pod
  for pod in $(pods "$1"); do
    k get --raw "/api/v1/namespaces/$namespace/pods/$pod:$2/proxy/metrics" |
      awk '/^rpc_server_call_duration_seconds_count.*\/(ChargePayment|ReserveStock)"/ { sum += $NF } END { print sum + 0 }'
  done
}

# shares SERVICE PORT
shares() {
  commands "$@" >"$work/before"
  await_orders 150
  commands "$@" | paste "$work/before" - | awk -v service="$1" -v min=$share_min '
    { count[NR] = $2 - $1; sum += $2 - $1 }
    END {
      is_bad = NR != 3 || !sum
      for (pod = 1; pod <= NR && sum; pod++) {
        shares = shares sprintf(" %d %%", 100 * count[pod] / sum)
        if (100 * count[pod] / sum < min) is_bad = 1
      }
      printf "  %s, shares of %d commands:%s  %s\n", service, sum, shares, is_bad ? "FAILED" : "ok"
      exit is_bad
    }' || status=1
}

deploy/test/cluster-is-for-tests.sh
trap finish EXIT
{
  kubectl create namespace "$namespace"
  kubectl create namespace "$servers"
  kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted
  for it in "$namespace" "$servers"; do kubectl --namespace "$it" wait serviceaccount/default --for create; done
  echo "starting PostgreSQL, Kafka and the simulator" >&2
  start_servers
  echo "installing the last release" >&2
  deploy released 1
  tercet stock adjust MUG-STONE 1000000 --reason test --actor test 2>&1
  sed "s|PREFIX|$prefix|" deploy/test/customers.yaml | k apply --filename -
  k wait pod/customers --for condition=Ready --timeout 5m
} >/dev/null

printf '%-44s %6s %6s %8s\n' change orders failed slowest
judge "install the last release"
deploy current 1
judge "upgrade from it"
deploy current 3
judge "1 to 3 replicas"
shares payment 9102
shares inventory 9103
deploy current 1
judge "3 to 1 replicas"
deploy next 2
judge "upgrade to a newer schema, with 2 replicas"
h rollback tercet --wait --timeout 10m >/dev/null
judge "rollback, to 1 replica"
deploy current 2
judge "1 to 2 replicas"
for service in "${services[@]}"; do
  read -r pod _ <<<"$(pods "$service")"
  k delete pod "$pod" >/dev/null
  judge "delete a pod of $service"
done

k delete pod customers >/dev/null
h test tercet >/dev/null || { k logs tercet-test; fail "helm test failed"; }
echo "helm test: ok"
tercet audit --settle 10 | tail -n 3
[ $status = 0 ] || fail "a row says FAILED"
