name: nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        suite: [long, simulation, stack, fleet]
    steps:
      - uses: actions/checkout@v7
        with:
          # Some tests read the last release from the history.
          fetch-depth: 0
      - uses: ./.github/actions/set-up
      - run: npm run test:${{ matrix.suite }}

  newest-sdk:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/set-up
      - run: npm run test:shipped
        env:
          CADRE_TEST_SDK: latest,1.24.0
