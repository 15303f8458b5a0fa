# Runs the steps of .ci/run as parallel jobs.
name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        script: [lint, 'format:check', typecheck, build]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version-file: .nvmrc
          cache: npm
      - run: node scripts/prepare.js install
      - run: npm run ${{ matrix.script }}

  test:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        script:
          - test
          - test:system -- --shard=1/3
          - test:system -- --shard=2/3
          - test:system -- --shard=3/3
          - test:shipped
    steps:
      - uses: actions/checkout@v7
        with:
          # Some tests read the last release from the history.
          fetch-depth: 0
      - uses: ./.github/actions/set-up
      - run: npm run ${{ matrix.script }}

  macos:
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          # Some tests read the last release from the history.
          fetch-depth: 0
      - uses: ./.github/actions/set-up
      - run: npm test
