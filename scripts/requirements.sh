#!/usr/bin/env bash
# requirements.sh NAME…: tries each of these programs, and prints one line that installs all that do not work.
#
# On a terminal it offers to run that line. It does not ask with TERCET_INSTALL=yes, or for apt's packages as root, as
# in a container. TERCET_INSTALL=no only prints. With --quiet as the first argument, the exit code is the only result.
#
# It runs before anything is installed, so it needs no more than the bash 3.2 of macOS.
set -euo pipefail

# NAME | what it is | its packages for apt | dnf | pacman | Homebrew
requirements='
rust       | Rust, from https://rustup.rs                             |                      |                      |                      |
cc         | a C compiler (macOS: xcode-select --install)             | gcc libc6-dev        | gcc                  | gcc                  |
c++        | a C++ compiler, which the build of librdkafka looks for  | g++                  | gcc-c++              | gcc                  |
make       | GNU make                                                 | make                 | make                 | make                 |
openssl    | OpenSSL with its headers, for TLS to Kafka               | libssl-dev pkg-config | openssl-devel pkgconf-pkg-config | openssl pkgconf | openssl@3
postgres   | the server of PostgreSQL 15 or newer (TERCET_POSTGRES_BIN can name the folder of initdb) | postgresql | postgresql-server postgresql-contrib | postgresql | postgresql@17
java       | Java 17 or newer, for Kafka (JAVA_HOME can name it)      | default-jre-headless | java-latest-openjdk-headless | jdk-openjdk  | temurin
maven      | Maven, which downloads Kafka                             | maven                | maven                | maven                | maven
ps         | ps and pgrep                                             | procps               | procps-ng            | procps-ng            |
curl       | curl                                                     | curl                 | curl                 | curl                 | curl
jaeger     | a running Docker, or jaeger 2 on the PATH (https://www.jaegertracing.io/download) | | | |
compose    | Docker with its plugin Compose (https://docs.docker.com/compose/install) | | | |
buildx     | the Docker plugin buildx 0.17 or newer, which Compose 5 needs to build (from Homebrew: also link it into ~/.docker/cli-plugins) | | | docker-buildx | docker-buildx
shellcheck | ShellCheck                                               | shellcheck           | ShellCheck           | shellcheck           | shellcheck
chromium   | chromium or google-chrome on the PATH                    | chromium             | chromium             | chromium             |
venv       | the module venv of Python                                | python3-venv         | python3              | python               | python
nft        | nftables, on Linux                                       | nftables             | nftables             | nftables             |
ip         | iproute2, on Linux                                       | iproute2             | iproute              | iproute2             |
faketime   | libfaketime, on Linux                                    | libfaketime          | libfaketime          | libfaketime          |
mmdebstrap | mmdebstrap, on Debian or Ubuntu                          | mmdebstrap debian-archive-keyring | | |
'
install_rust="curl --proto '=https' -sSf https://sh.rustup.rs | sh -s -- -y --default-toolchain none"

have() { command -v "$1" >/dev/null; }

# at_least MINIMUM PATTERN COMMAND…: whether it succeeds, and the pattern finds a high enough number in its output.
at_least() {
  local output
  output=$("${@:3}") && [[ $output =~ $2 ]] && [ "${BASH_REMATCH[1]}" -ge "$1" ]
}

# A compiler can be installed without the system's headers.
has_cc() { echo '#include <stdio.h>' | ${CC:-cc} -E -x c -; }

has_rust() {
  local pattern='rust-version = "1\.([0-9]+)'
  have cargo && [[ $(<"${0%/*}/../Cargo.toml") =~ $pattern ]] || return
  # rustup may download the toolchain now, so its progress is shown.
  at_least "${BASH_REMATCH[1]}" ' 1\.([0-9]+)' cargo --version 2>&3
}

# Where the crate openssl-sys looks.
has_openssl() {
  local folder=${OPENSSL_DIR:-}
  if [ -z "$folder" ] && [ "$(uname)" = Darwin ]; then folder=$(brew --prefix openssl@3); fi
  [ -f "$folder/include/openssl/ssl.h" ] || pkg-config --exists openssl
}

# Where libs/testbed/src/local/programs.rs looks.
has_postgres() {
  local server servers # bash 3.2 misreads braces in an array that `local` assigns
  servers=(/usr/lib/postgresql/*/bin/postgres /usr/pgsql-*/bin/postgres {/opt/homebrew,/usr/local}/opt/postgresql@*/bin/postgres postgres)
  [ -z "${TERCET_POSTGRES_BIN:-}" ] || servers=("$TERCET_POSTGRES_BIN/postgres")
  for server in "${servers[@]}"; do
    if at_least 15 '([0-9]+)' "$server" --version; then return 0; fi
  done
  return 1
}

has_java() {
  local java=java
  if [ -n "${JAVA_HOME:-}" ] && [ -f "$JAVA_HOME/bin/java" ]; then java=$JAVA_HOME/bin/java; fi
  at_least 17 '([0-9]+)' "$java" --version
}

# Compose 2 has a builder of its own. Some builds of Compose 5 report their version as "dev".
can_compose_build() {
  ! works compose || [[ $(docker compose version --short) =~ ^v?2\. ]] ||
    at_least 1 'buildx v?([0-9]+)' docker buildx version || at_least 17 'buildx v?0\.([0-9]+)' docker buildx version
}

# Each is run, because it may be too old, or only a placeholder, as java and cc are on a new Mac.
works() {
  case $1 in
    rust) has_rust ;;
    cc) has_cc ;;
    c++) ${CXX:-c++} --version ;;
    openssl) has_openssl ;;
    postgres) has_postgres ;;
    java) has_java ;;
    maven) mvn --version ;;
    ps) ps -p $$ && have pgrep ;;
    jaeger) jaeger version || docker version ;;
    compose) docker compose version ;;
    buildx) can_compose_build ;;
    chromium) chromium --version || chromium-browser --version || google-chrome --version ;;
    venv) python3 -c 'import ensurepip' ;;
    nft | ip) PATH=$PATH:/usr/sbin:/sbin "$1" -V ;;
    faketime) compgen -G '/usr/lib*/faketime' || compgen -G '/usr/*/*/faketime/' ;;
    *) "$1" --version ;;
  esac
} 3>&2 >/dev/null 2>&1 </dev/null

