/** Builds the reports that the CLI and the control API show, including why each partition is waiting. */

import { isReserveLease } from '../../codec/mesh/lease.ts';
import type {
	HolderView,
	ItemFilter,
	ItemView,
	PeerView,
	StoredResult,
	SubmissionView,
	View,
	WaitReason,
} from '../api.ts';
import { type DeadlinesState, isOnlyWatched, isRejected, type Partition } from '../deadlines/index.ts';
import {
	claimDelayMs,
	contenders,
	currentLoad,
	type LeasesContext,
	type Load,
	liveLeases,
	whyNotClaim,
} from '../leases/index.ts';
import { isReachable, isSynced, nameOf, selfHasRole, senderOf, sendsFor } from '../membership/index.ts';
import { bestResult, type Hold, replicasOf, resultsOf } from '../proofs/index.ts';
import { currentEpoch, inspect, longEpochMs, type Runtime } from '../runtime/index.ts';
import {
	compareMessages,
	currentHold,
	includedAt,
	isDead,
	isMissed,
	liveMessageOf,
	type Message,
	messagesFor,
	progressOf,
	type SubmissionState,
	senderBusyWith,
	statusCode,
	viewEpoch,
} from '../submission/index.ts';

/** Everything that this module can see. */
type ViewsContext = LeasesContext &
	Pick<DeadlinesState, 'chain'> &
	Pick<SubmissionState, 'submissions' | 'senders' | 'fallbackRequests'>;

/** The part of the context that one function needs. */
type Uses<K extends keyof ViewsContext> = Runtime & Pick<ViewsContext, K>;

/** `shows` selects the partitions to include. Use it: a node keeps thousands, and each takes time to describe. */
export function view(state: ViewsContext, now: number, shows: ItemFilter = () => true): View {
	return inspect(state, now, () => Object.freeze(buildView(state, shows)));
}

function buildView(state: ViewsContext, shows: ItemFilter): View {
	const load = currentLoad(state);
	const epoch = currentEpoch(state.clock, state.now);
	const partitions = state.partitions.values().filter(({ item }) => shows(item, item.close - epoch));
	return {
		self: state.config.self,
		network: state.config.network,
		epoch,
		epochMs: longEpochMs(state.clock),
		synced: isSynced(state),
		health: state.liveness.health,
		items: partitions.sort(comparePartitions).map((partition) => itemView(state, partition, load)),
		peers: state.roster.byId.keys().map((id) => peerView(state, id)),
		alarms: state.alarms.values().map((raised) => raised.alarm),
		slots: [...state.slots.names, ...state.slots.reserves].map((name) => ({
			name,
			work: state.slots.busy.get(name) ?? null,
			...(state.slots.reserves.includes(name) && { reserve: true as const }),
		})),
		slotsOut: state.slots.out,
		ignored: Object.fromEntries(state.ignored),
		counters: Object.fromEntries(state.counters),
	};
}

/** Every verified result in this node's store. */
export function storedResults(state: Uses<'partitions' | 'results'>): readonly StoredResult[] {
	return state.partitions.values().flatMap((partition) => {
		const best = bestResult(state, partition);
		return best === null ? [] : [{ item: partition.item, result: best.result, hash: best.hash }];
	});
}

function comparePartitions({ item: a }: Partition, { item: b }: Partition): number {
	const kind = a.kind === b.kind ? 0 : a.kind === 'post' ? -1 : 1;
	return a.close - b.close || a.miner - b.miner || a.deadline - b.deadline || a.partition - b.partition || kind;
}

function itemView(state: ViewsContext, partition: Partition, load: Load): ItemView {
	const { item } = partition;
	const best = bestResult(state, partition);
	const hold = best === null ? null : liveHoldOf(state, partition);
	return {
		work: item.id,
		kind: item.kind,
		nonce: item.nonce,
		key: item.key,
		miner: item.miner,
		deadline: item.deadline,
		partition: item.partition,
		sectors: item.sectorCount,
		open: item.open,
		close: item.close,
		epochsLeft: item.close - currentEpoch(state.clock, state.now),
		holders: holderViews(state, partition),
		why: waitReason(state, partition, load),
		posted: partition.posted,
		missed: isMissed(state, partition),
		cancelled: item.kind !== 'post' && isRejected(state, partition),
		gathered: state.jobs.get(item.id)?.gathered.size ?? 0,
		result: best && {
			hash: best.hash,
			skipped: best.result.skipped.size,
			prover: best.statement.envelope.from,
			proveMs: best.result.proveMs,
			copies: replicasOf(state, partition).length,
			heldUntil: hold?.until ?? null,
			heldFor: hold?.reason ?? null,
		},
		submission: item.kind !== 'post' ? null : submissionView(state, partition),
	};
}

function holderViews(state: ViewsContext, partition: Partition): readonly HolderView[] {
	const { id } = partition.item;
	return contenders(state, partition).map(({ node, lease }) => {
		const peer = state.peers.get(node);
		const { term, backup, phase, permille } = lease;
		const silentMs = peer === undefined ? 0 : state.now - peer.recordAt;
		const since = state.peerLeases.get(id)?.get(node)?.heldAt ?? state.jobs.get(id)?.startedAt ?? state.now;
		const elapsedMs = state.now - since;
		const replaces = isReserveLease(node, lease) ? null : lease.replaces && nameOf(state, lease.replaces);
		return { node, name: nameOf(state, node), term, backup, phase, permille, silentMs, elapsedMs, replaces };
	});
}

