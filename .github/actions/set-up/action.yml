name: set-up
description: Installs Node.js and the tools that fetch the servers for the tests
inputs:
  node:
    description: Version of Node.js
    required: true
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v4
      with:
        node-version: ${{ inputs.node }}
        cache: npm
    # If the servers cannot be downloaded, Go builds one and Maven fetches the other.
    - uses: actions/setup-go@v5
      with:
        go-version: stable
        cache: false
    - uses: actions/setup-java@v4
      with:
        distribution: temurin
        java-version: 21
    - uses: actions/cache@v4
      with:
        path: ~/.cache/cadre
        key: cadre-${{ runner.os }}-${{ hashFiles('src/features/dev-server/worker/*.ts', 'package-lock.json') }}
    # Ubuntu restricts the user namespaces that the sandbox needs.
    - run: |
        sudo apt-get update -q
        sudo apt-get install -qy bubblewrap
        sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      shell: bash
