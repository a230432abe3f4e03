# An example inventory for fleet.yaml. docs/fleets.md lists the variables.
poster:
  vars:
    poster_first: chain-1
    # Keep secrets such as this URL in Ansible Vault.
    poster_settings: |
      [alerts]
      webhook = ["https://hooks.example.net/poster"]
  hosts:
    chain-1:
      # The home that `service --install --own-user` creates.
      poster_home: /var/lib/poster-node
    storage-1:
      poster_roles: [storage]
      poster_storage: [/mnt/disk-1, /mnt/disk-2]
    gpu-1:
      poster_roles: [prover]
      poster_gpus: [0, 1]
