name: Report a trial
description: Tell us how poster-node ran on a public network or beside your miner, even if everything worked.
title: 'Trial: '
body:
  - type: markdown
    attributes:
      value: This report is public. Never paste a token, a key or Curio's `base.toml`.
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `poster-node --version`.
    validations:
      required: true
  - type: dropdown
    id: network
    attributes:
      label: Network
      options: [mainnet, calibnet, a private chain]
    validations:
      required: true
  - type: textarea
    id: setup
    attributes:
      label: Your setup
      description: Your full node and any miner software with their versions, and the machine's system, CPU, RAM and GPUs.
    validations:
      required: true
  - type: textarea
    id: evaluation
    attributes:
      label: Output
      description: >-
        What each step of docs/guides/public-network.md printed. Beside your own miner, the output of
        `sudo poster-node evaluate --json` instead.
        It has no secret, but it names miners, paths and full nodes. Replace what you want to keep private.
      render: text
    validations:
      required: true
  - type: textarea
    id: outcome
    attributes:
      label: What happened?
      description: Which guides did you follow, and for how long? Was any step unclear, or any page wrong?
