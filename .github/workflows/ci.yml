name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  part:
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: [check, core, brokers, faults, program, clients]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: golang:1.27-bookworm
      options: --init --shm-size 2g # --init reaps the processes that tests kill
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build released commits
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          cache: ci-${{ matrix.part }}
      - run: .ci/run "$PART"
        env:
          PART: ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: ci-${{ matrix.part }}
          path: .artifacts
          include-hidden-files: true

  # What a new contributor runs: Go and make, no server and no cache. The runner's own system has PostgreSQL,
  # and as root the tests would install it.
  quick:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    container:
      image: golang:1.27-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: useradd --create-home contributor && chown -R contributor .
      - run: runuser -u contributor -- make test
      - run: runuser -u contributor -- make demo ARGS="--orders 20 --exit"
