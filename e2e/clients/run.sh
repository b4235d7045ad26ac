#!/usr/bin/env bash
# Generates a client from URL/openapi.json, with its generator's defaults, and runs that language's program with it.
# Each places an order and waits for it, watches it, and reads an error. It prints what it has seen.
#
#   run.sh go|java|python|typescript URL EMPTY_FOLDER
set -euo pipefail

language=$1 url=$2
home=~ # also where HOME is not set
tools=${TERCET_CACHE:-${XDG_CACHE_HOME:-$home/.cache}/tercet}/bin
cp -r "$(dirname "$0")/$language/." "$3"
cd "$3"
curl --silent --show-error --fail --noproxy '*' --output openapi.json "$url/openapi.json"

generate() { java -jar "$tools/openapi-generator.jar" generate --input-spec openapi.json --generator-name "$1" --output client >&2; }

case $language in
  go)
    "$tools/oapi-codegen" -package main -generate types,client openapi.json >client.go
    go vet .
    go run . "$url"
    ;;
  java)
    generate java
    cp Buy.java client/src/main/java
    mvn --quiet --batch-mode --file client/pom.xml compile dependency:build-classpath -Dmdep.outputFile=classpath >&2
    java -classpath "client/target/classes:$(cat client/classpath)" Buy "$url"
    ;;
  python)
    generate python
    MYPYPATH=client "$tools/clients-python" -m mypy --strict --follow-imports silent buy.py >&2
    PYTHONPATH=client "$tools/clients-python" buy.py "$url"
    ;;
  typescript)
    generate typescript-fetch
    npm install --silent --no-audit --no-package-lock --ignore-scripts
    npx tsc --strict --target es2022 --module commonjs --outDir built buy.ts
    node built/buy.js "$url"
    ;;
esac
