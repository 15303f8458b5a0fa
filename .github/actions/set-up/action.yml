name: set-up
description: Installs Node.js and the tools that fetch the servers for the tests
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v7
      with:
        node-version-file: .nvmrc
        cache: npm
    # If the servers cannot be downloaded, Go builds one and Maven fetches the other.
    - uses: actions/setup-go@v7
      with:
        go-version: stable
        cache: false
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
    # Installs Valkey, PostgreSQL and the S3 server for the tests that need them.
    - uses: mamba-org/setup-micromamba@v3
    - uses: actions/cache@v6
      with:
        path: ~/.cache/cadre
        key: cadre-${{ runner.os }}-${{ hashFiles('src/workers/local-server/*.ts', 'package-lock.json') }}
    # Ubuntu restricts the user namespaces that the sandbox needs.
    - if: runner.os == 'Linux'
      run: |
        sudo apt-get update -q
        sudo apt-get install -qy bubblewrap
        sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      shell: bash
