# Extra alert rules for a Prometheus that scrapes every node (docs/monitoring.md).
# Do not load them for part of a mesh: without a chain node among the targets, PosterNoChain always fires.

groups:
  - name: poster-whole-mesh
    rules:
      - alert: PosterNoChain
        expr: absent(poster_chain_following == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node follows the chain, so nothing is announced or submitted"
          action: "Repair the full nodes"
      - alert: PosterRosterBehind
        expr: poster_roster_version < scalar(max(poster_roster_version))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has the outdated roster version {{ $value }}"
          action: "Compare `poster-node roster show` on that node and on the operator's machine"
