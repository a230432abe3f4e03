/**
 * All metrics with their meanings. A name ends in its unit. The metrics port accepts no other names. docs/metrics.md is generated from
 * this list, and tests check the dashboard and the alert rules against it.
 */
interface MetricDoc {
	readonly kind: 'counter' | 'gauge' | 'histogram';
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
		labels: { phase: 'the furthest phase that any node reached, as in `claims --json`' },
		help: 'Partitions whose challenge is known and whose deadline has not closed.',
	},
	poster_unproven_left_seconds: {
		kind: 'gauge',
		labels: {},
		help: 'Time until the close of the most urgent partition that has no verified proof yet. +Inf if there is none.',
	},
	poster_unposted_left_seconds: {
		kind: 'gauge',
		labels: {},
		help: 'Time until the close of the most urgent partition whose proof is not on chain. +Inf if there is none. Covers only the miners that this node reads from its own full node.',
	},
	poster_miner_partitions: {
		kind: 'gauge',
		labels: { miner: 'the miner address', phase: 'as in `poster_partitions`' },
		help: 'As poster_partitions, for one miner.',
	},
	poster_miner_unposted_left_seconds: {
		kind: 'gauge',
		labels: { miner: 'the miner address' },
		help: 'As poster_unposted_left_seconds, for one miner. Absent until one of its partitions has been due.',
	},
	poster_alarms: {
		kind: 'gauge',
		labels: { code: 'the alarm code' },
		help: 'Open alarms that this node has raised itself.',
	},
	poster_incident: {
		kind: 'gauge',
		labels: {
			id: 'the ID of the problem, as in `alerts`',
			code: 'the alarm code of the cause',
			severity: '`critical` or `warning`',
			node: 'the member at fault, if it is known',
			summary: "the alarm's title",
			update: 'how often the problem has grown; empty at first',
		},
		help: '1 for each open problem in the mesh that is due a notification. Acknowledged and muted problems are left out.',
	},
	poster_incidents_known: {
		kind: 'gauge',
		labels: {},
		help: '1 while this node reports poster_incident. 0 while it syncs or is not in the roster, or if its monitoring has failed.',
	},
	poster_slots: {
		kind: 'gauge',
		labels: { state: '`busy`, `idle` or `out`' },
		help: 'Proving slots. A slot is `out` of service if its worker does not start or crashes repeatedly.',
	},
	poster_epoch: { kind: 'gauge', labels: {}, help: 'Epoch of the chain; -1 while it is not known.' },
	poster_epoch_seconds: {
		kind: 'gauge',
		labels: {},
		help: 'Length of an epoch, as configured or learned.',
	},
	poster_chain_following: {
		kind: 'gauge',
		labels: {},
		help: '1 while the full node answers. Absent on nodes without [chain].',
	},
	poster_synced: { kind: 'gauge', labels: {}, help: '1 after the initial sync with peers.' },
	poster_members: {
		kind: 'gauge',
		labels: {},
		help: 'Members in the roster, not counting this node.',
	},
	poster_members_connected: {
		kind: 'gauge',
		labels: {},
		help: 'Other members that this node is connected to. Above 30 members, it also counts running members that the node connects to only when needed.',
	},
	poster_roster_version: {
		kind: 'gauge',
		labels: {},
		help: 'Version of the current roster.',
	},
	poster_miner_sectors: {
		kind: 'gauge',
		labels: {
			miner: 'the miner address',
			state:
				'live, active, faulty, recovering, no_holder (no usable copy), one_holder (one copy), at_risk (due, without a usable copy) or prechecked (test-read within the last 30 hours)',
		},
		help: 'Sectors of a miner. One sector can count in several states.',
	},
	poster_miner_power_at_risk_bytes: {
		kind: 'gauge',
		labels: { miner: 'the miner address' },
		help: 'Raw power of the sectors that are due to be proven and have no usable copy.',
	},
	poster_miner_power_faulty_bytes: {
		kind: 'gauge',
		labels: { miner: 'the miner address' },
		help: 'Raw power of the sectors that are faulty on chain.',
	},
	poster_miner_verdict: {
		kind: 'gauge',
		labels: { miner: 'the miner address', state: 'safe, at-risk or unknown' },
		help: "1 for the miner's current verdict, and 0 for the other states.",
	},
	poster_miner_evidence_age_seconds: {
		kind: 'gauge',
		labels: { miner: 'the miner address' },
		help: "Age of the oldest test result that the miner's verdict relies on. Up to a day is normal. +Inf unless every test has passed.",
	},
	poster_miner_margin_seconds: {
		kind: 'gauge',
		labels: { miner: 'the miner address' },
		help: 'How long before the close the last proof landed, in the latest deadline that the mesh sent or missed. 0 after a miss.',
	},
	poster_miner_sender_balance_fil: {
		kind: 'gauge',
		labels: { miner: 'the miner address' },
		help: "Balance of the miner's sender. Miners that share a sender report the same balance.",
	},
	poster_miner_sender_left_seconds: {
		kind: 'gauge',
		labels: { miner: 'the miner address' },
		help: "How long the sender's balance will last at the current base fee. Absent if the miner has nothing to prove.",
	},
	poster_miner_state_epoch: {
		kind: 'gauge',
		labels: { miner: 'the miner address' },
		help: "Epoch at which the miner's sectors were last read from the chain.",
	},
	poster_sectors_held: {
		kind: 'gauge',
		labels: {},
		help: "Sectors found in this node's storage paths.",
	},
	poster_store_stalled_seconds: {
		kind: 'gauge',
		labels: {},
		help: 'How long this node has been unable to write its database. Meanwhile it takes no partitions and sends no proofs.',
	},

	// Decisions and work.
	poster_decisions_total: {
		kind: 'counter',
		labels: { decision: 'claim, takeover, hedge, release, prove, sign, push, included, done, …' },
		help: 'Steps that this node decided to take, such as claiming a partition or signing a message.',
	},
	poster_alarms_total: {
		kind: 'counter',
		labels: { code: 'the alarm code' },
		help: 'Alarms that were raised.',
	},
	poster_alert_requests_total: {
		kind: 'counter',
		labels: { kind: '`webhook`, `alertmanager` or `heartbeat`', outcome: '`ok` or `failed`' },
		help: 'Requests to the receivers in [alerts].',
	},
	poster_step_seconds: {
		kind: 'histogram',
		labels: {
			step: 'find (locate the sectors), open (read them), transfer, check (the vanilla proofs), prove or verify',
		},
		help: 'Duration of each step of a partition on this node.',
	},
	poster_proof_usual_seconds: {
		kind: 'gauge',
		labels: { slot: 'the slot name', proof: 'such as `window 32GiB`', percentile: '`50`, `95` or `99`' },
		help: 'Proof time over the last 64 proofs of a slot. Persists across restarts.',
	},
	poster_gather_sectors_total: {
		kind: 'counter',
		labels: { outcome: '`ok`, or why the check refused it' },
		help: 'Vanilla proofs that this prover fetched from storage nodes and checked.',
	},
	poster_vanilla_served_total: {
		kind: 'counter',
		labels: { outcome: '`cache` or `disk`, or why there was none (`missing`, `unreadable`, …)' },
		help: 'Vanilla proofs that this storage node was asked for.',
	},
	poster_vanilla_cache_bytes: {
		kind: 'gauge',
		labels: {},
		help: 'Size of the prefetched vanilla proofs that no prover has fetched yet.',
	},
	poster_spool_failed_total: {
		kind: 'counter',
		labels: { code },
		help: 'Spool files that could not be removed.',
	},
	poster_requests_total: {
		kind: 'counter',
		labels: {
			source: 'the adapter',
			kind: '`window` or `winning`',
			outcome: "`good`, `skipped`, `cancelled`, or the error's code",
		},
		help: "Proofs that your miner software requested through this node's adapters.",
	},
	poster_winning_asked_total: {
		kind: 'counter',
		labels: { outcome: "`good`, or the error's code" },
		help: 'WinningPoSt proofs requested through this node.',
	},
	poster_winning_served_total: {
		kind: 'counter',
		labels: {
			question: '`open` (read the sector), `offer` (offer a prover) or `prove`',
			outcome: "`good`, or the error's code",
		},
		help: 'Steps of a WinningPoSt that members asked this node to do.',
	},
	poster_winning_seconds: {
		kind: 'histogram',
		labels: {},
		help: 'Time from a WinningPoSt request to the verified proof.',
	},
	poster_winning_step_seconds: {
		kind: 'histogram',
		labels: { step: '`read`, or `proof` with the wait for a prover' },
		help: 'Duration of each step of a WinningPoSt that was requested through this node.',
	},
	poster_miner_blocks: {
		kind: 'gauge',
		labels: { miner: 'the miner address', outcome: 'included, lost or unknown' },
		help: 'Blocks of the last 24 hours whose WinningPoSt was requested from the mesh. Every member reports the whole mesh.',
	},
	poster_miner_blocks_expected: {
		kind: 'gauge',
		labels: { miner: 'the miner address' },
		help: 'Blocks that a miner with this power wins on average in the period of poster_miner_blocks. Needs a chain node.',
	},
	poster_miner_eligible: {
		kind: 'gauge',
		labels: { miner: 'the miner address' },
		help: '1 if the miner can win blocks. It needs a chain node.',
	},
	poster_measurements_failed_total: {
		kind: 'counter',
		labels: { code },
		help: 'Failed start-up benchmarks of a slot.',
	},

	// The full node.
	poster_chain_call_seconds: {
		kind: 'histogram',
		labels: { method: 'the JSON-RPC method' },
		help: 'Duration of answered full node calls, without queue time.',
	},
	poster_chain_call_failures_total: {
		kind: 'counter',
		labels: { method: 'the JSON-RPC method', reason: code },
		help: 'Failed full node calls.',
	},
	poster_chain_failed_total: {
		kind: 'counter',
		labels: { code },
		help: 'Chain heads whose state could not be read.',
	},
	poster_chain_head_subscriptions_lost_total: {
		kind: 'counter',
		labels: { reason: code },
		help: 'Lost head subscriptions. The node resubscribes.',
	},

	// The mesh.
	poster_mesh_peers: { kind: 'gauge', labels: {}, help: 'Peers with an open connection.' },
	poster_mesh_banned: { kind: 'gauge', labels: {}, help: 'Members that are banned now.' },
	poster_mesh_bans_total: {
		kind: 'counter',
		labels: { reason },
		help: 'Bans imposed on members.',
	},
	poster_mesh_garbage_total: {
		kind: 'counter',
		labels: { protocol: 'the violated protocol', reason },
		help: 'Protocol violations by peers.',
	},
	poster_mesh_refused_total: {
		kind: 'counter',
		labels: { reason },
		help: 'Connections that were refused.',
	},
	poster_mesh_disconnects_total: {
		kind: 'counter',
		labels: { cause: '`closed` gracefully, or `reset`' },
		help: 'Disconnections from members.',
	},
	poster_mesh_dial_failures_total: {
		kind: 'counter',
		labels: {},
		help: 'Failed dials to members.',
	},
	poster_gossip_published_total: {
		kind: 'counter',
		labels: {},
		help: 'Gossip messages that this node published.',
	},
	poster_gossip_received_total: {
		kind: 'counter',
		labels: { verdict: '`accept`, `ignore`, `reject` or `flood`' },
		help: 'Gossip messages received from peers.',
	},
	poster_gossip_not_relayed_total: {
		kind: 'counter',
		labels: {},
		help: 'Valid gossip messages that this node did not relay, to stay within its quota.',
	},
	poster_gossip_repairs_total: {
		kind: 'counter',
		labels: {},
		help: 'Attempts to reopen a missing gossip stream to a connected peer.',
	},
	poster_statements_refused_total: {
		kind: 'counter',
		labels: {
			reason: '`signature`, `not-member`, `network`, `quota`, `quarantined`, or a decoding error code',
		},
		help: 'Signed messages from peers that this node ignored.',
	},
	poster_stream_failures_total: {
		kind: 'counter',
		labels: { side: '`client` or `server`', reason: code },
		help: 'Exchanges with peers that failed.',
	},
	poster_directory_provided_total: {
		kind: 'counter',
		labels: {},
		help: 'Provider records published to the DHT.',
	},
	poster_directory_lookups_total: {
		kind: 'counter',
		labels: { result: '`found`, `empty`, or `failed` if no member answered' },
		help: "Lookups of a miner's storage nodes in the DHT.",
	},
	poster_directory_lookup_seconds: {
		kind: 'histogram',
		labels: {},
		help: 'Duration of these lookups.',
	},
	poster_directory_failures_total: {
		kind: 'counter',
		labels: { operation: '`provide`, `find` or `store`', reason },
		help: 'Requests of the DHT that failed.',
	},

	// The node itself.
	poster_loop_delay_p99_seconds: {
		kind: 'gauge',
		labels: {},
		help: 'Delay of the event loop, 99th percentile of the last 10 s.',
	},
	poster_loop_delay_max_seconds: {
		kind: 'gauge',
		labels: {},
		help: 'Longest delay of the event loop in the last 10 s.',
	},
	poster_loop_dropped_total: {
		kind: 'counter',
		labels: { type: 'the event type' },
		help: 'Incoming events that the node dropped, because its queue was full or the same input had crashed it before.',
	},
	poster_store_failed_total: {
		kind: 'counter',
		labels: { code },
		help: "Failed writes to the node's database. The node retries them.",
	},
	poster_recorder_bytes: { kind: 'gauge', labels: {}, help: 'Disk usage of the flight recorder.' },
	poster_recorder_failed_total: {
		kind: 'counter',
		labels: { code },
		help: 'Times that the flight recorder paused, as it does on a slow or full disk.',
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
