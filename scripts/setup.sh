#!/usr/bin/env bash
# Provides the programs that Tercet needs. requirements.sh checks and installs those that are packages of the system.
#
#   setup.sh demo    all that `make demo` needs; further arguments add `kafka`, `debezium` or `jaeger`
#   setup.sh test    all that `make test` needs
#   setup.sh build   Rust, the C and C++ compilers and OpenSSL
#   setup.sh base    Rust, the compilers, and PostgreSQL's server programs (15 or newer)
#   setup.sh openssl OpenSSL's headers, for TLS to Kafka; the demo is built without
#   setup.sh kafka   Java and Maven, for a real Kafka (its jars are fetched once, outside the checkout)
#   setup.sh buf     buf, for `make proto`: its makers' build from npm, in Tercet's cache
#   setup.sh shellcheck  ShellCheck, for `make lint`
#   setup.sh actionlint  actionlint, for `make lint`, built once by Go into Tercet's cache
#   setup.sh jaeger  Jaeger, for traces, built once by Go into Tercet's cache (minutes)
#   setup.sh stripe  Stripe's own mock, and a client that uses Stripe's library, built once by Go into Tercet's cache
#   setup.sh grpcurl grpcurl, for the README's examples, built once by Go into Tercet's cache
#   setup.sh prometheus  Prometheus, promtool and the node exporter, unpacked from apt's packages into Tercet's cache
#   setup.sh nginx   nginx, unpacked from apt's package into Tercet's cache
#   setup.sh pgbouncer  PgBouncer 1.21 or newer: the installed one, or Debian 13's, unpacked into Tercet's cache
#   setup.sh browser Chromium, with playwright-core and axe-core in Tercet's cache, for the console's tests
#   setup.sh chaos   nftables and iproute2, and Toxiproxy, built once by Go into Tercet's cache, for `make chaos`
#   setup.sh keycloak  Keycloak, fetched once by Maven into Tercet's cache
#   setup.sh debezium  Java and Maven, for Kafka Connect (Debezium's jars are fetched once, outside the checkout)
#   setup.sh helm    Helm, for `make chart`: conda-forge's build, in Tercet's cache
#   setup.sh mdbook  mdBook and its Mermaid plugin, for `make book`: conda-forge's builds, or built by cargo, in Tercet's cache
#   setup.sh python  the packages of the participant in Python, with ruff and mypy, in Tercet's cache
#   setup.sh storefront  the same for the example shop, and its generated client; storefront-browser adds `browser`
#   setup.sh schemathesis  Schemathesis, for the tests of the JSON API, in Tercet's cache
#   setup.sh clients  oapi-codegen and openapi-generator, for the tests of generated clients, in Tercet's cache
#   setup.sh containers  prints "yes" if `make test` takes its servers from Docker: it runs, and a local one is missing
#   setup.sh deny    cargo-deny, for `make deny`: conda-forge's build, or built by cargo, in Tercet's cache
set -euo pipefail

scripts=$(dirname "$0")
home=~ # also where HOME is not set
cache=${TERCET_CACHE:-${XDG_CACHE_HOME:-$home/.cache}/tercet}
actionlint_version=v1.7.12
axe_version=4.14.1
oapi_codegen_version=v2.9.0
openapi_generator_version=7.27.0
playwright_version=1.66.1
buf_version=1.75.0
deny_version=0.19.0
grpcurl_version=v1.9.4
helm_version=4.2.0
jaeger_version=v1.76.0
keycloak_version=26.7.3
mdbook_version=0.5.2
mdbook_mermaid_version=0.17.0
stripe_mock_version=v0.203.0
toxiproxy_version=v2.11.0

have() { command -v "$1" >/dev/null 2>&1; }
fail() { printf 'setup: %s\n' "$*" >&2; exit 1; }

