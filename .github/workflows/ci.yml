name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  verify:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: e2e/cluster/offline/programs/go.mod
          cache: false
      - run: .ci/run
      - name: The tests that mount file systems or make network namespaces, if the runner has sudo
        run: |
          if sudo --non-interactive true; then
            sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" .ci/tests any disk:: disks:: network:: links_are_cut
          fi
  images:
    # As users make them. The tests above run in images of what was built for them.
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - run: docker build --build-arg PGO=off --target node --tag localhost/stator/node:test .
      - run: docker build --target operator --tag localhost/stator/operator:test .
      - run: docker run --rm --read-only localhost/stator/node:test --version
      - run: docker run --rm --read-only localhost/stator/operator:test --version
  advisories:
    # Apart from the rest: a new advisory must not stop an unrelated change, and it needs to fetch the
    # RustSec database.
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: make advisories
