name: Set up
description: Prepares the Swift container for the scripts, which install the tests' other dependencies themselves.
inputs:
  micromamba:
    description: Whether to install micromamba, which Scripts/test needs to fetch Helm and Kubernetes.
    default: "false"
  cache:
    description: Whether to cache the downloads of SwiftPM and of the tests.
    default: "false"
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get -qq update
        apt-get -qq install -y bzip2 curl dpkg-dev procps python3 python3-dev python3-pip zlib1g-dev
    - if: inputs.micromamba == 'true'
      uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - if: inputs.cache == 'true'
      uses: actions/cache@v4
      with:
        path: |
          ~/.cache/aviary-tests
          ~/.cache/org.swift.swiftpm
        key: dependencies-${{ runner.arch }}-${{ hashFiles('Package.swift', 'Scripts/support/*.py') }}
