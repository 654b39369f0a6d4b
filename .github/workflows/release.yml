# A tag vVERSION publishes under the owner of the repository that this runs in.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
env:
  SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}
jobs:
  names:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      registry: ${{ steps.names.outputs.registry }}
    steps:
      - uses: actions/checkout@v4
      - id: names
        run: |
          source .ci/release/lib
          if [[ "$GITHUB_REF_NAME" != "v$version" ]]; then
            echo "::error::Cargo.toml has the version $version, so the tag must be v$version"
            exit 1
          fi
          echo "registry=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_OUTPUT"
  platform:
    needs: names
    strategy:
      matrix:
        # The oldest Linux with glibc 2.34 or later, which images need: the programs run on that and on newer ones.
        runner: [ubuntu-22.04, ubuntu-22.04-arm, macos-14]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    env:
      REGISTRY: ${{ needs.names.outputs.registry }}
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install
      - name: Let the allocator run on kernels with pages of 64 KiB
        if: runner.os == 'Linux' && runner.arch == 'ARM64'
        run: echo JEMALLOC_SYS_WITH_LG_PAGE=16 >>"$GITHUB_ENV"
      - run: .ci/release/build platform
      - name: Try the wheel
        run: |
          python3 -m venv "$RUNNER_TEMP/venv"
          "$RUNNER_TEMP/venv/bin/pip" install target/dist/*.whl pytest boto3 --constraint e2e/clients/requirements.txt
          "$RUNNER_TEMP/venv/bin/pytest" e2e/clients/packages
      - uses: actions/upload-artifact@v4
        with:
          name: dist-${{ matrix.runner }}
          path: target/dist
  publish:
    needs: [names, platform]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      # For signatures without a key of our own.
      id-token: write
    env:
      REGISTRY: ${{ needs.names.outputs.registry }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          path: target/dist
          merge-multiple: true
      - uses: sigstore/cosign-installer@v3
      - run: .ci/release/build bundle
      - env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          .ci/release/publish target/dist
