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
      image: node:26-bookworm
      # The tests of hanging storage mount FUSE file systems.
      options: --init --device /dev/fuse --cap-add SYS_ADMIN --security-opt apparmor=unconfined
    steps:
      - uses: actions/checkout@v7
        with:
          # The tests run earlier releases from the history.
          fetch-depth: 0
      - run: .ci/install-tools
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cargo/registry
            ~/.cache/poster-node/native
            ~/.cache/poster-node/target
          # .ci/install-tools pins the compiler. After a change to our own crates, the libraries are still reused.
          key: rust-${{ hashFiles('.ci/install-tools', 'native/Cargo.*') }}-${{ hashFiles('native/**') }}
          restore-keys: rust-${{ hashFiles('.ci/install-tools', 'native/Cargo.*') }}-
      - run: .ci/run
