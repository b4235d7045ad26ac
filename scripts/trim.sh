#!/usr/bin/env bash
# Deletes from this checkout what the shop does not need: the SDK, the labs, mini/, the console and the benchmarks.
# See "Fork the services" in docs/guides/checklists.md.
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# = 0 ] || { echo "usage: scripts/trim.sh" >&2; exit 2; }
changes=$(git status --porcelain)
[ -z "$changes" ] || { echo "trim: commit your changes first, so that git can undo this" >&2; exit 1; }

# edit EXPRESSION FILE…: runs a substitution of Perl on each whole file.
edit() { perl -0pi -e "$1" "${@:2}"; }
# drop_modules PATH…: deletes Rust modules, each given without .rs, and the lines that declare them.
drop_modules() {
  local module folder parent
  for module; do
    folder=$(dirname "$module")
    rm -rf "$module" "$module.rs"
    for parent in "$folder.rs" "$folder/mod.rs" "$folder/main.rs" "$folder/lib.rs"; do
      [ ! -f "$parent" ] || edit "s/^(pub\\(crate\\) )?mod $(basename "$module");\\n//m" "$parent"
    done
  done
}
tests=e2e/tests/it

rm -r labs mini docs/learn/[1-9]-*.md
drop_modules $tests/compose/mini
edit 's/^# mini .*\n(exclude|BUILD_MINI) = .*\n//m; s/^.*(\(BUILD_MINI\)| mini\/Cargo.toml).*\n//mg' Cargo.toml Makefile scripts/lint.sh

# The check of the interleavings compiles one file of the SDK.
mv libs/sdk/src/participant/rules.rs e2e/interleavings/src/outside/rules.rs
edit 's|\.\./\.\./\.\./libs/sdk/src/participant/|outside/|' e2e/interleavings/src/sources.rs
rm -r libs/sdk tools/tercet/template examples/{market,onboarding,trips} docs/guides/{sdk-*,saga-in-your-app.md}
drop_modules tools/tercet/{src,tests/it}/new $tests/{market,onboarding,own_database,own_saga,trips} \
  $tests/{connect/exposure,crash_matrix}/sdk $tests/participant_check/own
rm docs/errors/{HANDLER_FAILED,RESULT_UNKNOWN,SAGA_TOO_OLD}.md
edit 's/^ *"libs.sdk",\n//m' services/order/src/tests/error_pages.rs
edit 's/, new::New//; s/^ *\/\/\/.*\n *New\(New\),\n//m; s/^.*Self::New.*\n//m' tools/tercet/src/any_command.rs
edit 's/^(#.*\n)?\[\[\w+\]\]\nname = "(template|onboarding)"\n.*\n\n//m' tools/tercet/Cargo.toml e2e/Cargo.toml

# The code behind the features `console` and `labs` is one line after each attribute.
edit 's/^( *\/\/\/.*\n)? *#\[cfg\(feature = "(console|labs)"\)\]\n.*\n//mg; s/^ *#\[cfg\(not\(feature = "console"\)\)\]\n//mg' \
  tools/tercet/src/*.rs tools/harness/src/{stack,demo/*}.rs
rm -r tools/console tools/harness/src/demo/{console,playground}.rs docs/operate/console.md
drop_modules $tests/age $tests/console/{access,actions,benchmark,drill,onboarding,own_saga,pages,playground,proxy,search,staff}
edit 's/^(#.*\n)?(console|labs) = .*\n//mg; s/"(console|labs)"(, )?//g' tools/{tercet,harness}/Cargo.toml
edit 's/^(  #.*\n)*  console:\n(   .*\n)*\n?//m' docker-compose*.yml
edit 's/--features (console|labs) //g; s/--features console,/--features /; s/ console: http\S*//' Makefile Dockerfile

rm -r e2e/library-bench tools/harness/dbos scripts/bench*.sh
edit 's/^## Benchmarks\n.*?(?=^## )//ms; s/^\t.*(examples\/(trips|market)|library-bench)\/Cargo.toml\n//mg' Makefile
edit 's/^(#.*\n)*((lab|listings|listings-demo|mini-e2e|trips|market|mistakes|drill|lint-library-bench):.*\n(\t.*\n| .*\n)*)+\n//mg' Makefile
edit 's/^for package in .*\n//m; s/ +nice .*dbos.*\n//; s/\{tools.harness.dbos,e2e.clients.go\}/e2e\/clients\/go/' scripts/lint.sh

edit 's/^(tercet-(console|labs|mini|sdk)\b|minijinja| +"(labs|libs\/sdk)",).*\n//mg' Cargo.toml {e2e,tools/tercet,tools/harness}/Cargo.toml
rm scripts/trim.sh .ci/fork
${CARGO:-cargo} update --workspace --quiet
${CARGO:-cargo} fmt --all
git diff --shortstat
