#!/usr/bin/env bash
# Compiles the libraries with each feature alone.
set -euo pipefail
cd "$(dirname "$0")/.."

for feature in crash-point/enabled connect/{clap,grpc,http,kafka,kafka-tls,postgres,rustls,tls} {inbox,outbox,sdk}/tls \
  {participant,saga-postgres}/protocol {saga,sdk}/testing spreadsheet/{clap,workbooks} testbed/containers; do
  ${CARGO:-cargo} check --package "tercet-${feature%/*}" --features "${feature#*/}"
done
