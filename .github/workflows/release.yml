# On a tag: publishes the archive, the Debian package and the image for x86-64 and arm64, and the Helm chart.
name: Release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
jobs:
  files:
    strategy:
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
      - run: Scripts/release "$GITHUB_REF_NAME"
        env:
          DEBEMAIL: ${{ vars.DEBEMAIL }}
      - uses: ./.github/actions/test-archive
      - uses: actions/upload-artifact@v7
        with:
          name: dist-${{ matrix.runner }}
          path: dist
          if-no-files-found: error

  image:
    needs: files # Scripts/release has checked the tag against the program's version.
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, architecture: amd64 }
          - { runner: ubuntu-24.04-arm, architecture: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: |
          docker build --tag "aviary:${GITHUB_REF_NAME#v}" --build-arg "AVIARY_COMMIT=${GITHUB_SHA::8}" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --file Packaging/Containerfile .
          docker build --target symbols --output "$RUNNER_TEMP/symbols" --build-arg "AVIARY_COMMIT=${GITHUB_SHA::8}" \
            --file Packaging/Containerfile .
          mv "$RUNNER_TEMP/symbols/aviary.debug" "aviary-${GITHUB_REF_NAME#v}-image-$ARCHITECTURE.debug"
          docker save "aviary:${GITHUB_REF_NAME#v}" | gzip > "aviary-${GITHUB_REF_NAME#v}-image-$ARCHITECTURE.tar.gz"
        shell: bash
        env:
          ARCHITECTURE: ${{ matrix.architecture }}
      - name: Test the program of the image
        run: docker run --rm "aviary:${GITHUB_REF_NAME#v}" aviary simulate --seed 1 --count 200
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.architecture }}
          path: aviary-*-image-*
          if-no-files-found: error

  publish:
    needs: [files, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    defaults:
      run:
        shell: bash
    env:
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: parts
      - name: Collect the files
        # Both architectures make the same chart and list of dependencies, and each has checksums of only its own files.
        run: |
          mkdir dist
          find parts -type f ! -name SHA256SUMS -exec cp {} dist \;
      - name: Push the image and the chart
        if: env.REGISTRY != ''
        run: |
          version=${GITHUB_REF_NAME#v}
          repository=${GITHUB_REPOSITORY,,} # Registries accept only lower case.
          image=$REGISTRY/$repository:$version
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          helm registry login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"

          for architecture in amd64 arm64; do
            docker load --input "dist/aviary-$version-image-$architecture.tar.gz"
            docker tag "aviary:$version" "$image-$architecture"
            docker push "$image-$architecture"
          done
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"

          # The published chart installs that image by default.
          tar --extract --file "dist/aviary-$version.tgz"
          sed -i "/^image:/,/^$/ {
            s|^  registry: .*|  registry: \"$REGISTRY\"|
            s|^  repository: .*|  repository: \"$repository\"|
            s|^  tag: .*|  tag: \"$version\"|
          }" aviary/values.yaml
          helm template aviary aviary | grep -F "image: \"$image\""
          helm package aviary --destination dist
          helm push "dist/aviary-$version.tgz" "oci://$REGISTRY/$repository/charts"
        env:
          TOKEN: ${{ github.token }}
      - name: Publish the release
        run: |
          (cd dist && sha256sum -- *) > SHA256SUMS
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md
          is_candidate=false
          if [[ $GITHUB_REF_NAME =~ ^v[0-9.]+-[A-Za-z] ]]; then is_candidate=true; fi
          gh release create "$GITHUB_REF_NAME" --verify-tag --prerelease="$is_candidate" \
            --notes "See the [changelog]($changelog)." dist/* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
