#!/usr/bin/env bash
# From the overview to the end of every stuck order, with nothing but the `tercet` command.
set -euo pipefail

tercet overview
groups=$(tercet saga groups)
echo "$groups"
read -r reason _ step _ < <(sed -n 2p <<<"$groups")

tercet bulk retry --stuck-reason "$reason" --step "$step" --dry-run
tercet bulk retry --stuck-reason "$reason" --step "$step" --reason "the card processor is back" --yes --settle 120
tercet saga groups | grep 'no stuck sagas'