# need NAME…: an argument may have several names, or none.
need() {
  local names
  read -ra names <<<"$*"
  [ ${#names[@]} = 0 ] || "$scripts/requirements.sh" "${names[@]}"
}
has_docker() { docker version >/dev/null 2>&1; }
unless_in_containers() { [ -n "${TERCET_CONTAINERS:-}" ] || echo "$*"; }

kafka_needs() {
  if [ -f "$cache/kafka-4.3.1/libs/kafka_2.13-4.3.1.jar" ]; then echo java; else echo java maven; fi
}

# need_for_build NAME…: these, and what every build needs.
need_for_build() {
  need rust cc c++ make "$@"
  avoid_blank
}

# librdkafka's configure script fails in a folder whose path has a blank. So such a clone is built in the cache. `target`
# becomes a link to that folder, and cargo gets its real path by a file that .cargo/config.toml includes.
avoid_blank() {
  local target folder problem='librdkafka cannot be built in a path with a blank.'
  if [ -n "${CARGO_TARGET_DIR:-}" ]; then
    [[ $CARGO_TARGET_DIR == /* ]] && target=$CARGO_TARGET_DIR || target=$PWD/$CARGO_TARGET_DIR
    [[ $target != *' '* ]] || fail "$problem Set CARGO_TARGET_DIR to an absolute path without one."
    return
  fi
  target=$(real_path "$scripts/..")/target
  [[ $target == *' '* ]] || return 0
  folder=$(real_path "$cache")/target-$(cksum <<<"$target" | cut -d ' ' -f 1)
  [[ $folder != *' '* ]] || fail "$problem Set TERCET_CACHE to a folder without one."
  if [ "$target/config.toml" -ef "$folder/config.toml" ]; then return; fi
  echo "setup: $problem So target becomes a link to $folder."
  mkdir -p "$folder"
  if [ -d "$target" ] && [ ! -L "$target" ]; then cp -Rp "$target/." "$folder"; fi # it may have a benchmark's results
  rm -rf "$target"
  ln -s "$folder" "$target"
  printf 'build.target-dir = "%s"\n' "$folder" >"$folder/config.toml"
}
real_path() { mkdir -p "$1" && (cd "$1" && pwd -P); }

demo() {
  local option names=''
  if [ -n "${TERCET_POSTGRES_BIN:-}" ] || ! has_docker; then names=postgres; fi
  [ -z "${TERCET_DEMO_POSTGRES_URL:-}" ] || names=''
  for option in "$@"; do
    case $option in
      kafka) [ -n "${TERCET_DEMO_KAFKA_BROKERS:-}" ] || names="$names $(kafka_needs)" ;;
      debezium) names="$names java maven" ;;
      jaeger) names="$names jaeger" ;;
    esac
  done
  need_for_build "$names"
}

# Not called `buf`: command -v would find the function.
buf_tool() {
  have buf && return
  [ -x "$cache/bin/buf" ] && return
  have npm || fail "buf is missing. Install it (https://buf.build/docs/installation), or Node.js, whose npm fetches it."
  echo "setup: fetching buf $buf_version, once"
  local modules=$cache/buf-$buf_version
  npm install --prefix "$modules" --silent --no-save --no-audit --ignore-scripts "@bufbuild/buf@$buf_version" ||
    fail "npm could not fetch buf."
  mkdir -p "$cache/bin"
  # npm has chosen the package for this platform.
  ln -sf "$modules"/node_modules/@bufbuild/buf-*/bin/buf "$cache/bin/buf"
}

actionlint_tool() {
  [ -x "$cache/bin/actionlint" ] && return
  have go || fail "actionlint is missing. Install Go (https://go.dev/dl), which can build it."
  echo "setup: building actionlint $actionlint_version, once"
  GOBIN="$cache/bin" go install "github.com/rhysd/actionlint/cmd/actionlint@$actionlint_version"
}

grpcurl_tool() {
  have grpcurl && return
  if ! [ -x "$cache/bin/grpcurl" ]; then
    have go || fail "grpcurl is missing. Install it (https://github.com/fullstorydev/grpcurl) or Go, which can build it."
    echo "setup: building grpcurl $grpcurl_version, once"
    GOBIN="$cache/bin" go install "github.com/fullstorydev/grpcurl/cmd/grpcurl@$grpcurl_version"
  fi
  echo "setup: grpcurl is in $cache/bin: PATH=\$PATH:$cache/bin"
}

# `go install` refuses a module with replacements, so it is built from a module of its own. Into a file
# beside, renamed last: a Jaeger that is there is whole.
jaeger_tool() {
  [ -x "$cache/bin/jaeger" ] && return
  have jaeger && return
  have go || fail "Jaeger is missing. Install Go (https://go.dev/dl), which can build it, or put a jaeger (2.x) on PATH."
  echo "setup: building Jaeger $jaeger_version, once (6 to 12 minutes)"
  local package=github.com/jaegertracing/jaeger/cmd/jaeger module
  module=$(mktemp -d)
  mkdir -p "$cache/bin"
  (
    trap 'rm -rf "$module" "$cache/bin/jaeger.$$"' EXIT
    cd "$module"
    go mod init tercet.dev/jaeger 2>/dev/null
    go get -tool "$package@$jaeger_version" 2>"$module/said" || { cat "$module/said" >&2; exit 1; }
    go build -o "$cache/bin/jaeger.$$" "$package"
    mv "$cache/bin/jaeger.$$" "$cache/bin/jaeger"
  ) || fail "Jaeger could not be built."
}

# The client is ours, in this checkout: built each time, which takes Go a second when nothing changed.
stripe_tools() {
  have go || fail "Stripe's mock is missing. Install Go (https://go.dev/dl), which can build it."
  if [ ! -x "$cache/bin/stripe-mock" ]; then
    echo "setup: building stripe-mock $stripe_mock_version, once"
    GOBIN="$cache/bin" go install "github.com/stripe/stripe-mock@$stripe_mock_version"
  fi
  go build -C "$scripts/../tools/gateway-sim/tests/stripe" -o "$cache/bin/stripe-client" .
}

# from_debian "PACKAGE …" COMMAND…: runs the command in a folder with the files of these packages. They are unpacked and
# not installed, because an installation would start their servers.
from_debian() (
  folder=$(mktemp -d "$cache/debian.XXXXXX")
  trap 'rm -rf "$folder"' EXIT
  cd "$folder"
  read -ra packages <<<"$1"
  apt-get download -qq "${packages[@]}" 2>/dev/null || { apt-get update -qq && apt-get download -qq "${packages[@]}"; }
  for package in *.deb; do dpkg -x "$package" .; done
  "${@:2}"
)

move_prometheus() {
  # Where promtool is a package of its own.
  [ -x usr/bin/promtool ] || { apt-get download -qq promtool && dpkg -x promtool_*.deb .; }
  mv usr/bin/prometheus-node-exporter "$cache/bin/node_exporter"
  mv usr/bin/prometheus usr/bin/promtool "$cache/bin/"
}

prometheus_tools() {
  [ -x "$cache/bin/promtool" ] && return
  have promtool && have prometheus && have node_exporter && return
  have apt-get || fail "Prometheus is missing. Put prometheus, promtool and node_exporter on PATH (https://prometheus.io/download)."
  echo "setup: unpacking Prometheus, once"
  mkdir -p "$cache/bin"
  from_debian "prometheus prometheus-node-exporter" move_prometheus
}

nginx_tool() {
  [ -x "$cache/bin/nginx" ] && return
  mkdir -p "$cache/bin"
  if have nginx; then
    ln -sf "$(command -v nginx)" "$cache/bin/nginx"
    return
  fi
  have apt-get || fail "nginx is missing. Put it on PATH (https://nginx.org/en/download.html)."
  from_debian nginx mv usr/sbin/nginx "$cache/bin/"
}

# Debian 12 has 1.18, without prepared statements in transaction mode. Debian 13's needs its own libc and loader.
pgbouncer_tool() {
  [ -x "$cache/bin/pgbouncer" ] && return
  mkdir -p "$cache/bin"
  if have pgbouncer && printf 'PgBouncer 1.21\n%s\n' "$(pgbouncer --version | sed -n 1p)" | sort -CV; then
    ln -sf "$(command -v pgbouncer)" "$cache/bin/pgbouncer"
    return
  fi
  local keyring=/usr/share/keyrings/debian-archive-keyring.gpg root=$cache/pgbouncer-trixie
  [ -f $keyring ] || fail "PgBouncer is missing. Put version 1.21 or newer on PATH (https://www.pgbouncer.org)."
  echo "setup: unpacking PgBouncer, once"
  (
    folder=$(mktemp -d "$cache/pgbouncer.XXXXXX")
    trap 'rm -rf "$folder"' EXIT
    cd "$folder"
    mkdir -p lists/partial
    echo "deb [signed-by=$keyring] http://deb.debian.org/debian trixie main" >sources.list
    # The system's own lists and sources stay as they are.
    apt=(apt-get -qq -o "Dir::Etc::SourceList=$folder/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$folder/lists"
      -o Dir::State::status=/dev/null -o "Dir::Cache=$folder" -o "APT::Sandbox::User=$(id -un)" -o Acquire::Languages=none)
    "${apt[@]}" update
    "${apt[@]}" download pgbouncer libaudit1 libc6 libcap-ng0 libcap2 libcares2 libevent-2.1-7t64 libpam0g libssl3t64 \
      libsystemd0 libzstd1 zlib1g
    for package in *.deb; do dpkg -x "$package" "$root"; done
    loaders=("$root"/usr/lib/*-linux-gnu/ld-linux*)
    printf '#!/usr/bin/env bash\nexec %q --library-path %q %q "$@"\n' \
      "${loaders[0]}" "$(dirname "${loaders[0]}")" "$root/usr/sbin/pgbouncer" >pgbouncer
    chmod +x pgbouncer
    mv pgbouncer "$cache/bin/"
  )
}

# `browser-node` is Node.js with both packages and the path of Chromium. Neither package has dependencies.
browser_tools() {
  local chromium modules=$cache/browser-$playwright_version-$axe_version
  have node && have npm && [ "$(node -p 'parseInt(process.versions.node)')" -ge 20 ] ||
    fail "Node.js 20 or newer, with npm, is missing. Install it from https://nodejs.org."
  need chromium
  chromium=$(command -v chromium || command -v chromium-browser || command -v google-chrome)
  if [ ! -f "$modules/installed" ]; then
    echo "setup: installing playwright-core $playwright_version and axe-core $axe_version, once"
    npm install --prefix "$modules" --silent --no-save --no-audit --ignore-scripts \
      "playwright-core@$playwright_version" "axe-core@$axe_version" || fail "npm could not install them."
    touch "$modules/installed"
  fi
  mkdir -p "$cache/bin"
  printf '#!/usr/bin/env bash\nCHROMIUM=%q NODE_PATH=%q exec node "$@"\n' "$chromium" "$modules/node_modules" >"$cache/bin/browser-node.$$"
  chmod +x "$cache/bin/browser-node.$$"
  mv "$cache/bin/browser-node.$$" "$cache/bin/browser-node"
}

# Go names a program after its folder, here `server`.
chaos_tools() {
  need nft ip faketime
  [ -x "$cache/bin/toxiproxy-server" ] && return
  have go || fail "Toxiproxy is missing. Install Go (https://go.dev/dl), which can build it, or put toxiproxy-server into $cache/bin."
  echo "setup: building Toxiproxy $toxiproxy_version, once"
  local folder=$cache/toxiproxy-$toxiproxy_version
  GOBIN="$folder" go install "github.com/Shopify/toxiproxy/v2/cmd/server@$toxiproxy_version"
  mkdir -p "$cache/bin"
  ln -sf "$folder/server" "$cache/bin/toxiproxy-server"
}

keycloak_tool() {
  need java
  local root=$cache/keycloak-$keycloak_version
  if [ ! -d "$root" ]; then
    need maven
    echo "setup: fetching Keycloak $keycloak_version, once"
    mkdir -p "$cache"
    (
      folder=$(mktemp -d "$cache/keycloak.XXXXXX")
      trap 'rm -rf "$folder"' EXIT
      cd "$folder"
      mvn -q -B dependency:copy -DoutputDirectory="$folder" \
        -Dartifact="org.keycloak:keycloak-quarkus-dist:$keycloak_version:tar.gz"
      tar -xf ./*.tar.gz
      mv "keycloak-$keycloak_version" "$root"
    )
  fi
  ln -sfn "$root" "$cache/keycloak"
}

helm_tool() {
  if have helm || [ -x "$cache/bin/helm" ]; then return; fi
  have micromamba || fail "Helm is missing. Install it (https://helm.sh/docs/intro/install), or micromamba, which fetches it."
  echo "setup: fetching Helm $helm_version, once"
  local root=$cache/helm-$helm_version
  micromamba create --quiet --yes --prefix "$root" --channel conda-forge "kubernetes-helm=$helm_version" >/dev/null
  mkdir -p "$cache/bin"
  ln -sf "$root/bin/helm" "$cache/bin/"
}

need_python() {
  have python3 && python3 -c 'import sys; sys.exit(sys.version_info < (3, 11))' || fail "Python 3.11 or newer is missing."
}

# rust_tools NAME=VERSION…: programs that have the same name on conda-forge and on crates.io.
rust_tools() {
  local tool root=$cache/${1/=/-}
  mkdir -p "$cache/bin"
  for tool in "${@%=*}"; do
    if [ ! -x "$root/bin/$tool" ]; then
      echo "setup: installing ${1/=/ }, once"
      if have micromamba; then
        micromamba create --quiet --yes --prefix "$root" --channel conda-forge "$@" >/dev/null
      else
        env -u CARGO_TARGET_DIR cargo install --quiet --locked --debug --root "$root" "${@/=/@}"
      fi
    fi
    ln -sf "$root/bin/$tool" "$cache/bin/"
  done
}

# python_tools NAME FOLDER: NAME-python is Python with the folder's requirements.
python_tools() {
  need_python
  local example root file requirements=() program=$cache/bin/$1-python
  example=$scripts/../$2
  root=$cache/python-$(cat "$example"/requirements*.txt | cksum | cut -d ' ' -f 1)
  if [ ! -f "$root/installed" ]; then
    echo "setup: installing the Python packages of $2, once"
    need venv
    python3 -m venv "$root"
    for file in "$example"/requirements*.txt; do requirements+=(-r "$file"); done
    "$root/bin/pip" install --quiet --disable-pip-version-check "${requirements[@]}" ||
      fail "pip could not install them."
    touch "$root/installed"
  fi
  mkdir -p "$cache/bin"
  printf '#!/usr/bin/env bash\nexec %q "$@"\n' "$root/bin/python" >"$program.$$"
  chmod +x "$program.$$"
  mv "$program.$$" "$program"
}

storefront() {
  python_tools storefront examples/storefront
  local python=$cache/bin/storefront-python shop
  shop=$scripts/../examples/storefront
  if [ "$shop/tercet/client.py" -nt "$shop/openapi.json" ]; then return; fi
  # The generator formats its output with ruff.
  PATH=$("$python" -c 'import sys; print(sys.prefix)')/bin:$PATH openapi-python-client generate \
    --path "$shop/openapi.json" --output-path "$shop/tercet" --meta none --overwrite
}

client_generators() {
  have go && have java && have mvn && have npm || fail "The generated clients need Go, Java, Maven and Node.js."
  python_tools clients e2e/clients/python
  if [ ! -x "$cache/bin/oapi-codegen" ]; then
    echo "setup: building oapi-codegen $oapi_codegen_version, once"
    GOBIN="$cache/bin" go install "github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@$oapi_codegen_version"
  fi
  local jar=$cache/openapi-generator-cli-$openapi_generator_version.jar
  [ -f "$jar" ] || (cd "$cache" && mvn -q -B dependency:copy -DoutputDirectory="$cache" \
    -Dartifact="org.openapitools:openapi-generator-cli:$openapi_generator_version")
  ln -sf "$jar" "$cache/bin/openapi-generator.jar"
}

containers() {
  if has_docker && ! need --quiet postgres "$(kafka_needs)"; then echo yes; fi
}

case "${1:-base}" in
  python) python_tools example examples/python-inventory ;;
  storefront) storefront ;;
  storefront-browser) storefront; browser_tools ;;
  schemathesis) python_tools schemathesis e2e/schemathesis ;;
  clients) client_generators ;;
  containers) containers ;;
  demo) demo "$@" ;;
  test) need_for_build openssl ps curl "$(unless_in_containers postgres "$(kafka_needs)")" ;;
  build) need_for_build openssl ;;
  base) need_for_build "$(unless_in_containers postgres)" ;;
  kafka) need "$(unless_in_containers "$(kafka_needs)")" ;;
  openssl) need openssl ;;
  actionlint) actionlint_tool ;;
  buf) buf_tool ;;
  jaeger) jaeger_tool ;;
  stripe) stripe_tools ;;
  prometheus) prometheus_tools ;;
  nginx) nginx_tool ;;
  pgbouncer) pgbouncer_tool ;;
  browser) browser_tools ;;
  grpcurl) grpcurl_tool ;;
  chaos) chaos_tools ;;
  keycloak) keycloak_tool ;;
  debezium) need java maven ;;
  helm) helm_tool ;;
  mdbook) need_python; rust_tools "mdbook=$mdbook_version" "mdbook-mermaid=$mdbook_mermaid_version" ;;
  deny) rust_tools "cargo-deny=$deny_version" ;;
  shellcheck) need shellcheck ;;
  *) fail "unknown part: $1 (demo, test, build, base, openssl, kafka, buf, jaeger, stripe, prometheus, nginx, pgbouncer, chaos, keycloak, debezium, helm, python, storefront, schemathesis, clients, containers, mdbook, deny, shellcheck, actionlint, browser or grpcurl)" ;;
esac
