# What takes too long for each change, or can fail without one.
name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  list:
    name: list the steps of --full
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        run: |
          listing=$(Scripts/test --list)
          jq -Rrn '"names=\([inputs | split(" ")[0]])"' <<< "$listing" >> "$GITHUB_OUTPUT"
        shell: bash
  test:
    needs: list
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        name: ${{ fromJSON(needs.list.outputs.names) }}
        # These are not steps of --full.
        include:
          - name: fresh-seeds
            # --full runs the seeds from 1 to 20000. Each run of this workflow takes a later range, which also
            # draws Keeper's requests.
            run: |
              Scripts/build
              Scripts/campaign seeds --seed "$((100000000 + GITHUB_RUN_NUMBER * 20000))" --count 20000
              Scripts/campaign seeds --search --seed "$((100000000 + GITHUB_RUN_NUMBER * 50000))" --count 50000
          - name: host
            # The upgrade starts from release 1.1.0.
            run: |
              git worktree add --detach /tmp/earlier 29514dd7
              /tmp/earlier/Scripts/release
              Scripts/build
              Scripts/campaign host --earlier /tmp/earlier/dist/aviary_*.deb
          - name: upgrade-from-1.0.0
            run: |
              git worktree add --detach /tmp/earlier 25325ca0
              /tmp/earlier/Scripts/release
              Scripts/build
              Scripts/campaign host --earlier /tmp/earlier/dist/aviary_*.deb package.Upgrade
          - name: newest-dependencies
            run: Scripts/test --all --newest
          - name: swift-run
            run: |
              swift run -c release aviary server &
              until .build/release/aviary status > /dev/null 2>&1; do kill -0 $!; sleep 10; done
              kill $!
    container:
      image: swift:6.3.1-bookworm
      # The live tests create network namespaces, and leave orphans for an init process to reap.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          micromamba: "true"
          cache: ${{ !matrix.run }}
      - run: ${{ matrix.run || format('Scripts/test --step {0}', matrix.name) }}
        shell: bash
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ matrix.name }}
          path: |
            .build/test-logs
            .build-sanitize/reports-*
          include-hidden-files: true
          if-no-files-found: ignore
  # A tag publishes nothing unless these build on both architectures.
  release-files:
    name: the release's files on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    container: swift:6.3.1-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: Scripts/release
      - uses: ./.github/actions/test-archive
  release-image:
    name: the release's image on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: docker build --tag aviary --build-arg "AVIARY_COMMIT=${GITHUB_SHA::8}" --file Packaging/Containerfile .
        shell: bash
      - run: docker run --rm aviary aviary simulate --seed 1 --count 200
  arm64:
    name: swift test on arm64
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 90
    container: swift:6.3.1-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: swift build && swift test
  newest-swift:
    name: the README's command on the newest Swift
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: swift:latest
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # A newcomer has no more than this, and no pinned dependencies.
      - run: apt-get -qq update && apt-get -qq install -y curl zlib1g-dev
      - run: |
          swift --version
          Scripts/build --product aviary-server
          .build/release/aviary-server &
          curl --fail --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:8080/readyz
          kill $!
        shell: bash
  macos:
    name: the libraries on macOS
    runs-on: macos-26
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # AviaryRecipes depends on AviaryClient.
      - run: swift build --disable-default-traits --target AviaryRecipes
