# The Linux runner has PostgreSQL, Java, Maven, Node.js, Python, Helm and rustup. The Makefile installs the rest.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  # These three run `make check-all` instead of the sample.
  schedule:
    - cron: "17 2 * * 1,4" # twice a week, because GitHub deletes a cache that was unused for seven days
  workflow_dispatch:
  workflow_call: # by a release's tag

permissions:
  contents: read

env:
  TERCET_INSTALL: "yes"

jobs:
  plan:
    runs-on: ubuntu-24.04
    outputs:
      jobs: ${{ steps.all.outputs.jobs || '["sample"]' }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: all
        if: github.event_name != 'pull_request' && !(github.event_name == 'push' && github.ref_type == 'branch')
        run: echo "jobs=$(.ci/run --all runners | jq -cRn '[inputs]')" >>"$GITHUB_OUTPUT"

  checks:
    needs: plan
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.plan.outputs.jobs) }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the checks read the base and the released commits
          persist-credentials: false
      - name: Free disk space for the builds
        run: sudo rm -rf /usr/local/lib/android /usr/local/.ghcup /usr/share/dotnet
      - name: Allow user namespaces, for chaos
        run: sudo sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
      - name: Install PgBouncer, which scripts/setup.sh can fetch only on Debian
        run: sudo apt-get update && sudo apt-get install --yes pgbouncer
      - uses: actions/setup-go@v7
        with:
          go-version-file: tools/harness/dbos/go.mod
          cache: false
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
        with:
          cache-on-failure: true
          save-if: ${{ github.ref == 'refs/heads/main' && matrix.job == 'sample' }}
      - name: Cache the tools
        uses: actions/cache@v5
        with:
          path: ~/.cache/tercet
          key: tools-${{ hashFiles('scripts/setup.sh') }}-${{ startsWith(matrix.job, 'slow') && 'slow' || matrix.job == 'sample' && 'sample' || 'other' }}-${{ hashFiles('Cargo.lock') }}
          restore-keys: tools-${{ hashFiles('scripts/setup.sh') }}-
      - if: matrix.job == 'sample'
        run: .ci/run
        env:
          TERCET_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - if: matrix.job == 'bare-debian'
        run: sudo apt-get install --yes debian-archive-keyring && sudo --preserve-env env "PATH=$PATH" .ci/bare-debian
      - if: matrix.job != 'sample' && matrix.job != 'bare-debian'
        run: make check-all JOBS=${{ matrix.job }}
        env:
          ADVISORIES: "1"

  readme:
    name: make ${{ matrix.target }} on ${{ matrix.system }}
    runs-on: ${{ matrix.system }}
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - { system: ubuntu-24.04, target: demo }
          - { system: macos-15, target: demo }
          - { system: macos-15, target: test }
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.target }}
          save-if: ${{ github.ref == 'refs/heads/main' }}
      - run: make ${{ matrix.target }}
