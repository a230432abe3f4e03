name: Public network
on:
  schedule:
    - cron: '29 4 * * 3'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  check:
    if: vars.FULL_NODE != '' && vars.MINER != ''
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v7
      - run: .ci/install-tools
      - run: npm ci
      - run: .ci/public-network
        env:
          # The log shows variables. If the URL ends with an API key, keep that part in the secret.
          FULL_NODE: ${{ vars.FULL_NODE }}${{ secrets.FULL_NODE_KEY }}
          MINER: ${{ vars.MINER }}
