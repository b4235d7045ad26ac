#!/usr/bin/env bash
# Compares the public Rust API with the releases, with cargo-semver-checks, and the migrations with the last release.
# Prints nothing if they are compatible. What it cannot see: docs/guides/checklists.md, "Rename something public".
set -euo pipefail
cd "$(dirname "$0")/.."

first=6f4737d second=d52e932
commits=$(scripts/releases.sh)
read -ra releases <<<"$commits"
published_by_first=(crash-point grpc-status idempotency inbox money outbox saga saga-postgres)

fail() { printf 'api-check: %s\n' "$*" >&2; exit 1; }
# A service refuses a database whose applied migration has another checksum, even if only a comment differs.
edited=$(git diff --name-only --no-renames --diff-filter=DM "${releases[0]}" -- 'migrations/*/*.sql')
[ -z "$edited" ] || fail "a released migration cannot change; add a new one instead: $edited"

scripts/setup.sh semver
home=~ # also where HOME is not set
cache=${TERCET_CACHE:-${XDG_CACHE_HOME:-$home/.cache}/tercet}
tool=$cache/bin/cargo-semver-checks

mkdir -p "${CARGO_TARGET_DIR:=target}/api" "$cache/api"
build=$(cd "$CARGO_TARGET_DIR" && pwd -P)
work=$build/api
# rustdoc's JSON is unstable. If cargo saw this variable, it would build the dependencies again.
printf '#!/bin/sh\nRUSTC_BOOTSTRAP=1 exec rustdoc "$@"\n' >"$work/rustdoc"
chmod +x "$work/rustdoc"

# document TREE FOLDER: writes the JSON of all libraries, each with what it re-exports from the others.
# `testing` is the only feature with public items that the workspace does not enable. With tokio's `test-util`,
# the dependencies are those of `make lint`. Cargo would take `tercet-sdk/testing` for a feature of a dev-dependency.
document() {
  local features=tokio/test-util,tercet-saga/testing
  if grep -qs '^testing = ' "$1/libs/sdk/Cargo.toml"; then features+=,testing; fi
  rm -rf "$2" "$work/doc"
  RUSTDOC=$work/rustdoc CARGO_BUILD_BUILD_DIR=$build CARGO_TARGET_DIR=$work \
    RUSTDOCFLAGS="-Zunstable-options --output-format json --document-private-items --document-hidden-items --cap-lints warn" \
    cargo doc --manifest-path "$1/Cargo.toml" --workspace --lib --no-deps --features $features \
    >"$work/cargo.log" 2>&1 || { cat "$work/cargo.log" >&2; fail "cannot document $1"; }
  cargo run --quiet --package tercet-api-inline -- "$work/doc"
  mv "$work/doc" "$2"
}

# implement_from_row TREE MODULE STRUCT: for the first release's outbox, because sqlx is built without its macros.
implement_from_row() {
  { git show "$first:libs/outbox/src/$2.rs" | sed -e 's/, FromRow)]/)]/' -e '/#\[sqlx(/d'
    echo "impl<'r, R: sqlx::Row> FromRow<'r, R> for $3 { fn from_row(_: &'r R) -> sqlx::Result<Self> { todo!() } }"
  } >"$1/libs/outbox/src/$2.rs"
}

# unpack COMMIT TREE
unpack() {
  local workspace=${1/$first/$second}
  mkdir "$2"
  git archive "$workspace" | tar -xm -C "$2"
  # With today's versions and profiles, the dependencies are already built. The version gives each release
  # artifacts of its own: cargo identifies a crate by its name, its version and its path inside the workspace.
  cp Cargo.lock "$2"
  git show "$workspace:Cargo.toml" | sed -e "/^version = /s/\"\$/+$1\"/" -e '/^\[profile/,$d' >"$2/Cargo.toml"
  sed -n '/^\[profile/,$p' Cargo.toml >>"$2/Cargo.toml"
  [ "$1" = $first ] || return 0
  # The first release's workspace would build the dependencies with other features. So its libraries are put
  # into the second's, whose other crates are emptied: they only select features.
  find "$2" -name lib.rs -exec cp /dev/null {} \;
  echo 'fn main() {}' >"$2/proto/build.rs"
  for library in "${published_by_first[@]}"; do
    rm -r "$2/libs/$library"
    git archive $first "libs/$library" | tar -xm -C "$2"
  done
  implement_from_row "$2" quarantine Quarantined
  implement_from_row "$2" row Row
}

# compare COMMIT BASELINE_JSON: prints the breaks that e2e/api-check.known does not list.
compare() {
  local crate status=0 found
  crate=$(basename "$2" .json)
  [ "$crate" != listings ] || return 0 # mini/ has no stable API
  [ -f "$work/current/$crate.json" ] || { echo "$1 $crate: the library was removed"; return; }
  "$tool" semver-checks --color never --release-type minor --baseline-rustdoc "$2" \
    --current-rustdoc "$work/current/$crate.json" >"$work/report" 2>&1 || status=$?
  found=$(awk -v at="$1 $crate" '/^--- / { lint = $2 == "failure" ? $3 : "" } /^$/ { listed = 0 }
    listed && lint && /^  [^ ]/ { print at, lint, substr($0, 3) } /^Failed in:/ { listed = 1 }' "$work/report")
  [ $status = 0 ] || [ -n "$found" ] || { cat "$work/report" >&2; fail "cargo-semver-checks failed for $crate"; }
  [ -z "$found" ] || grep -vFf <(sed -n 's/^\* / /p; /^[0-9a-f]/p' e2e/api-check.known) <<<"$found" || true
}

document . "$work/current"
# A release never changes, so all checkouts share its JSON, for as long as it is made in the same way and with the
# same dependencies.
key=$({ rustc --version; grep '^checksum' Cargo.lock; cat scripts/api-check.sh e2e/api-inline/src/main.rs; } | cksum | cut -d' ' -f1)
# Each release passed this check against the earlier ones, so a sample compares only with the last.
[ -z "${TERCET_SAMPLE:-}" ] || releases=("${releases[0]}")
for commit in "${releases[@]}"; do
  baseline=$cache/api/$commit-$key
  if [ ! -d "$baseline" ]; then
    rm -rf "${work:?}/$commit" "$cache/api/$commit"*
    unpack "$commit" "$work/$commit"
    CARGO_INCREMENTAL=0 document "$work/$commit" "$baseline.part"
    mv "$baseline.part" "$baseline"
    rm -r "${work:?}/$commit"
  fi
  if [ "$commit" != $first ]; then
    for json in "$baseline"/*.json; do compare "$commit" "$json"; done
  else
    for library in "${published_by_first[@]}"; do compare "$commit" "$baseline/tercet_${library//-/_}.json"; done
  fi
done >"$work/breaks"
[ -s "$work/breaks" ] || exit 0
cat "$work/breaks" >&2
fail "these changes break programs of a release. Keep the former names in compat.rs: docs/guides/checklists.md, \"Rename something public\""
