#!/usr/bin/env bash
# bench.sh FUNCTION: the benchmarks of the Makefile, and their builds. Its options are variables.
set -euo pipefail
cd "$(dirname "$0")/.."
cargo=${CARGO:-cargo}
mkdir -p "${CARGO_TARGET_DIR:-target}"
target=$(cd "${CARGO_TARGET_DIR:-target}" && pwd -P)

# Builds the services of another commit from the git history, and prints their folder.
base() {
  local commit source
  commit=$(git rev-parse --verify --quiet --short=7 "${BASE:-}^{commit}") || { echo "BASE=${BASE:-} is not a commit" >&2; exit 2; }
  source=$target/base/$commit
  [ -d "$source" ] || { mkdir -p "$source.part" && git archive "$commit" | tar -x -C "$source.part" && mv "$source.part" "$source"; }
  cd "$source" && CARGO_TARGET_DIR=target $cargo build --release --locked --bin={order,payment,inventory}-service --bin=gateway-sim &&
    echo "$source/target/release"
}

dbos() {
  command -v go >/dev/null || { echo "PEER=dbos needs Go 1.26 or newer: https://go.dev/dl" >&2; exit 1; }
  PEER=$target/release/dbos-peer
  nice -n 19 go build -C tools/harness/dbos -o "$PEER" .
}

# cargo_for_libraries COMMAND ARGUMENT…
cargo_for_libraries() {
  [ e2e/library-bench/Cargo.lock -nt Cargo.lock ] || cp Cargo.lock e2e/library-bench/
  $cargo "$1" --manifest-path e2e/library-bench/Cargo.toml --target-dir "$target" "${@:2}"
}

build_libraries() {
  $cargo build --package tercet-testbed
  cargo_for_libraries build --release --features "$(grep -qE 'sdk|sleepers' <<<"${SCENARIO:-}" && echo sdk)"
}

shop() {
  local programs=''
  [ -z "${BASE:-}" ] || programs=$(base)
  [ "${PEER:-}" != dbos ] || dbos
  $cargo build --release --package tercet-cli
  "$target/release/tercet" load "$@" --orders "${ORDERS:-3000}" --results "$target/bench" \
    ${PEER:+"--peer=$PEER"} ${programs:+"--base=$programs"} ${OLD_ORDERS:+"--old-orders=$OLD_ORDERS"} ${BACKLOG:+"--backlog=$BACKLOG"}
}

# shellcheck disable=SC2086 # lists of words
scenarios() {
  local name of_shop='' of_libraries='' all=${SCENARIO:-all}
  for name in ${all//,/ }; do
    case $name in sdk | sleepers | outbox) of_libraries+=" $name" ;; *) of_shop+=" --scenario=$name" ;; esac
  done
  # The arguments are for the libraries' benchmark, if it runs.
  [ -n "$of_libraries" ] || { shop $of_shop "$@"; return; }
  build_libraries
  [ -z "$of_shop" ] || shop $of_shop
  "$target/debug/testbed" exec -- "$target/release/library-bench" $of_libraries "$@"
}

# shellcheck disable=SC2086 # a list of words
relays() {
  scripts/setup.sh debezium
  for load in "--concurrency 1 --orders 300" "--rate 100 --seconds 20" "--concurrency 128 --orders 6000"; do
    for relay in relay debezium; do echo "== $relay $load"; "$target/release/tercet" load --relay $relay $load; done
  done
}

declare -F -- "${1:-}" >/dev/null || { sed -n '2s/#/usage:/p' scripts/bench.sh >&2; exit 2; }
"$@"
