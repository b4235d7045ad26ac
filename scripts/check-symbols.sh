#!/usr/bin/env bash
# Fails if a Linux program needs a newer version of a shared library than the given one. The loader of a system with
# the given version would refuse to start it.
#
#   check-symbols.sh target/release/tercet GLIBC_2.34 OPENSSL_3.0.0
set -euo pipefail

program=$1
shift
headers=$(objdump --private-headers "$program")
status=0
for allowed in "$@"; do
  needed=$(grep -oE "\b${allowed%_*}_[0-9][0-9.]*" <<<"$headers" || true)
  newest=$(printf '%s\n' "$allowed" "$needed" | sort --version-sort | tail -n 1)
  if [ "$newest" != "$allowed" ]; then
    echo "$program needs $newest, but must run with $allowed: build it on an older system" >&2
    status=1
  fi
done
exit "$status"
