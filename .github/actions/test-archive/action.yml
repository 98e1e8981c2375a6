name: Test the archive
description: Tests the program in the archive that Scripts/release has written.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        mkdir "$RUNNER_TEMP/archive"
        tar --extract --file dist/aviary-*-linux-*.tar.gz --strip-components 1 --directory "$RUNNER_TEMP/archive"
        export AVIARY_BIN="$RUNNER_TEMP/archive/bin"
        "$AVIARY_BIN/aviary" data verify Tests/Fixtures/storage/01b-history-standalone/data
        "$AVIARY_BIN/aviary" simulate --seed 1 --count 200
        env -C Tests/Live python3 -m unittest tests.ensembles.test_smoke
