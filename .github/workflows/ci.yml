# The runner has PostgreSQL, Java, Maven, Node.js, Python, Helm and rustup. The Makefile fetches the rest.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  make:
    name: make ${{ matrix.targets }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        targets: [test, demo, lint api chart]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the API check reads the released commits
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: tools/harness/dbos/go.mod
          cache: false
      - run: make ${{ matrix.targets }}
