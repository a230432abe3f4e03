# Alert rules for Prometheus, over what docs/metrics.md lists. What to do about each stands in docs/runbook.md.
# They hold for a Prometheus that scrapes one node, and for one that scrapes all; the latter takes alerts-mesh.yaml as well.
# The job is `poster-node`, and each node has an `instance` of its own: README.md, "Metrics and alerts".

groups:
  - name: poster-deadlines
    rules:
      - alert: PosterDeadlineNear
        # Release 0.1 nodes export only the second metric.
        expr: ((poster_unposted_left_seconds or poster_unproven_left_seconds) < 900) and on (instance) (poster_chain_following == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A deadline closes in {{ $value | humanizeDuration }} and a partition's proof is not on chain"
          action: "Run `poster-node claims` on a submitter, and on each prover if there is no proof yet"
      - alert: PosterAlarmCritical
        expr: max by (code) (poster_alarms{code=~"deadline-missed|role-missing|chain-permission|infeasible|sender-refused|submission-refused|nothing-left-to-prove|key-cloned|verifier-unavailable"}) > 0
        labels: { severity: critical }
        annotations:
          summary: "alarm {{ $labels.code }}"
          action: "docs/runbook.md, Is it well?"
      - alert: PosterAlarm
        expr: max by (code) (poster_alarms) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "alarm {{ $labels.code }}"
          action: "docs/runbook.md, Is it well?"

  - name: poster-nodes
    rules:
      - alert: PosterNodeDown
        expr: up{job="poster-node"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: "others take over its work; look at its log and start it again"
      - alert: PosterChainLost
        expr: poster_chain_following == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the full node of {{ $labels.instance }} does not answer"
          action: "others announce meanwhile; repair the full node"
      - alert: PosterStoreStalled
        expr: poster_store_stalled_seconds > 30
        labels: { severity: critical }
        annotations:
          summary: "the store of {{ $labels.instance }} refuses to write: it claims and sends nothing"
          action: "free space; the node goes on by itself"
      - alert: PosterLoopBlocked
        expr: poster_loop_delay_p99_seconds > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is overloaded: its renewals come late"
          action: "fewer slots, or a higher [native] nice"

  - name: poster-mesh
    rules:
      - alert: PosterSplit
        expr: poster_members_connected < poster_members / 2
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} sees {{ $value }} members, less than half"
          action: "look at the network between the sites"
      - alert: PosterMemberMissing
        expr: poster_members_connected < poster_members
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} sees {{ $value }} members only"
          action: "start the missing ones, or remove them from the roster"
      - alert: PosterBanned
        expr: poster_mesh_banned > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $value }} members"
          action: "`poster-node bans` names them and the reason"
