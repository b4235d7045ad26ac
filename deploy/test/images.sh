#!/usr/bin/env bash
# Builds the images of `make k8s-e2e` with Docker, from committed sources:
#   PREFIX/tercet:released   the last release
#   PREFIX/tercet:current    HEAD
#   PREFIX/tercet:next       HEAD with one more migration for each service
#   PREFIX/tercet-gateway-sim:current
# Usage: images.sh PREFIX [LOADER…]. The loader gets each image's name, such as `kind load docker-image` or `docker push`.
set -euo pipefail
cd "$(dirname "$0")/../.."

released=bbbda490
prefix=${1:?usage: images.sh PREFIX [LOADER…]}
loader=("${@:2}")
source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT

unpack() { find "$source" -mindepth 1 -delete && git archive "$1" | tar -x -C "$source"; }

# build TARGET NAME
build() {
  echo "building $prefix/$2"
  docker build --quiet --file Dockerfile --target "$1" --tag "$prefix/$2" "$source" >/dev/null
  if [ ${#loader[@]} -gt 0 ]; then "${loader[@]}" "$prefix/$2"; fi
}

unpack $released
build tercet tercet:released
unpack HEAD
build tercet tercet:current
build gateway-sim tercet-gateway-sim:current
for folder in "$source"/migrations/*/; do
  files=("$folder"*.sql)
  last=$((10#$(basename "${files[${#files[@]} - 1]}" | cut -d_ -f1)))
  printf -- '-- Oldest program: schema %d\nCREATE TABLE of_the_next_version (id int);\n' "$last" \
    >"$folder$(printf %04d $((last + 1)))_next_version.sql"
done
build tercet tercet:next
