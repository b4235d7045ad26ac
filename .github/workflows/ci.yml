# The Linux runner has PostgreSQL, Java, Maven, Node.js, Python, Helm and rustup. The Makefile installs the rest.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

env:
  TERCET_INSTALL: "yes"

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

  macos:
    name: make ${{ matrix.target }} on macOS
    runs-on: macos-15
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        target: [test, demo]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: make ${{ matrix.target }}
