name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    container:
      image: node:24-bookworm
      # The tests of hanging storage mount FUSE file systems.
      options: --init --device /dev/fuse --cap-add SYS_ADMIN --security-opt apparmor=unconfined
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests run earlier releases from the history.
          fetch-depth: 0
      - run: .ci/install-tools
      - run: .ci/run
