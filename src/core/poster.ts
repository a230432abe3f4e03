/**
 * The core's state machine, and the only code that sees every module's state. An event first updates the modules that
 * it concerns. The rules then run in a fixed order. They are level-triggered: they act on the current state and never
 * depend on having seen one particular event.
 *
 * A module never calls a higher one. It returns what happened, and this file passes that on.
 */

import type { CoreConfig, Event, EventOf, Recovered, Step } from './api.ts';
import * as deadlines from './deadlines/index.ts';
import * as extensions from './extensions/index.ts';
import * as leases from './leases/index.ts';
import * as membership from './membership/index.ts';
import * as proofs from './proofs/index.ts';
import {
	createRuntime,
	dropOrphans,
	expireAlarms,
	onSetAside,
	type Runtime,
	restore,
	wakeAtNextTick,
	withOwnTimer,
} from './runtime/index.ts';
import * as sectors from './sectors/index.ts';
import * as slots from './slots/index.ts';
import * as submission from './submission/index.ts';
import * as sync from './sync/index.ts';

export { view } from './views/index.ts';

export interface State
	extends Runtime,
		membership.MembershipState,
		extensions.ExtensionsState,
		deadlines.DeadlinesState,
		sectors.SectorsState,
		proofs.ProofsState,
		submission.SubmissionState,
		slots.SlotsState,
		leases.LeasesState,
		sync.SyncState {
	/** When the rules last ran. */
	decidedAt: number;
	/** When the current housekeeping interval started. */
	housekeepingAt: number;
	/** The earliest timer that housekeeping has set. */
	housekeepingWakeAt: number;
}

/**
 * A run of the rules takes longer with more partitions. So after a run, events wait 1 ms for every 16 partitions before
 * they cause the next. With 3,000 partitions, that allows five runs a second. In a large mesh, each peer counts like a
 * partition, because several rules look at all peers.
 */
const PARTITIONS_PER_MS = 16;
const HOUSEKEEPING_MS = 1_000;

/** Builds a node's state from its store. Throws `roster-network` or `store-damaged`. */
export function createState(config: CoreConfig, stored: Recovered): State {
	const state: State = {
		...createRuntime(config),
		...membership.createMembershipState(config),
		...extensions.createExtensionsState(),
		...deadlines.createDeadlinesState(),
		...sectors.createSectorsState(),
		...proofs.createProofsState(),
		...submission.createSubmissionState(),
		...slots.createSlotsState(config),
		...leases.createLeasesState(),
		...sync.createSyncState(),
		decidedAt: Number.MIN_SAFE_INTEGER,
		housekeepingAt: Number.MIN_SAFE_INTEGER,
		housekeepingWakeAt: Number.MIN_SAFE_INTEGER,
	};
	updateDeadlines(state, (usage) =>
		restore(state, stored, [
			...membership.membershipReaders(state),
			...extensions.extensionReaders(state),
			...deadlines.deadlineReaders(state, usage),
			...sectors.sectorReaders(state),
			...proofs.proofReaders(state),
			...submission.submissionReaders(state),
			...slots.slotReaders(state),
			...leases.leaseReaders(state),
		]),
	);
	// Restoring repeats writes that are already in the store.
	state.out = { persist: [], after: [] };
	return state;
}

/** Handles one event. `now` is monotonic time in whole milliseconds. */
export function step(state: State, event: Event, now: number): Step {
	state.now = now;
	state.out = { persist: [], after: [] };
	if (!state.identity.started) start(state);
	if (membership.wasPaused(state)) sync.resync(state);
	if (!PASSIVE_EVENTS.has(event.type)) wakeAtNextTick(state);
	(HANDLERS[event.type] as (state: State, event: Event) => void)(state, event);
	if (state.dirty) wakeAtNextTick(state);
	const peers = membership.isLarge(state) ? state.peers.size : 0;
	// No tick follows the shutdown, so its work cannot wait.
	const pauseMs = state.identity.stopping ? 0 : Math.floor((state.partitions.size + peers) / PARTITIONS_PER_MS);
	const areRulesDue = event.type === 'tick' ? now >= state.wakeAt : state.dirty && now - state.decidedAt >= pauseMs;
	if (areRulesDue) runRules(state);
	if (areRulesDue || now >= state.syncAt) runSync(state);
	return state.out;
}

