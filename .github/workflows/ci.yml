# The checks on each change.
name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  check:
    name: ${{ matrix.run }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        run:
          - .ci/run
          - swift build && swift test
          - Scripts/test --group clients
          - Scripts/test --group ensembles
          - Scripts/test --group tls
          - Scripts/test --group kerberos
          - Scripts/test --group tools
          - Scripts/test --group console
          - Scripts/test --group chart
          - Scripts/test --group examples
          - Scripts/test --group manual
          - Scripts/test --group simulations
    env:
      AVIARY_STRICT: "1"
      # For Scripts/site, which the group `manual` runs.
      AVIARY_SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
    container:
      image: swift:6.3.1-bookworm
      # The live tests create network namespaces, and leave orphans for an init process to reap.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The linters follow renames through the history.
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          micromamba: "true"
          # The first job to finish saves the cache, and plain Swift installs no test dependencies.
          cache: ${{ !startsWith(matrix.run, 'swift') }}
      - run: ${{ matrix.run }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-logs-${{ strategy.job-index }}
          path: .build/test-logs
          include-hidden-files: true
