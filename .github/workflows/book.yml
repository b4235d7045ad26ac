# Publishes the manual, once you have chosen "GitHub Actions" as the source of Pages in the repository's settings.
name: Book

on:
  push:
    branches: [main]

permissions:
  contents: read

concurrency: book

jobs:
  build:
    # Pages is off in a new repository and in every fork.
    if: github.event.repository.has_pages
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
        with:
          cache-directories: ~/.cache/tercet
      - run: make book SOURCE_URL="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_SHA"
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/book/html

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      id-token: write
      pages: write
    environment: github-pages
    steps:
      - uses: actions/deploy-pages@v5
