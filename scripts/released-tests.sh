#!/usr/bin/env bash
# Runs a release's tests of the services, the SDK and the commands against today's crates and programs. They guard
# `compat`, which today's tests do not use, and behaviour whose test was changed with it. They are built with today's
# dev-dependencies. Arguments go to the test programs.
set -euo pipefail
cd "$(dirname "$0")/.."

releases=$(scripts/releases.sh)
last=${releases%% *}
# Later releases have most tests of the services inside the crates. So this one's stay in use, beside the last release's.
last_with_public_tests=289cc002
# The end-to-end modules about commands and the SDK.
modules='archive|audit|audit_without_system|catalogue|dead_ends|dead_letters|doctor|every_command|onboarding'
modules+='|own_database|own_outbox|own_saga|recover|settlement|why|wrong_urls'

# A test may be skipped for only these two reasons.
skipped=(
  # It reads the sources.
  error_pages::
  follow_one_order::
  explain::every_code_in_the_sources_is_explained
  # It expects a wrong result. Here: each repeat of a refused undo called the card processor again, without a backoff.
  refund_payment::refused_refund_is_reported_once_and_retried
)

# They lie beside today's tests while this runs, because in a copy of the workspace every crate would be built again.
remove() { rm -rf {services/*,libs/sdk,tools/tercet,e2e}/tests/from_release_*; }
trap remove EXIT
remove

# extract COMMIT FOLDER TO. The files get the commit's time, so a second run builds nothing.
extract() {
  local slashes=${2//[!\/]/}
  mkdir -p "$3"
  git archive "$1" "$2" | tar -xf - -C "$3" --strip-components $((${#slashes} + 1))
}

# edit FILE SCRIPT, which keeps that time.
edit() {
  sed "$2" "$1" >"$1.new"
  touch -r "$1" "$1.new"
  mv "$1.new" "$1"
}

for commit in "$last" $last_with_public_tests; do
  for tests in $(git ls-tree -rd --name-only "$commit" services | grep -x 'services/[^/]*/tests/it'); do
    folder=${tests%/it}/from_release_crate_$commit
    extract "$commit" "$tests" "$folder"
    # A part of the fixture may be in src/tests, and must then be the release's too.
    if grep -q '"../../src/tests/' "$folder/main.rs"; then
      extract "$commit" "${tests%/tests/it}/src/tests" "$folder/src_tests"
      edit "$folder/main.rs" 's,"../../src/tests/,"src_tests/,'
    fi
  done
done
# Release 0.1.10 has added `.at.PLACE` to the `client.id`, so no program can have the form of both releases.
edit services/order/tests/from_release_crate_$last_with_public_tests/service.rs \
  's/it.client_id()/&.split(".at.").next().unwrap()/'
for package in libs/sdk tools/tercet; do
  extract "$last" $package/tests/it "$package/tests/from_release_crate_$last"
done
extract "$last" e2e/tests/it "e2e/tests/from_release_e2e_$last"

# --workspace resolves the features of `make test`.
run() { cargo test --workspace --no-fail-fast --test "from_release_$1*" "${@:2}"; }

run '' --no-run
status=0
run crate -- "${skipped[@]/#/--skip=}" "$@" || status=$?
listed=$(run e2e -- "${skipped[@]/#/--skip=}" "$@" --list)
names=$(sed -En "s/^(($modules)::.*): test$/\1/p" <<<"$listed")
[ -n "$names" ] || [ $# -gt 0 ] || { echo "the release has no test in: $modules" >&2; exit 1; }
# shellcheck disable=SC2086 # one word for each test
[ -z "$names" ] || run e2e -- "$@" --exact $names || status=$?
exit $status
