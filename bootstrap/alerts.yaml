# Prometheus alert rules for one scraped node or many. Name the job `poster-node`.
# See docs/monitoring.md#prometheus. `npm run docs` generates this file.

groups:
  # One alert for each notification that [alerts] would send.
  - name: poster-incidents
    rules:
      - alert: PosterIncident
        expr: max by (job, mesh, id, update, code, severity, node, summary) (poster_incident)
        labels: { id: "{{ $labels.id }}{{ with $labels.update }}-{{ . }}{{ end }}" }
        annotations:
          summary: "{{ $labels.summary }}{{ with $labels.node }} ({{ . }}){{ end }}"
          action: "Run `poster-node alerts` for the details and the fix. See docs/alarms.md#{{ $labels.code }}"
      - alert: PosterMeshDown
        expr: max by (job, mesh) (up{job="poster-node"}) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus reaches no node of the mesh"
          action: "Check the nodes and the network between them and Prometheus"
      - alert: PosterIncidentsUnknown
        expr: (max by (job, mesh) (poster_incidents_known)) unless on (job, mesh) (poster_incidents_known == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "No scraped node knows the incidents of the mesh"
          action: "Run `poster-node status` on a scraped node"

  # These apply only while no scraped node reports incidents.
  - name: poster-fallbacks
    rules:
      - alert: PosterMinerAtRisk
        expr: (max by (job, mesh, miner) (poster_miner_verdict{state="at-risk"}) == 1) unless on (job, mesh) (poster_incidents_known == 1)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "The power of {{ $labels.miner }} is at risk"
          action: "Run `poster-node status` for the cause, the time left and the fix"
      - alert: PosterMinerUnknown
        expr: (min by (job, mesh, miner) (poster_miner_verdict{state="unknown"}) == 1 unless on (miner) (poster_miner_sectors{state="live"} == 0)) unless on (job, mesh) (poster_incidents_known == 1)
        for: 2h
        labels: { severity: warning }
        annotations:
          summary: "No node can confirm that the power of {{ $labels.miner }} is safe"
          action: "Run `poster-node status` to see which evidence is missing"
      - alert: PosterDeadlineNear
        expr: (((poster_miner_unposted_left_seconds or on (instance) poster_unposted_left_seconds) <= on (instance) group_left () (20 * poster_epoch_seconds)) and on (instance) (poster_chain_following == 1)) unless on (job, mesh) (poster_incidents_known == 1)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "A deadline closes in {{ $value | humanizeDuration }} and a partition's proof is not on chain"
          action: "Run `poster-node claims` on a submitter, and on each prover if there is no proof yet"
      - alert: PosterAlarmCritical
        expr: (poster_alarms{code=~"block-lost|blocks-missing|deadline-at-risk|deadline-missed|fee-debt|infeasible|key-cloned|many-skips|miner-software-down|node-isolated|nothing-left-to-prove|plan-does-not-fit|proof-held|requests-missing|role-missing|sectors-at-risk|sectors-faulty|sender-blocked|submission-fails|submission-refused|submission-stuck|unbacked-skip"} > 0 or (poster_alarms{code=~"adapter-disconnected|chain-permission|chain-stalled|member-outdated|miner-unread|params-unusable|rehearsal-failed|sender-refused|spool-unusable|storage-unavailable|storage-unreachable|store-stalled|submitter-fails|verifier-unavailable"} > 0 unless on (instance) poster_miner_verdict)) unless on (job, mesh) (poster_incidents_known == 1)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has the alarm {{ $labels.code }}"
          action: "See docs/alarms.md#{{ $labels.code }}"
      - alert: PosterAlarm
        expr: (poster_alarms{code!~"adapter-disconnected|block-lost|blocks-missing|chain-permission|chain-stalled|deadline-at-risk|deadline-missed|fee-debt|infeasible|key-cloned|many-skips|member-outdated|miner-software-down|miner-unread|node-isolated|nothing-left-to-prove|params-unusable|plan-does-not-fit|proof-held|rehearsal-failed|requests-missing|role-missing|sectors-at-risk|sectors-faulty|sender-blocked|sender-refused|spool-unusable|storage-unavailable|storage-unreachable|store-stalled|submission-fails|submission-refused|submission-stuck|submitter-fails|unbacked-skip|verifier-unavailable"} > 0 or (poster_alarms{code=~"adapter-disconnected|chain-permission|chain-stalled|member-outdated|miner-unread|params-unusable|rehearsal-failed|sender-refused|spool-unusable|storage-unavailable|storage-unreachable|store-stalled|submitter-fails|verifier-unavailable"} > 0 and on (instance) poster_miner_verdict)) unless on (job, mesh) (poster_incidents_known == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has the alarm {{ $labels.code }}"
          action: "See docs/alarms.md#{{ $labels.code }}"
      - alert: PosterNodeDown
        expr: (up{job="poster-node"} == 0 and on (job, mesh) (up{job="poster-node"} == 1)) unless on (job, mesh) (poster_incidents_known == 1)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is unreachable"
          action: "Check its log and restart it"
      - alert: PosterChainLost
        expr: (poster_chain_following == 0) unless on (job, mesh) (poster_incidents_known == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The full node of {{ $labels.instance }} is unreachable"
          action: "Repair the full node. Other chain nodes keep announcing"
      - alert: PosterStoreStalled
        expr: (poster_store_stalled_seconds > 30) unless on (job, mesh) (poster_incidents_known == 1)
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write its store, so it does not claim or submit"
          action: "Free disk space. The node resumes by itself"
      - alert: PosterSplit
        expr: (poster_members_connected < poster_members / 2) unless on (job, mesh) (poster_incidents_known == 1)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is connected to {{ $value }} members, fewer than half"
          action: "Check the network between the sites"
      - alert: PosterMemberMissing
        expr: (poster_members_connected < poster_members) unless on (job, mesh) (poster_incidents_known == 1)
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is connected to only {{ $value }} members"
          action: "Start the missing nodes, or remove them from the roster"

  # The node does not notify of these. Do not page for them.
  - name: poster-hints
    rules:
      - alert: PosterLoopBlocked
        expr: poster_loop_delay_p99_seconds > 0.1
        for: 5m
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.instance }} is overloaded and renews its leases late"
          action: "Reduce prover.slots or raise native.nice"
      - alert: PosterBanned
        expr: poster_mesh_banned > 0
        for: 5m
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.instance }} has banned {{ $value }} members"
          action: "Run `poster-node bans` to see the members and reasons"