/** True if a tick at `now` would do nothing. */
export function isIdle(state: State, now: number): boolean {
	const isQuiet = !state.dirty && now < state.wakeAt && now < state.syncAt;
	return isQuiet && membership.healthChange(state.liveness, now) === 0 && !isHousekeepingDue(state, now);
}

function start(state: State): void {
	membership.beginCatchUp(state);
	membership.beginIncarnation(state);
	for (const partition of state.partitions.values()) leases.reportCrashes(state, partition);
}

function runRules(state: State): void {
	const outputBefore = outputSize(state);
	state.dirty = false;
	state.decidedAt = state.now;
	state.wakeAt = Number.MAX_SAFE_INTEGER;

	membership.probeSilent(state, state.peerLeases.size > 0);
	updateDeadlines(state, (usage) => deadlines.announceDue(state, usage));
	updateDeadlines(state, (usage) => deadlines.trackRequests(state, usage));

	const active = deadlines.recentPartitions(state).filter((partition) => isActive(state, partition));
	deadlines.fetchManifests(state, active);
	submission.validateMessages(state);
	proofs.verifyCandidates(state);
	leases.retryOwnVerifications(state);
	proofs.offerResults(state, active);
	proofs.planPrefetch(state, active);
	leases.retryObjectedHolders(state, proofs.objectToSkips(state, active));
	submission.checkSkips(state, active);
	if (leases.scheduleJobs(state, active)) sync.repeatRecord(state);
	submission.driveSubmissions(state);

	// One rule may have enabled another. Rerun at the next tick, because looping here might not terminate.
	if (state.dirty || outputSize(state) > outputBefore) wakeAtNextTick(state);
	state.dirty = false;
}

/** Most recent partitions are finished, and the rules can pass over them. */
function isActive(state: State, partition: deadlines.Partition): boolean {
	return (
		!proofs.isSettled(state, partition) ||
		leases.isAwaitingTurn(state, partition) ||
		submission.isCheckingSkips(state, partition)
	);
}

function runSync(state: State): void {
	state.syncAt = withOwnTimer(state, () => {
		sync.driveSync(state);
		sync.publishRecord(state);
	});
}

/** Rules that are not urgent. They run at most once a second. */
function runHousekeeping(state: State): void {
	const isDue = isHousekeepingDue(state, state.now);
	if (state.now - state.housekeepingAt >= HOUSEKEEPING_MS) state.housekeepingAt = state.now;
	if (!isDue) return;
	let isReordered = false;
	state.housekeepingWakeAt = withOwnTimer(state, () => {
		updateDeadlines(state, (usage) => deadlines.retireExpired(state, usage));
		deadlines.pruneManifests(state);
		dropOrphans(state);
		expireAlarms(state);
		deadlines.clearClosedAlarms(state);
		extensions.pruneExtensions(state);
		submission.retireRecoveries(state);
		sectors.renewHoldings(state);
		proofs.reviewSkips(state);
		isReordered = leases.checkOverload(state);
	});
	if (isReordered || outputSize(state) > 0) wakeAtNextTick(state);
}

/** Housekeeping has work only if the rules have run since its last interval, or if one of its own timers is due. */
function isHousekeepingDue({ housekeepingAt, housekeepingWakeAt, decidedAt }: State, now: number): boolean {
	return now - housekeepingAt >= HOUSEKEEPING_MS && (decidedAt >= housekeepingAt || now >= housekeepingWakeAt);
}

