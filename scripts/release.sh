#!/usr/bin/env bash
# release.sh dist | release [ARCHIVE]: the two targets of these names.
set -euo pipefail
cd "$(dirname "$0")/.."
target=${CARGO_TARGET_DIR:-target}
name=tercet-$(uname -s | tr '[:upper:]' '[:lower:]')-$(uname -m)

# One program: it also runs the services, so the demo works wherever PostgreSQL is installed.
dist() {
  local folder=$target/release/$name
  scripts/setup.sh build
  ${CARGO:-cargo} build --release --locked --package tercet-cli
  rm -rf "$folder" && mkdir "$folder"
  cp "$target/release/tercet" README.md LICENSE-APACHE LICENSE-MIT "$folder"
  cp tools/spreadsheet/cldr/LICENSE "$folder/LICENSE-UNICODE"
  tar -czf "$name.tar.gz" -C "$target/release" "$name"
  echo "$name.tar.gz: unpack it and run $name/tercet demo"
}

release() {
  local folder=$target/dist version
  version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml)
  [ "${TAG:-v$version}" = "v$version" ] || { echo "TAG is $TAG, but Cargo.toml has the version $version" >&2; exit 2; }
  scripts/setup.sh helm
  [ $# = 1 ] || dist
  rm -rf "$folder" && mkdir -p "$folder"
  if [ $# = 1 ]; then cp "$1" "$folder/$name.tar.gz"; else mv "$name.tar.gz" "$folder"; fi
  tar -xzOf "$folder/$name.tar.gz" "$name/tercet" >"$folder/tercet"
  # The libraries of RHEL 9, the oldest system that the manual names for the archive.
  # shellcheck disable=SC2086 # one word for each library
  [[ $name != *linux* ]] || scripts/check-symbols.sh "$folder/tercet" ${SYMBOLS_MAX:-GLIBC_2.34 OPENSSL_3.0.0}
  rm "$folder/tercet"
  docker build --target tercet --tag "tercet:$version" "${TERCET_BUILD_CONTEXT:-.}"
  docker save "tercet:$version" | gzip >"$folder/tercet-image-$version.tar.gz"
  helm package deploy/helm/tercet --version "$version" --app-version "$version" --destination "$folder"
  cd "$folder" && $(command -v sha256sum || echo shasum -a 256) tercet-* >SHA256SUMS
}

declare -F -- "${1:-}" >/dev/null || { sed -n '2s/#/usage:/p' scripts/release.sh >&2; exit 2; }
"$@"
