name: Nightly

on:
  schedule:
    - cron: 17 2 * * *
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # One job for each part, because GitHub ends a job after six hours.
  soak:
    name: soak ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: [core, brokers, faults, program, clients]
    runs-on: ubuntu-latest
    timeout-minutes: 355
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
          cache: soak-${{ matrix.part }}
      - run: make soak PARTS="$PART"
        env:
          PART: ${{ matrix.part }}
      - if: always()
        uses: actions/upload-artifact@v6
        with:
          name: soak-${{ matrix.part }}
          path: .artifacts
          include-hidden-files: true

  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27' # that of releases, because govulncheck also judges the standard library
          check-latest: true
      - run: make audit
