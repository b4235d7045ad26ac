#!/usr/bin/env bash
# Checks the chart without a cluster: it renders with our values, and refuses what is unsafe or misspelt.
set -euo pipefail
cd "$(dirname "$0")/../.."

chart=deploy/helm/tercet
required=(--set "image.repository=localhost/tercet,kafka.brokers=kafka:9092")

fail() { echo "chart: $*" >&2; exit 1; }
render() { helm template tercet $chart "$@" 2> >(grep -v 'symbolic link' >&2); }

# refuses WORDS ARGUMENT…
refuses() {
  local said
  if said=$(helm template tercet $chart "${@:2}" 2>&1); then fail "accepted: ${*:2}"; fi
  [[ $said == *"$1"* ]] || fail "the refusal of ${*:2} lacks \"$1\": $said"
}

for values in deploy/test/values.yaml deploy/examples/values.yaml; do
  said=$(helm lint --strict $chart "${required[@]}" --values $values 2>&1) || fail "$said"
done

objects=$(render --values deploy/examples/values.yaml)
for kind in Deployment Job CronJob PodDisruptionBudget HorizontalPodAutoscaler Ingress NetworkPolicy PodMonitor PrometheusRule; do
  grep -qx "kind: $kind" <<<"$objects" || fail "the example's values make no $kind"
done
[ "$(grep -c 'expr: absent(tercet_job_finished' <<<"$objects")" = 4 ] || fail "a scheduled command that never runs has no alert"
if render --values deploy/examples/values.yaml --show-only templates/schedules.yaml | grep api-key; then
  fail "a scheduled command gets the key that can write"
fi
if render "${required[@]}" --show-only templates/deployments.yaml | grep migrate-url; then
  fail "a service gets its database's owner"
fi
objects=$(render "${required[@]}" --set payment.outboxPublisher=debezium --show-only templates/deployments.yaml)
[ "$(grep -c 'value: "debezium"' <<<"$objects")" = 1 ] || fail "payment.outboxPublisher does not reach exactly one service"

refuses "image/repository" --set kafka.brokers=kafka:9092
refuses "PersistentVolumeClaim" "${required[@]}" --set schedules.archive.enabled=true
refuses "replica" "${required[@]}" --set order.replica=3
refuses "every visitor an operator" "${required[@]}" --set console.ingress.enabled=true,console.ingress.host=admin.example.com
echo "chart: ok"
