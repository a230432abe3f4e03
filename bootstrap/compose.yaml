# A bootstrap node and a prover on one machine, as an example of how homes, ports and parameters are mounted.
#   sudo install -d -o 1000 bootstrap/homes/bootstrap bootstrap/homes/prover       # uid 1000 is the image's user `node`
#   sudo install -o 1000 -m 600 invite.json bootstrap/homes/prover/                 # likewise for the other
#   docker compose -f bootstrap/compose.yaml run --rm prover init --home /home/poster --join /home/poster/invite.json --name prover-1
#   docker compose -f bootstrap/compose.yaml up -d
# Any other command: docker compose -f bootstrap/compose.yaml exec prover node /app/src/cli/main.ts status --home /home/poster
# The parameters are mounted read-only, so fetch them on the host first, or remove `:ro` and let uid 1000 write there.
# The examples in this folder add to the config.toml that init writes.
#
# Nodes advertise their listen addresses, so the containers use the host network. Each node needs its own port:
#   homes/bootstrap/config.toml   [network] listen = ["/ip4/0.0.0.0/tcp/4101"]
#   homes/prover/config.toml      [network] listen = ["/ip4/0.0.0.0/tcp/4102"]
# Behind NAT, add the public address and forwarded port: announce = ["/ip4/192.0.2.1/tcp/4102"]
#
# On a Docker bridge network, a node would advertise an unreachable address such as 172.18.0.2. In that case, publish its
# port (ports: ["4102:4102"]) and set `announce` to the host's address. `poster-node status` shows the advertised addresses.

x-node: &node
  build:
    context: ..
    dockerfile: bootstrap/Dockerfile
  image: poster-node
  command: ["start", "--home", "/home/poster"]
  network_mode: host
  # Nodes exit with code 0 at a reboot, so on-failure would not restart them. Docker also restarts a node after
  # `poster-node stop`. To stop one for good, run `docker compose -f bootstrap/compose.yaml stop prover`.
  restart: unless-stopped
  # On SIGTERM the node finishes its callers' open requests, for up to 10 minutes, and then releases its leases.
  stop_grace_period: 630s
  # By default Docker never rotates a container's log, and a full disk stalls the node's store. This keeps 500 MB per node.
  logging:
    driver: json-file
    options:
      max-size: "50m"
      max-file: "10"

services:
  bootstrap:
    <<: *node
    volumes:
      - ./homes/bootstrap:/home/poster
      - /var/tmp/filecoin-proof-parameters:/var/tmp/filecoin-proof-parameters:ro
  prover:
    <<: *node
    volumes:
      - ./homes/prover:/home/poster
      - /var/tmp/filecoin-proof-parameters:/var/tmp/filecoin-proof-parameters:ro
