# Further rules for a Prometheus that scrapes every node of one mesh.
# See docs/monitoring.md#prometheus. `npm run docs` generates this file.

groups:
  # PosterNoChain is a fallback, and needs a chain node among the targets.
  - name: poster-whole-mesh
    rules:
      - alert: PosterNoChain
        expr: absent(poster_chain_following == 1) and on () poster_epoch unless on () (poster_incidents_known == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node follows the chain, so nothing is announced or submitted"
          action: "Repair the full nodes"
      - alert: PosterRosterBehind
        expr: poster_roster_version < scalar(max(poster_roster_version))
        for: 10m
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.instance }} has the outdated roster version {{ $value }}"
          action: "Compare `poster-node roster show` on that node and on the operator's machine"
