/**
 * All metrics with their units and meanings. The metrics port accepts no other names. docs/metrics.md is generated from
 * this list, and tests check the dashboard and the alert rules against it.
 */
interface MetricDoc {
	readonly kind: 'counter' | 'gauge' | 'histogram';
	readonly unit: string;
	/** Meaning of each label. */
	readonly labels: Readonly<Record<string, string>>;
	/** The `# HELP` text. */
	readonly help: string;
}

const code = "the error's code";
const reason = 'the cause';

export const METRICS = {
	// Current state, sampled at each scrape.
	poster_partitions: {
		kind: 'gauge',
		unit: 'partitions',
		labels: { phase: 'the furthest phase that any node reached, as in `claims`' },
		help: 'Due partitions whose deadline is not closed.',
	},
	poster_unproven_left_seconds: {
		kind: 'gauge',
		unit: 'seconds',
		labels: {},
		help: 'Time until the next close of a deadline that has a partition without a verified proof; +Inf when there is none.',
	},
	poster_unposted_left_seconds: {
		kind: 'gauge',
		unit: 'seconds',
		labels: {},
		help: 'Time until the next deadline closes that has a partition whose proof is not on chain. Covers the miners that this node follows on a full node. +Inf if there is none.',
	},
	poster_miner_partitions: {
		kind: 'gauge',
		unit: 'partitions',
		labels: { miner: 'the miner address', phase: 'as in `poster_partitions`' },
		help: "A miner's due partitions whose deadline is not closed.",
	},
	poster_miner_unposted_left_seconds: {
		kind: 'gauge',
		unit: 'seconds',
		labels: { miner: 'the miner address' },
		help: 'As poster_unposted_left_seconds, for one miner. Absent until one of its partitions has been due.',
	},
	poster_alarms: {
		kind: 'gauge',
		unit: 'alarms',
		labels: { code: 'the alarm code' },
		help: 'Active alarms.',
	},
	poster_incident: {
		kind: 'gauge',
		unit: '1',
		labels: {
			id: 'as in `alerts`',
			code: 'the alarm code of the cause',
			severity: '`critical` or `warning`',
			node: 'the member at fault, if it is known',
			summary: "the alarm's title",
			update: 'how often the harm has grown; empty at first',
		},
		help: 'A fault of the mesh for which a receiver in [alerts] would now hold a notification.',
	},
	poster_incidents_known: {
		kind: 'gauge',
		unit: '0 or 1',
		labels: {},
		help: '1 while this node reports poster_incident. 0 while it syncs, is not in the roster, or fails to judge.',
	},
	poster_slots: {
		kind: 'gauge',
		unit: 'slots',
		labels: { state: '`busy`, `idle` or `out`' },
		help: 'Proving slots. A slot is `out` of service if its worker does not start or crashes repeatedly.',
	},
	poster_epoch: { kind: 'gauge', unit: 'epochs', labels: {}, help: 'Epoch of the chain; -1 while it is not known.' },
	poster_epoch_seconds: {
		kind: 'gauge',
		unit: 'seconds',
		labels: {},
		help: 'Length of an epoch, as configured or learned.',
	},
	poster_chain_following: {
		kind: 'gauge',
		unit: '0 or 1',
		labels: {},
		help: '1 while the full node answers. Absent on nodes without [chain].',
	},
	poster_synced: { kind: 'gauge', unit: '0 or 1', labels: {}, help: '1 after the initial sync with peers.' },
	poster_members: { kind: 'gauge', unit: 'members', labels: {}, help: 'Other members of the roster.' },
	poster_members_connected: {
		kind: 'gauge',
		unit: 'members',
		labels: {},
		help: 'Connected members, and the running members that a large mesh dials on demand.',
	},
	poster_roster_version: {
		kind: 'gauge',
		unit: 'version',
		labels: {},
		help: 'Version of the current roster.',
	},
	poster_miner_sectors: {
		kind: 'gauge',
		unit: 'sectors',
		labels: {
			miner: 'the miner address',
			state:
				'live, active, faulty, recovering, no_holder, one_holder, at_risk or prechecked (within the last 30 hours)',
		},
		help: 'Sectors of a miner. The states overlap.',
	},
	poster_miner_power_at_risk_bytes: {
		kind: 'gauge',
		unit: 'bytes',
		labels: { miner: 'the miner address' },
		help: 'Raw power of the sectors that are due to be proven and have no usable copy.',
	},
	poster_miner_power_faulty_bytes: {
		kind: 'gauge',
		unit: 'bytes',
		labels: { miner: 'the miner address' },
		help: 'Raw power of the sectors that are faulty on chain.',
	},
	poster_miner_verdict: {
		kind: 'gauge',
		unit: 'boolean',
		labels: { miner: 'the miner address', state: 'safe, at-risk or unknown' },
		help: "1 for the miner's current verdict, and 0 for the other states.",
	},
	poster_miner_evidence_age_seconds: {
		kind: 'gauge',
		unit: 'seconds',
		labels: { miner: 'the miner address' },
		help: "Age of the oldest rehearsal among the miner's proving steps. +Inf until all steps have passed.",
	},
	poster_miner_margin_seconds: {
		kind: 'gauge',
		unit: 'seconds',
		labels: { miner: 'the miner address' },
		help: "Smallest time between inclusion and close in the miner's last deadline that the mesh submitted or missed. A miss counts as 0.",
	},
	poster_miner_sender_balance_fil: {
		kind: 'gauge',
		unit: 'FIL',
		labels: { miner: 'the miner address' },
		help: "Balance of the miner's sender. Miners that share a sender report the same balance.",
	},
	poster_miner_sender_left_seconds: {
		kind: 'gauge',
		unit: 'seconds',
		labels: { miner: 'the miner address' },
		help: "Time for which the sender's balance pays at the current base fee. Absent if the miner has nothing to prove.",
	},
	poster_miner_state_epoch: {
		kind: 'gauge',
		unit: 'epoch',
		labels: { miner: 'the miner address' },
		help: 'The head at which the sectors of a miner were last read.',
	},
	poster_sectors_held: {
		kind: 'gauge',
		unit: 'sectors',
		labels: {},
		help: 'Sectors found in the folders of [storage].',
	},
	poster_store_stalled_seconds: {
		kind: 'gauge',
		unit: 'seconds',
		labels: {},
		help: 'Time since store writes began to fail. The node claims and sends nothing meanwhile.',
	},

	// Decisions and work.
	poster_decisions_total: {
		kind: 'counter',
		unit: 'decisions',
		labels: { decision: 'claim, takeover, hedge, release, prove, sign, push, included, done, …' },
		help: 'Decisions of the core.',
	},
	poster_alarms_total: {
		kind: 'counter',
		unit: 'alarms',
		labels: { code: 'the alarm code' },
		help: 'Alarms that were raised.',
	},
	poster_alert_requests_total: {
		kind: 'counter',
		unit: 'requests',
		labels: { kind: '`webhook`, `alertmanager` or `heartbeat`', outcome: '`ok` or `failed`' },
		help: 'Requests to the receivers in [alerts].',
	},
	poster_step_seconds: {
		kind: 'histogram',
		unit: 'seconds',
		labels: { step: 'find, open, transfer, check, prove or verify' },
		help: 'Duration of each step of a partition on this node.',
	},
	poster_proof_usual_seconds: {
		kind: 'gauge',
		unit: 'seconds',
		labels: { slot: 'the slot name', proof: 'such as `window 32GiB`', percentile: '`50`, `95` or `99`' },
		help: 'Proof time over the last 64 proofs of a slot. Persists across restarts.',
	},
	poster_gather_sectors_total: {
		kind: 'counter',
		unit: 'sectors',
		labels: { outcome: '`ok`, or why the check refused it' },
		help: 'Vanilla proofs that came from holders and were checked.',
	},
	poster_vanilla_served_total: {
		kind: 'counter',
		unit: 'sectors',
		labels: { outcome: '`cache` or `disk`, or why there was none (`missing`, `unreadable`, …)' },
		help: 'Sectors that this node was asked for.',
	},
	poster_vanilla_cache_bytes: {
		kind: 'gauge',
		unit: 'bytes',
		labels: {},
		help: 'Size of the prefetched vanilla proofs that no prover has fetched yet.',
	},
	poster_spool_failed_total: {
		kind: 'counter',
		unit: 'files',
		labels: { code },
		help: 'Spool files that could not be removed.',
	},
	poster_requests_total: {
		kind: 'counter',
		unit: 'calls',
		labels: {
			source: 'the adapter',
			kind: '`window` or `winning`',
			outcome: "`good`, `skipped`, `cancelled`, or the error's code",
		},
		help: 'Proofs that outside systems requested from this node.',
	},
	poster_winning_asked_total: {
		kind: 'counter',
		unit: 'proofs',
		labels: { outcome: "`good`, or the error's code" },
		help: 'WinningPoSt proofs requested through this node.',
	},
	poster_winning_served_total: {
		kind: 'counter',
		unit: 'requests',
		labels: { question: '`open`, `offer` or `prove`', outcome: "`good`, or the error's code" },
		help: 'WinningPoSt requests served for members.',
	},
	poster_winning_seconds: {
		kind: 'histogram',
		unit: 'seconds',
		labels: {},
		help: 'Time from a WinningPoSt request to the verified proof.',
	},
	poster_winning_step_seconds: {
		kind: 'histogram',
		unit: 'seconds',
		labels: { step: '`read`, or `proof` with the wait for a prover' },
		help: 'The steps of the WinningPoSt requests that entered at this node.',
	},
	poster_miner_blocks: {
		kind: 'gauge',
		unit: 'blocks',
		labels: { miner: 'the miner address', outcome: 'included, lost or unknown' },
		help: 'Blocks for which the mesh was asked in the last 24 hours. Every member reports the whole mesh.',
	},
	poster_miner_blocks_expected: {
		kind: 'gauge',
		unit: 'blocks',
		labels: { miner: 'the miner address' },
		help: "Blocks that the miner's power leads one to expect in the period of poster_miner_blocks. It needs a chain node.",
	},
	poster_miner_eligible: {
		kind: 'gauge',
		unit: 'boolean',
		labels: { miner: 'the miner address' },
		help: '1 if the miner can win blocks. It needs a chain node.',
	},
	poster_measurements_failed_total: {
		kind: 'counter',
		unit: 'measurements',
		labels: { code },
		help: 'Failed start-up benchmarks of a slot.',
	},

	// The full node.
	poster_chain_call_seconds: {
		kind: 'histogram',
		unit: 'seconds',
		labels: { method: 'the JSON-RPC method' },
		help: 'Duration of answered full node calls, including queue time.',
	},
	poster_chain_call_failures_total: {
		kind: 'counter',
		unit: 'calls',
		labels: { method: 'the JSON-RPC method', reason: code },
		help: 'Failed full node calls.',
	},
	poster_chain_failed_total: {
		kind: 'counter',
		unit: 'reads',
		labels: { code },
		help: 'Chain heads whose state could not be read.',
	},
	poster_chain_head_subscriptions_lost_total: {
		kind: 'counter',
		unit: 'subscriptions',
		labels: { reason: code },
		help: 'Lost head subscriptions. The node resubscribes.',
	},

	// The mesh.
	poster_mesh_peers: { kind: 'gauge', unit: 'peers', labels: {}, help: 'Peers with an open connection.' },
	poster_mesh_banned: { kind: 'gauge', unit: 'peers', labels: {}, help: 'Members that are banned now.' },
	poster_mesh_bans_total: {
		kind: 'counter',
		unit: 'bans',
		labels: { reason },
		help: 'Bans imposed on members.',
	},
	poster_mesh_garbage_total: {
		kind: 'counter',
		unit: 'violations',
		labels: { protocol: 'the violated protocol', reason },
		help: 'Protocol violations by peers.',
	},
	poster_mesh_refused_total: {
		kind: 'counter',
		unit: 'connections',
		labels: { reason },
		help: 'Connections that were refused.',
	},
	poster_mesh_disconnects_total: {
		kind: 'counter',
		unit: 'connections',
		labels: { cause: '`closed` gracefully, or `reset`' },
		help: 'Disconnections from members.',
	},
	poster_mesh_dial_failures_total: {
		kind: 'counter',
		unit: 'dials',
		labels: {},
		help: 'Failed dials to members.',
	},
	poster_gossip_published_total: {
		kind: 'counter',
		unit: 'messages',
		labels: {},
		help: 'Statements that this node published.',
	},
	poster_gossip_received_total: {
		kind: 'counter',
		unit: 'messages',
		labels: { verdict: '`accept`, `ignore`, `reject` or `flood`' },
		help: 'Gossip messages received from peers.',
	},
	poster_gossip_not_relayed_total: {
		kind: 'counter',
		unit: 'messages',
		labels: {},
		help: 'Valid gossip messages that this node did not relay, to stay within its quota.',
	},
	poster_gossip_repairs_total: {
		kind: 'counter',
		unit: 'repairs',
		labels: {},
		help: 'Attempts to reopen a missing gossip stream to a connected peer.',
	},
	poster_statements_refused_total: {
		kind: 'counter',
		unit: 'statements',
		labels: {
			reason: '`signature`, `not-member`, `network`, `quota`, `quarantined`, or a decoding error code',
		},
		help: 'Statements from peers that were ignored.',
	},
	poster_stream_failures_total: {
		kind: 'counter',
		unit: 'exchanges',
		labels: { side: '`client` or `server`', reason: code },
		help: 'Exchanges with peers that failed.',
	},
	poster_directory_provided_total: {
		kind: 'counter',
		unit: 'records',
		labels: {},
		help: 'Provider records published to the DHT.',
	},
	poster_directory_failures_total: {
		kind: 'counter',
		unit: 'operations',
		labels: { operation: '`provide`, `find` or `store`', reason },
		help: 'Operations of the DHT that failed.',
	},

	// The node itself.
	poster_loop_delay_p99_seconds: {
		kind: 'gauge',
		unit: 'seconds',
		labels: {},
		help: 'Delay of the event loop, 99th percentile of the last 10 s.',
	},
	poster_loop_delay_max_seconds: {
		kind: 'gauge',
		unit: 'seconds',
		labels: {},
		help: 'Longest delay of the event loop in the last 10 s.',
	},
	poster_loop_dropped_total: {
		kind: 'counter',
		unit: 'events',
		labels: { type: 'the event type' },
		help: 'External events dropped because the queue was full or the event was quarantined.',
	},
	poster_store_failed_total: {
		kind: 'counter',
		unit: 'writes',
		labels: { code },
		help: 'Failed store writes. The node retries them.',
	},
	poster_recorder_bytes: { kind: 'gauge', unit: 'bytes', labels: {}, help: 'Disk usage of the flight recorder.' },
	poster_recorder_failed_total: {
		kind: 'counter',
		unit: 'pauses',
		labels: { code },
		help: 'Pauses of the flight recorder.',
	},
} as const satisfies Readonly<Record<string, MetricDoc>>;

export type MetricName = keyof typeof METRICS;
type NamesOf<Kind> = { [N in MetricName]: (typeof METRICS)[N]['kind'] extends Kind ? N : never }[MetricName];
export type CounterName = NamesOf<'counter'>;
export type GaugeName = NamesOf<'gauge'>;
export type HistogramName = NamesOf<'histogram'>;

/** The labels of a metric: all of them, and no other. */
export type LabelsOf<N extends MetricName> = Readonly<Record<keyof (typeof METRICS)[N]['labels'], string>>;

/** Nothing to give where a metric has no labels. */
export type LabelArguments<N extends MetricName> = keyof (typeof METRICS)[N]['labels'] extends never
	? readonly []
	: readonly [labels: LabelsOf<N>];
