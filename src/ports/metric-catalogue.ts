/**
 * All metrics with their meanings. A name ends in its unit. The metrics port accepts no other names. docs/metrics.md is generated from
 * this list, and tests check the dashboard and the alert rules against it.
 */

/** `help` is the `# HELP` text, and `labels` gives the meaning of each label. */
function metricOf<Kind extends string>(kind: Kind) {
	return <Label extends string = never>(help: string, labels = {} as Readonly<Record<Label, string>>) => ({
		kind,
		help,
		labels,
	});
}

const counter = metricOf('counter');
const gauge = metricOf('gauge');
const histogram = metricOf('histogram');

const code = "the error's code";
const reason = 'the cause';

export const METRICS = {
	// Current state, sampled at each scrape.
	poster_partitions: gauge('Partitions whose challenge is known and whose deadline has not closed.', {
		phase: 'the furthest phase that any node reached, as in `claims --json`',
	}),
	poster_unproven_left_seconds: gauge(
		'Time until the close of the most urgent partition that has no verified proof yet. +Inf if there is none.',
	),
	poster_unposted_left_seconds: gauge(
		'Time until the close of the most urgent partition whose proof is not on chain. +Inf if there is none. Covers only the miners that this node reads from its own full node.',
	),
	poster_miner_partitions: gauge('As poster_partitions, for one miner.', {
		miner: 'the miner address',
		phase: 'as in `poster_partitions`',
	}),
	poster_miner_unposted_left_seconds: gauge(
		'As poster_unposted_left_seconds, for one miner. Absent until one of its partitions has been due.',
		{ miner: 'the miner address' },
	),
	poster_alarms: gauge('Open alarms that this node has raised itself.', { code: 'the alarm code' }),
	poster_incident: gauge(
		'1 for each open problem in the mesh that is due a notification. Acknowledged and muted problems are left out.',
		{
			id: 'the ID of the problem, as in `alerts`',
			code: 'the alarm code of the cause',
			severity: '`critical` or `warning`',
			node: 'the member at fault, if it is known',
			summary: "the alarm's title",
			update: 'how often the problem has grown; empty at first',
		},
	),
	poster_incidents_known: gauge(
		'1 while this node reports poster_incident. 0 while it syncs or is not in the roster, or if its monitoring has failed.',
	),
	poster_slots: gauge('Proving slots. A slot is `out` of service if its worker does not start or crashes repeatedly.', {
		state: '`busy`, `idle` or `out`',
	}),
	poster_epoch: gauge('Epoch of the chain; -1 while it is not known.'),
	poster_epoch_seconds: gauge('Length of an epoch, as configured or learned.'),
	poster_chain_following: gauge('1 while the full node answers. Absent on nodes without [chain].'),
	poster_synced: gauge('1 after the initial sync with peers.'),
	poster_members: gauge('Members in the roster, not counting this node.'),
	poster_members_connected: gauge(
		'Other members that this node is connected to. Above 30 members, it also counts running members that the node connects to only when needed.',
	),
	poster_roster_version: gauge('Version of the current roster.'),
	poster_miner_sectors: gauge('Sectors of a miner. One sector can count in several states.', {
		miner: 'the miner address',
		state:
			'live, active, faulty, recovering, no_holder (no usable copy), one_holder (one copy), at_risk (due, without a usable copy) or prechecked (test-read within the last 30 hours)',
	}),
	poster_miner_power_at_risk_bytes: gauge(
		'Raw power of the sectors that are due to be proven and have no usable copy.',
		{ miner: 'the miner address' },
	),
	poster_miner_power_faulty_bytes: gauge('Raw power of the sectors that are faulty on chain.', {
		miner: 'the miner address',
	}),
	poster_miner_verdict: gauge("1 for the miner's current verdict, and 0 for the other states.", {
		miner: 'the miner address',
		state: 'safe, at-risk or unknown',
	}),
	poster_miner_evidence_age_seconds: gauge(
		"Age of the oldest test result that the miner's verdict relies on. Up to a day is normal. +Inf unless every test has passed.",
		{ miner: 'the miner address' },
	),
	poster_miner_margin_seconds: gauge(
		'How long before the close the last proof landed, in the latest deadline that the mesh sent or missed. 0 after a miss.',
		{ miner: 'the miner address' },
	),
	poster_miner_sender_balance_fil: gauge(
		"Balance of the miner's sender. Miners that share a sender report the same balance.",
		{ miner: 'the miner address' },
	),
	poster_miner_sender_left_seconds: gauge(
		"How long the sender's balance will last at the current base fee. Absent if the miner has nothing to prove.",
		{ miner: 'the miner address' },
	),
	poster_miner_state_epoch: gauge("Epoch at which the miner's sectors were last read from the chain.", {
		miner: 'the miner address',
	}),
	poster_sectors_held: gauge("Sectors found in this node's storage paths."),
	poster_store_stalled_seconds: gauge(
		'How long this node has been unable to write its database. Meanwhile it takes no partitions and sends no proofs.',
	),

	// Decisions and work.
	poster_decisions_total: counter(
		'Steps that this node decided to take, such as claiming a partition or signing a message.',
		{ decision: 'claim, takeover, hedge, release, prove, sign, push, included, done, …' },
	),
	poster_alarms_total: counter('Alarms that were raised.', { code: 'the alarm code' }),
	poster_alert_requests_total: counter('Requests to the receivers in [alerts].', {
		kind: '`webhook`, `alertmanager` or `heartbeat`',
		outcome: '`ok` or `failed`',
	}),
	poster_step_seconds: histogram('Duration of each step of a partition on this node.', {
		step: 'find (locate the sectors), open (read them), transfer, check (the vanilla proofs), prove or verify',
	}),
	poster_proof_usual_seconds: gauge('Proof time over the last 64 proofs of a slot. Persists across restarts.', {
		slot: 'the slot name',
		proof: 'such as `window 32GiB`',
		percentile: '`50`, `95` or `99`',
	}),
	poster_gather_sectors_total: counter('Vanilla proofs that this prover fetched from storage nodes and checked.', {
		outcome: '`ok`, or why the check refused it',
	}),
	poster_vanilla_served_total: counter('Vanilla proofs that this storage node was asked for.', {
		outcome: '`cache` or `disk`, or why there was none (`missing`, `unreadable`, …)',
	}),
	poster_vanilla_cache_bytes: gauge('Size of the prefetched vanilla proofs that no prover has fetched yet.'),
	poster_spool_failed_total: counter('Spool files that could not be removed.', { code }),
	poster_requests_total: counter("Proofs that your miner software requested through this node's adapters.", {
		source: 'the adapter',
		kind: '`window` or `winning`',
		outcome: "`good`, `skipped`, `cancelled`, or the error's code",
	}),
	poster_winning_asked_total: counter('WinningPoSt proofs requested through this node.', {
		outcome: "`good`, or the error's code",
	}),
	poster_winning_served_total: counter('Steps of a WinningPoSt that members asked this node to do.', {
		question: '`open` (read the sector), `offer` (offer a prover) or `prove`',
		outcome: "`good`, or the error's code",
	}),
	poster_winning_seconds: histogram('Time from a WinningPoSt request to the verified proof.'),
	poster_winning_step_seconds: histogram(
		'Duration of each step of a WinningPoSt that was requested through this node.',
		{ step: '`read`, or `proof` with the wait for a prover' },
	),
	poster_miner_blocks: gauge(
		'Blocks of the last 24 hours whose WinningPoSt was requested from the mesh. Every member reports the whole mesh.',
		{ miner: 'the miner address', outcome: 'included, lost or unknown' },
	),
	poster_miner_blocks_expected: gauge(
		'Blocks that a miner with this power wins on average in the period of poster_miner_blocks. Needs a chain node.',
		{ miner: 'the miner address' },
	),
	poster_miner_eligible: gauge('1 if the miner can win blocks. It needs a chain node.', { miner: 'the miner address' }),
	poster_measurements_failed_total: counter('Failed start-up benchmarks of a slot.', { code }),

	// The full node.
	poster_chain_call_seconds: histogram('Duration of answered full node calls, without queue time.', {
		method: 'the JSON-RPC method',
	}),
	poster_chain_call_failures_total: counter('Failed full node calls.', { method: 'the JSON-RPC method', reason: code }),
	poster_chain_failed_total: counter('Chain heads whose state could not be read.', { code }),
	poster_chain_head_subscriptions_lost_total: counter('Lost head subscriptions. The node resubscribes.', {
		reason: code,
	}),

	// The mesh.
	poster_mesh_peers: gauge('Peers with an open connection.'),
	poster_mesh_banned: gauge('Members that are banned now.'),
	poster_mesh_bans_total: counter('Bans imposed on members.', { reason }),
	poster_mesh_garbage_total: counter('Protocol violations by peers.', { protocol: 'the violated protocol', reason }),
	poster_mesh_refused_total: counter('Connections that were refused.', { reason }),
	poster_mesh_disconnects_total: counter('Disconnections from members.', { cause: '`closed` gracefully, or `reset`' }),
	poster_mesh_dial_failures_total: counter('Failed dials to members.'),
	poster_gossip_published_total: counter('Gossip messages that this node published.'),
	poster_gossip_received_total: counter('Gossip messages received from peers.', {
		verdict: '`accept`, `ignore`, `reject` or `flood`',
	}),
	poster_gossip_not_relayed_total: counter(
		'Valid gossip messages that this node did not relay, to stay within its quota.',
	),
	poster_gossip_repairs_total: counter('Attempts to reopen a missing gossip stream to a connected peer.'),
	poster_statements_refused_total: counter('Signed messages from peers that this node ignored.', {
		reason: '`signature`, `not-member`, `network`, `quota`, `quarantined`, or a decoding error code',
	}),
	poster_stream_failures_total: counter('Exchanges with peers that failed.', {
		side: '`client` or `server`',
		reason: code,
	}),
	poster_directory_provided_total: counter('Provider records published to the DHT.'),
	poster_directory_lookups_total: counter("Lookups of a miner's storage nodes in the DHT.", {
		result: '`found`, `empty`, or `failed` if no member answered',
	}),
	poster_directory_lookup_seconds: histogram('Duration of these lookups.'),
	poster_directory_failures_total: counter('Requests of the DHT that failed.', {
		operation: '`provide`, `find` or `store`',
		reason,
	}),

	// The node itself.
	poster_loop_delay_p99_seconds: gauge('Delay of the event loop, 99th percentile of the last 10 s.'),
	poster_loop_delay_max_seconds: gauge('Longest delay of the event loop in the last 10 s.'),
	poster_loop_dropped_total: counter(
		'Incoming events that the node dropped, because its queue was full or the same input had crashed it before.',
		{ type: 'the event type' },
	),
	poster_store_failed_total: counter("Failed writes to the node's database. The node retries them.", { code }),
	poster_recorder_bytes: gauge('Disk usage of the flight recorder.'),
	poster_recorder_failed_total: counter('Times that the flight recorder paused, as it does on a slow or full disk.', {
		code,
	}),
} as const;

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
