#!/usr/bin/env bash
# Prints the commit of each release, the latest first, from the table in CHANGELOG.md.
set -euo pipefail
cd "$(dirname "$0")/.."

commits=$(awk -F '`' '/^\| [0-9][^|]* \| `[0-9a-f]+` \|/ { print $2 }' CHANGELOG.md)
for commit in ${commits:?CHANGELOG.md lists no release}; do
  git cat-file -e "$commit^{commit}" 2>/dev/null ||
    { echo "the released commit $commit is not in this clone. If the clone is shallow, run: git fetch --unshallow" >&2; exit 1; }
done
echo "${commits//$'\n'/ }"