function outputSize({ out }: Runtime): number {
	return out.persist.length + out.after.length;
}

/** Runs an update that may retire partitions, then has the higher modules delete their data about those. */
export function updateDeadlines(state: State, update: (usage: deadlines.Usage) => void): void {
	update({
		hasJob: ({ item }) => state.jobs.has(item.id),
		hasGathered: ({ item }) => (state.jobs.get(item.id)?.phase ?? 'gather') !== 'gather',
		hasResult: (partition) => proofs.bestResult(state, partition) !== null,
		hasLiveMessage: (partition) => submission.liveMessageOf(state, partition) !== undefined,
	});
	const retired = deadlines.takeRetired(state);
	for (const id of retired) {
		sectors.forgetRefusals(state, id);
		proofs.forgetProofs(state, id);
		leases.forgetClaim(state, id);
	}
	submission.forgetSubmissions(state, retired);
}

/** These frequent events wake the rules only if their handlers ask for it. */
const PASSIVE_EVENTS: ReadonlySet<Event['type']> = new Set([
	'tick',
	'statement',
	'connected',
	'disconnected',
	'sync-asked',
	'sync-answered',
	'pull-asked',
	'pulled',
]);

const HANDLERS: { readonly [T in Event['type']]: (state: State, event: EventOf<T>) => void } = {
	tick: (state) => {
		if (membership.wasPaused(state)) leases.discardTimings(state);
		membership.updateHealth(state);
		runHousekeeping(state);
	},
	statement: onStatement,
	stopping: (state) => {
		membership.beginShutdown(state);
		leases.releaseAll(state);
	},
	drain: (state) => {
		slots.drainSlots(state);
		leases.releaseSlotless(state);
	},
	'submitter-enabled': (state) => {
		state.config = { ...state.config, roles: [...state.config.roles, 'submitter'] };
		state.dirty = true;
	},
	'shadow-miners': leases.onShadowMiners,
	'claims-reset': leases.resetClaims,
	'set-aside': onSetAside,
	'publish-extension': (state, { key, expires, data }) => extensions.publishExtension(state, { key, expires, data }),

	connected: (state, { peer }) => {
		// Dialing a peer that was already reachable is no reason to forget its failures.
		const wasReachable = membership.isReachable(state, peer);
		if (!wasReachable) leases.retryHolder(state, peer);
		membership.onConnected(state, peer);
		// Gossip starts a moment after the connection, and only a heartbeat tells the other members that this node is back.
		if (!wasReachable && membership.isLarge(state)) sync.repeatRecord(state);
		if (!wasReachable || membership.isNeighbour(state, peer)) sync.requestSync(state, peer);
	},
	disconnected: membership.onDisconnected,
	probed: membership.onProbed,
	roster: (state, { roster, hash }) => {
		if (!membership.adoptRoster(state, roster, hash)) return;
		updateDeadlines(state, (usage) => deadlines.pruneAnnouncers(state, usage));
		sectors.pruneHoldings(state);
		submission.pruneSenders(state);
		leases.pruneProvers(state);
	},

	head: deadlines.onHead,
	'chain-lost': deadlines.onChainLost,
	'chain-view': (state, { view }) => {
		updateDeadlines(state, (usage) => deadlines.applyChainView(state, usage, view));
		sectors.publishNewSectors(state, view);
		submission.applyMpool(state, view);
		submission.reportSenderFault(state, view);
		submission.detectMissed(state, view);
	},
	'dry-run': (state, { challenge, due }) =>
		updateDeadlines(state, (usage) => deadlines.announceDryRun(state, usage, challenge, due)),
	'dry-run-cancel': (state, { key }) => updateDeadlines(state, (usage) => deadlines.cancelDryRun(state, usage, key)),
	'manifest-held': deadlines.onManifest,
	'manifest-failed': deadlines.onManifest,

	holdings: (state, event) =>
		leases.updateHoldings(state, state.config.self, () => sectors.onOwnHoldings(state, event)),
	'holdings-changed': (state, event) =>
		leases.updateHoldings(state, state.config.self, () => sectors.onOwnHoldingsChanged(state, event)),
	'holders-found': sectors.onHoldersFound,
	opened: (state, event) => {
		sectors.publishArriving(state, event);
		sectors.onSectorsRead(state, event);
	},

	slots: (state, event) => {
		if (state.slots.out.some(({ slot }) => event.slots.includes(slot))) leases.endBackoffs(state);
		slots.onSlots(state, event);
		leases.releaseSlotless(state);
	},
	measured: slots.onMeasured,
	'slot-time': slots.onSlotTime,
	'slot-state': slots.onSlotState,
	'own-prover': slots.onOwnProver,

	gathered: leases.onGathered,
	'gather-ended': leases.onGatherEnded,
	'gather-lost': leases.onGatherLost,
	'prove-progress': leases.onProveProgress,
	proved: leases.onProved,
	'prove-failed': leases.onProveFailed,
	verified: onVerified,

	'holder-answered': (state, event) => leases.retryObjectedHolders(state, submission.onHolderAnswered(state, event)),
	'message-checked': submission.onMessageChecked,
	prepared: submission.onPrepared,
	'requested-proof': submission.onRequestedProof,
	recoverable: submission.onRecoverable,
	'recovery-prepared': submission.onRecoveryPrepared,
	'prepare-failed': submission.onPrepareFailed,
	signed: submission.onSigned,
	'sign-failed': submission.onSignFailed,
	pushed: submission.onPushed,
	searched: submission.onSearched,
	'looked-back': submission.onLookedBack,

	'sync-asked': sync.onSyncAsked,
	'sync-answered': sync.onSyncAnswered,
	'pull-asked': sync.onPullAsked,
	pulled: sync.onPulled,
};

