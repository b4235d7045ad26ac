#!/usr/bin/env bash
# Checks that the package of each library has the licences, and compiles from its own files, as `cargo vendor` needs.
# With --licences it checks only the first, which takes seconds. With --alone each package gets only its own features,
# so the dependencies are built again for most packages.
set -euo pipefail
cd "$(dirname "$0")/.."

fail() { printf 'packages: %s\n' "$*" >&2; exit 1; }

names=()
for manifest in {proto,libs/*,libs/internal/*}/Cargo.toml; do
  name=$(awk -F '"' '/^name = / { print $2; exit }' "$manifest")
  files=$(cargo package --quiet --list --allow-dirty --exclude-lockfile --package "$name")
  for licence in LICENSE-*; do
    grep -qx "$licence" <<<"$files" || fail "$name lacks $licence: add a link to it in ${manifest%/*}"
  done
  names+=("$name")
done
[ "${1:-}" != --licences ] || exit 0

[ -L proto/LICENSE-MIT ] || fail "this clone has text files in place of links: clone it with core.symlinks=true"
mkdir -p "${CARGO_TARGET_DIR:=target}"
build=$(cd "$CARGO_TARGET_DIR" && pwd -P)
work=$build/packages
rm -rf "$work"
cargo fetch --locked
names+=(tercet-test-features)
package() { cargo package --quiet --offline --no-verify --allow-dirty --exclude-lockfile --target-dir "$work" "$@"; }
package "${names[@]/#/--package=}"

# Cargo's own verification takes the other packages from a temporary registry, and a registry's crate is cached by its
# version, which does not change with each commit here. So the packages are unpacked into a workspace instead.
printf '[workspace]\nresolver = "3"\nmembers = ["unpacked/*"]\n[patch.crates-io]\n' >"$work/Cargo.toml"
for name in "${names[@]}"; do
  mkdir -p "$work/unpacked/$name"
  tar -xzmf "$work/package/$name"-[0-9]*.crate --strip-components 1 -C "$work/unpacked/$name"
  echo "$name.path = \"unpacked/$name\"" >>"$work/Cargo.toml"
done
# With the same versions, profiles and features as in `make lint`, most dependencies are already built.
sed -n '/^\[profile/,$p' Cargo.toml >>"$work/Cargo.toml"
cp Cargo.lock "$work"
check() { cargo check --quiet --offline --manifest-path "$work/Cargo.toml" --target-dir "$build" "$@"; }
if [ "${1:-}" = --alone ]; then
  for name in "${names[@]}"; do
    echo "checking the package $name"
    check --package "$name"
  done
else
  check --workspace --features tercet-test-features/tests,tercet-test-features/service
fi
