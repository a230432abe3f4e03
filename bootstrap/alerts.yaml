# Prometheus alert rules. See docs/metrics.md for the metrics and docs/alarms.md for the fixes.
# They work for one node or many. A Prometheus that scrapes the whole mesh should also load alerts-mesh.yaml.
# Name the job `poster-node` and give each node its own `instance` label (docs/monitoring.md).

groups:
  - name: poster-verdicts
    rules:
      - alert: PosterMinerAtRisk
        # Every node reports the verdict, and one alert per miner is enough.
        expr: max by (miner) (poster_miner_verdict{state="at-risk"}) == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "The power of {{ $labels.miner }} is at risk"
          action: "Run `poster-node status` for the cause, the time left and the fix"
      - alert: PosterMinerUnknown
        # A restarted prover may need two hours for its first proof.
        # This also fires while [rehearsal] is off. A miner without live sectors has no power to confirm.
        expr: min by (miner) (poster_miner_verdict{state="unknown"}) == 1 unless on (miner) (poster_miner_sectors{state="live"} == 0)
        for: 2h
        labels: { severity: warning }
        annotations:
          summary: "No node can confirm that the power of {{ $labels.miner }} is safe"
          action: "Run `poster-node status` to see which evidence is missing"

  - name: poster-deadlines
    rules:
      - alert: PosterDeadlineNear
        # The oldest nodes export only the last metric.
        expr: ((poster_miner_unposted_left_seconds or on (instance) poster_unposted_left_seconds or on (instance) poster_unproven_left_seconds) < 900) and on (instance) (poster_chain_following == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A deadline closes in {{ $value | humanizeDuration }} and a partition's proof is not on chain"
          action: "Run `poster-node claims` on a submitter, and on each prover if there is no proof yet"
      - alert: PosterAlarmCritical
        expr: poster_alarms{code=~"adapter-disconnected|block-lost|chain-permission|chain-stalled|deadline-missed|fee-debt|infeasible|key-cloned|many-skips|miner-unread|nothing-left-to-prove|params-unusable|plan-does-not-fit|proof-held|rehearsal-failed|requests-missing|role-missing|sectors-at-risk|sectors-faulty|sender-blocked|sender-refused|spool-unusable|storage-unavailable|storage-unreachable|store-stalled|submission-fails|submission-refused|submission-stuck|submitter-fails|unbacked-skip|verifier-unavailable"} > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has the alarm {{ $labels.code }}"
          action: "See docs/alarms.md#{{ $labels.code }}"
      - alert: PosterAlarm
        expr: poster_alarms{code!~"adapter-disconnected|block-lost|chain-permission|chain-stalled|deadline-missed|fee-debt|infeasible|key-cloned|many-skips|miner-unread|nothing-left-to-prove|params-unusable|plan-does-not-fit|proof-held|rehearsal-failed|requests-missing|role-missing|sectors-at-risk|sectors-faulty|sender-blocked|sender-refused|spool-unusable|storage-unavailable|storage-unreachable|store-stalled|submission-fails|submission-refused|submission-stuck|submitter-fails|unbacked-skip|verifier-unavailable"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has the alarm {{ $labels.code }}"
          action: "See docs/alarms.md#{{ $labels.code }}"

  - name: poster-nodes
    rules:
      - alert: PosterNodeDown
        expr: up{job="poster-node"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is unreachable"
          action: "Check its log and restart it"
      - alert: PosterChainLost
        expr: poster_chain_following == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The full node of {{ $labels.instance }} is unreachable"
          action: "Repair the full node. Other chain nodes keep announcing"
      - alert: PosterStoreStalled
        expr: poster_store_stalled_seconds > 30
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write its store, so it does not claim or submit"
          action: "Free disk space. The node resumes by itself"
      - alert: PosterLoopBlocked
        expr: poster_loop_delay_p99_seconds > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is overloaded and renews its leases late"
          action: "Reduce prover.slots or raise native.nice"

  - name: poster-mesh
    rules:
      - alert: PosterSplit
        expr: poster_members_connected < poster_members / 2
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is connected to {{ $value }} members, fewer than half"
          action: "Check the network between the sites"
      - alert: PosterMemberMissing
        expr: poster_members_connected < poster_members
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is connected to only {{ $value }} members"
          action: "Start the missing nodes, or remove them from the roster"
      - alert: PosterBanned
        expr: poster_mesh_banned > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has banned {{ $value }} members"
          action: "Run `poster-node bans` to see the members and reasons"
