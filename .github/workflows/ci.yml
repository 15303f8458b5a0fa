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
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          # Some tests read the last release from the history.
          fetch-depth: 0
      - uses: ./.github/actions/set-up
      - run: bash .ci/run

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
