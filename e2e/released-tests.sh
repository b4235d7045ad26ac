#!/usr/bin/env bash
# Runs the services' tests of a release against today's crates, in a copy under target. Today's tests do not use
# `compat`, so these guard it. They are built with today's dev-dependencies. Arguments go to the test programs.
set -euo pipefail
cd "$(dirname "$0")/.."

releases=$(e2e/releases.sh)
# Later releases have most of their tests inside the crates. So this one's stay in use, beside the last release's.
last_with_public_tests=289cc002

skipped=(
  # They compare the sources with the manual, and both have changed.
  error_pages::
  follow_one_order::
  # It expects each repeat of a refused undo to end the backoff. Now only an operator's retry does.
  refund_payment::refused_refund_is_reported_once_and_retried
  # It takes a `client.id` for the instance id. Now the database's place follows that.
  service::leaving_instance_keeps_no_partition_and_no_lease
)

mkdir -p "${CARGO_TARGET_DIR:=target}"
build=$(cd "$CARGO_TARGET_DIR" && pwd -P)
work=$build/released-tests
rm -rf "$work/source"
mkdir -p "$work/source"
# With uncommitted changes, so a listed file may be deleted.
git ls-files -z --cached --others --exclude-standard |
  while IFS= read -rd '' file; do [ ! -e "$file" ] || printf '%s\0' "$file"; done |
  tar -cf - --null -T - | tar -xmf - -C "$work/source"
# The copy shares the build folder, where the dependencies are already built. Cargo identifies a crate by its name, its
# version and its path inside the workspace, so with the same version it would overwrite the working tree's artifacts.
sed '/^version = /s/"$/+released"/' Cargo.toml >"$work/source/Cargo.toml"

for commit in $(git rev-parse "${releases%% *}" $last_with_public_tests | uniq); do
  for tests in $(git ls-tree -rd --name-only "$commit" services | grep -x 'services/[^/]*/tests/it'); do
    folder=$work/source/${tests%/it}/released_${commit:0:8}
    mkdir -p "$folder"
    git archive "$commit:$tests" | tar -xmf - -C "$folder"
  done
done
# They may include a part of their fixture from src/tests, which must then be the release's too.
for tests in $(git ls-tree -rd --name-only "${releases%% *}" services | grep -x 'services/[^/]*/src/tests'); do
  git archive "${releases%% *}" "$tests" | tar -xmf - -C "$work/source"
done

# --workspace resolves the features of `make test`. The target folder keeps the copy's programs out of target/debug.
CARGO_BUILD_BUILD_DIR=$build CARGO_TARGET_DIR=$work/target RUST_TEST_THREADS=${RUST_TEST_THREADS:-4} \
  cargo test --manifest-path "$work/source/Cargo.toml" --workspace --test 'released_*' --no-fail-fast -- \
  "${skipped[@]/#/--skip=}" "$@"