find_missing() {
  local name
  missing=''
  for name in "$@"; do works "$name" || missing="$missing $name"; done
}

# cell NAME COLUMN: the name is column 0.
cell() {
  local cells text
  while IFS='|' read -ra cells; do
    case ${cells[0]:-} in "$1 "*) read -r text <<<"${cells[$2]:-}" && echo "$text" ;; esac
  done <<<"$requirements"
}

report() {
  local name
  echo "setup: $1"
  for name in $missing; do echo "  - $(cell "$name" 1)"; done
} >&2

# blame_variable NAME VARIABLE: no installation helps while the variable names a program that does not work.
blame_variable() {
  if [[ "$missing " == *" $1 "* && -n ${!2:-} ]]; then
    echo "setup: $2 is ${!2}, which does not work. Correct it, or unset it." >&2
    has_wrong_variable=yes
  fi
}

# Prints nothing if it knows no way to install any of the missing programs.
install_line() {
  local sudo='sudo ' command='' column names=$missing name package packages='' line=''
  [ "$(id -u)" != 0 ] || sudo=''
  if have apt-get; then column=2 command="${sudo}apt-get update && ${sudo}apt-get install -y --no-install-recommends"
  elif have dnf; then column=3 command="${sudo}dnf install -y"
  elif have pacman; then column=4 command="${sudo}pacman -S --needed --noconfirm"
  elif have brew || [ "$(uname)" = Darwin ]; then column=5 command='brew install'
  fi
  if [[ $missing == *rust* ]] && ! works curl; then names="$names curl"; fi
  for name in ${command:+$names}; do
    for package in $(cell "$name" "$column"); do
      [[ "$packages " == *" $package "* ]] || packages="$packages $package"
    done
  done
  [ -z "$packages" ] || line=$command$packages
  [[ $missing != *rust* ]] || line="${line:+$line && }$install_rust"
  echo "$line"
}

may_install() {
  local answer=${TERCET_INSTALL:-}
  if [ -z "$answer" ] && [[ $line == apt-get* && $missing != *rust* ]]; then answer=yes; fi
  if [ -z "$answer" ] && [ -t 0 ] && [ -t 2 ]; then read -rp 'Run it now? [Y/n] ' answer && answer=${answer:-yes}; fi
  [[ $answer == [Yy1]* ]]
}

if [ "${1:-}" = --quiet ]; then
  find_missing "${@:2}"
  [ -z "$missing" ]
  exit
fi
find_missing "$@"
[ -n "$missing" ] || exit 0
report 'this machine lacks'
blame_variable cc CC
blame_variable c++ CXX
blame_variable java JAVA_HOME
blame_variable postgres TERCET_POSTGRES_BIN
line=$(install_line)
[ -n "$line" ] || exit 1
printf 'To install:\n\n  %s\n\n' "$line" >&2
if [[ $line == brew* ]] && ! have brew; then
  echo 'Install Homebrew first: https://brew.sh' >&2
  exit 1
fi
if [ -n "${has_wrong_variable:-}" ] || ! may_install; then exit 1; fi
DEBIAN_FRONTEND=noninteractive bash -o pipefail -c "$line"
hash -r
find_missing "$@"
[ -n "$missing" ] || exit 0
report "the system's packages are not enough. Install these from their makers:"
exit 1