/** Null once a message is on its way, and for a shadow proof, which is never sent. */
export function liveHoldOf(state: ViewsContext, partition: Partition): Hold | null {
	const { miner } = partition.item;
	const hold = currentHold(state, state.chain.views.get(miner), partition);
	if (hold === null || !sendsFor(state, miner) || state.shadowMiners.includes(miner)) return null;
	const isWanted = !isRejected(state, partition) && !isOnlyWatched(state, partition);
	return isWanted && liveMessageOf(state, partition) === undefined ? hold : null;
}

/** Mirrors the checks of the claim rule without acting on them. */
function waitReason(state: ViewsContext, partition: Partition, load: Load): WaitReason {
	const blocker = whyNotClaim(state, partition, load);
	if (blocker !== null) return blocker;
	const leases = liveLeases(state, partition);
	const splitOff = leases.length > 0 && leases.every(({ node }) => state.peers.get(node)?.splitOff === true);
	if (leases.length > 0) return splitOff ? 'mass-loss' : 'leased';
	if (state.slots.draining) return 'stopping';
	return claimDelayMs(state, partition) === null ? 'no-free-slot' : 'better-ranked';
}

function submissionView(state: ViewsContext, partition: Partition): SubmissionView {
	const inProgress = senderBusyWith(state, partition.item.id)?.busy;
	if (inProgress) {
		const phase = inProgress.nonce === null ? 'preparing' : 'signing';
		return { phase, reason: 'turn-has-come', cid: null, nonce: inProgress.nonce, includedAt: null };
	}
	// A previous sender's message is no longer tracked, so its state is unknown.
	const address = senderOf(state, partition.item.miner);
	const messages = messagesFor(state, partition).filter(
		(message) => includedAt(message) !== null || message.sender === address,
	);
	// Among replacements, show the winning one.
	const [shown = messages[0]] = messages.filter((message) => !isDead(message)).sort(compareMessages);
	if (shown === undefined) {
		return { phase: 'waiting', reason: whyUnsent(state, partition), cid: null, nonce: null, includedAt: null };
	}
	const { submission, nonce } = shown;
	// Other software proved the partition, so the mesh's message no longer matters.
	if (isDead(shown) && partition.posted) {
		return { phase: 'waiting', reason: 'posted', cid: null, nonce: null, includedAt: null };
	}
	return {
		...phaseOf(shown, viewEpoch(state, partition)),
		cid: submission.cid,
		nonce,
		includedAt: includedAt(shown) as SubmissionView['includedAt'],
	};
}

/** The submitter records a reason only for partitions that it has examined, so derive one for the rest. */
function whyUnsent(state: Uses<'roster' | 'chain' | 'results' | 'submissions'>, partition: Partition): string {
	const { miner } = partition.item;
	const results = resultsOf(state, partition);
	const submission = progressOf(state, partition);
	if (!selfHasRole(state, 'submitter', miner)) return 'no-submitter-role';
	if (results.best === null || submission.reason !== 'no-result') return submission.reason;
	if (state.chain.views.has(miner)) return 'ready';
	return state.chain.reachable ? 'old-view' : 'no-full-node';
}

function phaseOf(message: Message, epoch: number): Pick<SubmissionView, 'phase' | 'reason'> {
	if (isDead(message)) return { phase: 'dead', reason: statusCode(message) };
	if (message.status.name === 'confirmed') return { phase: 'done', reason: 'confirmed' };
	if (message.status.name === 'included') return { phase: 'included', reason: 'waits-for-depth' };
	if (message.proofCheck !== 'passed' || message.signatureCheck !== 'passed')
		return { phase: 'waiting', reason: 'being-checked' };
	// A successful push since the last view counts too.
	const wasJustPushed = message.seenInMpool && !message.outbid && (message.pushAgainEpoch ?? 0) > epoch;
	const isPooled = message.inMpool || wasJustPushed;
	return isPooled ? { phase: 'pending', reason: 'in-pool' } : { phase: 'signed', reason: 'not-in-pool' };
}

function peerView(state: Uses<'roster' | 'peers'>, id: PeerView['node']): PeerView {
	const peer = state.peers.get(id);
	const record = peer?.record?.envelope;
	return {
		node: id,
		name: nameOf(state, id),
		roles: state.roster.byId.get(id)?.roles ?? [],
		connected: peer?.connected ?? false,
		reachable: isReachable(state, id),
		silentMs: record === undefined ? null : state.now - (peer?.recordAt ?? state.now),
		epoch: (peer?.mark?.epoch ?? -1) as PeerView['epoch'],
		slots: record?.body.slots ?? 0,
		idle: record?.body.idle ?? 0,
		health: record?.body.health ?? 0,
		leases: record?.body.leases.length ?? 0,
		estimates: record?.body.estimates ?? [],
		lastRelease: peer?.lastRelease ?? null,
	};
}
