#!/usr/bin/env bash
# Checks the chart without a cluster: it renders with our values, and refuses what is unsafe or misspelt.
set -euo pipefail
cd "$(dirname "$0")/../.."

# A copy, without the links that Flux would drop.
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
chart=$work/tercet
cp -RP deploy/helm/tercet "$work"
find "$chart" -type l -delete
servers=(--set "image.repository=localhost/tercet,kafka.brokers=kafka:9092")
no_choice=("${servers[@]}" --set-json 'networkPolicy.shopFrom=[]')
required=("${no_choice[@]}" --set env.AUTH_INSECURE=unauthenticated)
tokens=("${no_choice[@]}" --set env.AUTH_OIDC_ISSUER=https://id.example.com)
example=(--values deploy/examples/values.yaml)

fail() { echo "chart: $*" >&2; exit 1; }
render() { helm template tercet "$chart" "$@"; }

# refuses WORDS ARGUMENT…
refuses() {
  local said
  if said=$(render "${@:2}" 2>&1); then fail "accepted: ${*:2}"; fi
  [[ $said == *"$1"* ]] || fail "the refusal of ${*:2} lacks \"$1\": $said"
}

for values in deploy/test/values.yaml deploy/examples/values.yaml; do
  said=$(helm lint --strict "$chart" "${servers[@]}" --values $values 2>&1) || fail "$said"
done

objects=$(render "${example[@]}")
for kind in Deployment Job CronJob PodDisruptionBudget HorizontalPodAutoscaler Ingress NetworkPolicy PodMonitor PrometheusRule; do
  grep -qx "kind: $kind" <<<"$objects" || fail "the example's values make no $kind"
done
for text in ORDER_HTTP_ADDR 'containerPort: 8081' 'port: 8081'; do
  grep -q "$text" <<<"$objects" || fail "the JSON API lacks \"$text\""
done
if grep -F '0.0.0.0:' <<<"$objects"; then fail "a server listens only on IPv4"; fi
[ "$(grep -c 'expr: absent(tercet_job_finished' <<<"$objects")" = 4 ] || fail "a scheduled command that never runs has no alert"
if render "${example[@]}" --show-only templates/schedules.yaml | grep api-key; then
  fail "a scheduled command gets the key that can write"
fi
if render "${required[@]}" --show-only templates/deployments.yaml | grep migrate-url; then
  fail "a service gets its database's owner"
fi
objects=$(render "${required[@]}" --set payment.outboxPublisher=debezium --show-only templates/deployments.yaml)
[ "$(grep -c 'value: "debezium"' <<<"$objects")" = 1 ] || fail "payment.outboxPublisher does not reach exactly one service"

objects=$(render "${required[@]}" --set order.replicas=1,order.autoscaling.enabled=true --show-only templates/deployments.yaml)
[ "$(grep -c '^  replicas: 2' <<<"$objects")" = 3 ] || fail "autoscaling begins below its minimum"
if render "${example[@]}" --api-versions security.openshift.io/v1 | grep 10001; then
  fail "OpenShift would refuse a fixed id"
fi
for host in $(render "${required[@]}" --set grpcScheme=https | grep -o 'https://tercet-[a-z-]*' | sort -u); do
  grep -q "\`${host#https://}\`" docs/operate/deploy.md || fail "docs/operate/deploy.md does not say that a certificate needs the name $host"
done

render "${example[@]}" --namespace production --show-only templates/prometheus.yaml |
  sed -n '/^  groups:/,$s/^  //p' >"$work/rules.yml"
if sed -E 's/[[:alnum:]_]+[{]helm_release="tercet",namespace="production",/{/g' "$work/rules.yml" |
  grep -wE 'up|(tercet|rpc_server)_[[:alnum:]_]+'; then
  fail "a rule sees the metrics of other releases"
fi
cp deploy/test/rules.test.yml "$work"
said=$(promtool test rules "$work/rules.test.yml" 2>&1) || fail "$said"

refuses "image/repository" --set kafka.brokers=kafka:9092
refuses "PersistentVolumeClaim" "${required[@]}" --set schedules.archive.enabled=true
refuses "replica" "${required[@]}" --set order.replica=3
refuses "every visitor an operator" "${required[@]}" --set-json 'networkPolicy.ingressFrom=[]' \
  --set console.ingress.enabled=true,console.ingress.host=admin.example.com

refuses "AUTH_INSECURE=unauthenticated" "${no_choice[@]}"
refuses "AUTH_INSECURE=unauthenticated" "${no_choice[@]}" --set env.AUTH_INSECURE=plaintext-tokens
refuses "AUTH_INSECURE=unauthenticated" "${example[@]}" --set env.AUTH_OIDC_ISSUER=,console.ingress.enabled=false
refuses "payment-service has no authentication" "${required[@]}" --set payment.env.AUTH_INSECURE=
refuses "AUTH_INSECURE=plaintext-tokens" "${tokens[@]}"
refuses "AUTH_INSECURE=plaintext-tokens" "${tokens[@]}" --set env.AUTH_INSECURE=unauthenticated
refuses "grpcScheme=https" "${example[@]}" --set grpcScheme=http
refuses "CONSOLE_TLS_CERT_FILE" "${example[@]}" --set console.files.CONSOLE_TLS_CERT_FILE=null
refuses "console would get or send tokens" "${tokens[@]}" --set env.AUTH_INSECURE=plaintext-tokens,console.env.AUTH_INSECURE= \
  --set-json 'console.files.CONSOLE_TLS_CERT_FILE={"secret":"tls","key":"tls.crt"}'
refuses "console.ingress.tlsSecret" "${example[@]}" --set console.ingress.tlsSecret=
if render "${example[@]}" | grep AUTH_INSECURE; then fail "the example needs AUTH_INSECURE"; fi
objects=$(render "${tokens[@]}" --set env.AUTH_INSECURE=plaintext-tokens)
if grep ORDER_HTTP_HOSTS <<<"$objects"; then fail "a JSON port with tokens refuses the names of proxies"; fi
objects=$(render "${required[@]}" --namespace shop)
grep -q '"tercet-order,tercet-order.shop,' <<<"$objects" || fail "a JSON port without tokens refuses its Service's name"

[ "$(grep -cx 'kind: NetworkPolicy' <<<"$objects")" = 4 ] || fail "the NetworkPolicies are not on by default"
refuses "networkPolicy.shopFrom" "${servers[@]}" --set env.AUTH_INSECURE=unauthenticated
refuses "networkPolicy.ingressFrom" "${required[@]}" --set payment.webhooks.enabled=true
refuses "networkPolicy.monitoringFrom" "${required[@]}" --set prometheus.podMonitor=true
echo "chart: ok"
