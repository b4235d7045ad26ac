#!/usr/bin/env bash
# The linters and type checkers of `make lint`.
set -euo pipefail
cd "$(dirname "$0")/.."
cargo=${CARGO:-cargo}
has() { command -v "$1" >/dev/null || { echo "lint: skipped $2, because $1 is missing"; false; }; }
trap 'echo "lint: failed: $BASH_COMMAND" >&2' ERR

$cargo fmt --all --check
for package in examples/{trips,market} e2e/library-bench mini; do $cargo fmt --manifest-path "$package/Cargo.toml" --check; done
scripts/packages.sh --licences
# A service refuses a database whose applied migration has another checksum, even if only a comment differs.
releases=$(scripts/releases.sh)
edited=$(git diff --name-only --no-renames --diff-filter=DM "${releases%% *}" -- 'migrations/*/*.sql')
[ -z "$edited" ] || { echo "lint: a released migration cannot change; add a new one instead: $edited" >&2; exit 1; }
for part in shellcheck python storefront; do scripts/setup.sh $part; done
# The two that are left out are older than this check.
find .ci scripts deploy/test e2e/clients/run.sh -type f \( -name '*.sh' -o -path '.ci/*' \) \
  ! -name compose ! -name setup.sh -exec shellcheck {} +
if has go "gofmt, go vet and actionlint"; then
  for file in {tools/harness/dbos,e2e/clients/go}/main.go; do gofmt "$file" | diff -u "$file" -; done
  nice -n 19 go vet -C tools/harness/dbos .
  scripts/setup.sh actionlint
  actionlint
fi

# check_python FOLDER PYTHON MYPY_ARGUMENT…
check_python() (cd "$1" && $2 -m ruff format --check --no-cache && $2 -m ruff check --no-cache && $2 -m mypy "${@:3}")
(cd examples/python-inventory && example-python generate.py) || false
check_python examples/python-inventory example-python
check_python examples/storefront storefront-python
for folder in docs/book tools/spreadsheet/cldr; do check_python $folder storefront-python --strict --cache-dir /dev/null .; done
storefront-python -m ruff format --check --no-cache e2e/clients/python
storefront-python -m ruff check --no-cache e2e/clients/python
if has npm tsc; then
  (cd examples/storefront && npm install --silent --no-audit --no-package-lock --ignore-scripts && npm run --silent check) || false
fi

$cargo clippy --workspace --all-targets -- -D warnings
$cargo clippy --workspace --test mission -- -D warnings
$cargo clippy --manifest-path mini/Cargo.toml --target-dir "${CARGO_TARGET_DIR:-target}" --locked --all-targets -- -D warnings
