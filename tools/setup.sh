#!/bin/sh
# The path that earlier releases document.
exec "$(dirname "$0")/../scripts/setup.sh" "$@"
