name: Weekly gate
on:
  schedule:
    - cron: '43 2 * * 6'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        stage: [simulations, processes, long, core, whole, table, native, gpu, interop, service, properties, mutants, bench]
    container:
      image: node:26-bookworm
      # The harnesses create namespaces, boot systemd in them, and mount FUSE file systems.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          # The harnesses run earlier releases from the history.
          fetch-depth: 0
      - run: .ci/install-tools
      # The build that CI has saved. The paths and the key must be those in ci.yml.
      - uses: actions/cache/restore@v5
        with:
          path: |
            ~/.cargo/registry
            ~/.cache/poster-node/native
            ~/.cache/poster-node/target
          key: rust-${{ hashFiles('.ci/install-tools', 'native/Cargo.*') }}-${{ hashFiles('native/**') }}
          restore-keys: rust-${{ hashFiles('.ci/install-tools', 'native/Cargo.*') }}-
      - uses: actions/setup-go@v7
        with:
          go-version: stable
      - uses: mamba-org/setup-micromamba@v3
        with:
          environment-name: gate
          create-args: --channel conda-forge actionlint cuda-nvcc-impl=12.6
      - run: .ci/weekly ${{ matrix.stage }}