/**
 * One verification applies to every copy of the proof: this node's own, a peer's result, and any message that carries it.
 */
function onVerified(state: State, event: EventOf<'verified'>): void {
	const partition = state.partitions.get(event.work);
	if (partition === undefined) return;
	state.dirty = true;
	proofs.reportVerifierHealth(state, event);
	leases.onOwnProofVerified(state, partition, event);
	const best = proofs.onCandidateVerified(state, partition, event);
	if (best !== null) leases.onBestResult(state, partition, best);
	submission.onMessageProof(state, event);
}

function onStatement(state: State, event: EventOf<'statement'>): void {
	const { envelope, raw, ageMs } = event;
	const isOwn = envelope.from === state.config.self;
	if (isOwn) membership.detectClone(state, envelope);
	else membership.observePeerEpoch(state, event);
	if (envelope.kind !== 'rec' || isOwn) wakeAtNextTick(state);
	switch (envelope.kind) {
		case 'rec':
			if (!isOwn) sync.onRecord(state, { envelope, raw }, ageMs);
			return;
		case 'ann':
			updateDeadlines(state, (usage) => deadlines.onAnnouncement(state, usage, { envelope, raw }));
			return;
		case 'tomb':
			updateDeadlines(state, (usage) => deadlines.onTombstone(state, usage, { envelope, raw }));
			return;
		case 'ext':
			leases.updateHoldings(
				state,
				envelope.from,
				() => extensions.onExtension(state, { envelope, raw }) && sectors.onHoldingsPage(state, envelope),
			);
			submission.onRecoveryStatement(state, { envelope, raw });
			return;
		case 'hold':
			leases.updateHoldings(state, envelope.from, () => sectors.onHoldings(state, { envelope, raw }));
			return;
		case 'ref':
			sectors.onRefusal(state, { envelope, raw });
			return;
		case 'res':
			proofs.onResult(state, { envelope, raw });
			return;
		case 'sub':
			submission.onSubmission(state, { envelope, raw });
			return;
	}
}
