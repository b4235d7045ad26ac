#!/usr/bin/env bash
# Measures `tercet product import` and `export` on a demo system, beside a COPY of the same file into an indexed table.
# Then imports other prices and stock while orders are placed, and audits. Needs GNU time.
#
#   testbed exec -- scripts/bench-import.sh TERCET ROWS…
set -euo pipefail
tercet=${1:?the tercet program}
shift
gnu_time=$(type -P gtime || echo /usr/bin/time)
"$gnu_time" --version >/dev/null 2>&1 || { echo "GNU time is missing (Debian: time, Homebrew: gnu-time)" >&2; exit 1; }
work=$(mktemp -d)
"$tercet" demo --keep --postgres-url "$TERCET_TEST_POSTGRES_URL" >"$work/demo.log" 2>&1 &
demo=$!
trap 'kill $demo; wait $demo || true; rm -r "$work"' EXIT
until grep -q 'Stays up until Ctrl-C' "$work/demo.log"; do
  kill -0 $demo || { cat "$work/demo.log"; exit 1; }
  sleep 0.2
done
eval "$(grep '^ *source ' "$work/demo.log")"

# measure WHAT COMMAND…
measure() {
  "$gnu_time" -o "$work/time" -f '%e %M' "${@:2}" >"$work/log" 2>&1 || grep -q "has changed meanwhile" "$work/log" || { cat "$work/log"; exit 1; }
  awk -v what="$1" 'END { printf "  %-28s %6.2f s %4d MB\n", what, $1, $2 / 1024 }' "$work/time"
}

# write ROWS PRICE STOCK: in no order of SKUs
write() {
  awk -v rows="$1" -v price="$2" -v stock="$3" 'BEGIN {
    print "sku,name,price,currency,stock"
    for (i = 0; i < rows; i++) printf "P%d-%d,Product number %d of the bench,%s,EUR,%d\n", rows, i * 7919 % rows, i, price, stock
  }' >"$work/products.csv"
}

TIMEFORMAT=%3R
for rows in "$@"; do
  echo "$rows products"
  import=("$tercet" product import "$work/products.csv" --yes --counted for-sale)
  write "$rows" 8.90 5000
  measure "COPY, as a baseline" psql "$TERCET_TEST_POSTGRES_URL" \
    -c "CREATE TABLE baseline (sku text PRIMARY KEY, name text, price numeric, currency text, stock bigint)" \
    -c "\\copy baseline FROM '$work/products.csv' CSV HEADER" -c "DROP TABLE baseline"
  measure "import, all new" "${import[@]}"
  measure "import again" "${import[@]}"
  measure "export" "$tercet" product export "$work/export.csv"

  write "$rows" 9.50 6000
  measure "import, all changed" "${import[@]}" &
  importing=$! orders=0 slowest=0
  while kill -0 $importing 2>/dev/null; do
    { time "$tercet" order place --customer bench --watch "P$rows-$((RANDOM % rows))=1" >"$work/order" 2>&1; } 2>"$work/seconds"
    grep -q CONFIRMED "$work/order" || { cat "$work/order"; exit 1; }
    took=$((10#$(tr -d ., <"$work/seconds")))
    orders=$((orders + 1)) slowest=$((took > slowest ? took : slowest))
  done
  wait $importing
  echo "  meanwhile, $orders orders of these products were confirmed, the slowest in $slowest ms"
done
measure audit "$tercet" audit --settle 5
grep 'adds up' "$work/log"
