name: Set up the tests
description: >-
  Adds Node.js, Python, Java, Maven, micromamba and the caches to a golang container. The tests run there as root on
  Debian, so they install everything else themselves.
inputs:
  cache:
    description: The name of this job's cache. Jobs compile different packages.
    required: true
runs:
  using: composite
  steps:
    # The checkout belongs to the runner's user, and git refuses the repository of another user.
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    - uses: actions/setup-node@v5
      with:
        node-version: 26
        package-manager-cache: false
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
        generate-run-shell: false
    # The builds of actions/setup-python need a newer C library than the container has, and Debian's Maven is old.
    - run: |
        micromamba create --yes --quiet --prefix /opt/tools --channel conda-forge python=3.15 maven
        ln -s /opt/tools/bin/python3 /opt/tools/bin/mvn /usr/local/bin/
      shell: bash
    - uses: actions/cache@v5
      with:
        path: |
          /go/pkg/mod
          ~/.cache/go-build
          ~/.cache/staticcheck
        key: ${{ inputs.cache }}-${{ hashFiles('**/go.sum', 'scripts/go-env.sh') }}
        restore-keys: ${{ inputs.cache }}-
