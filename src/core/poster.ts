/**
 * The core's state machine. It only dispatches: events change what is known, then every rule looks at the whole of it
 * again (level-triggered), so that nothing depends on having seen one particular event.
 */

import type { Envelope, Statement } from '../domain/envelope.ts';
import { PosterError } from '../domain/errors.ts';
import { limits } from '../domain/limits.ts';
import {
	announceDryRun,
	announceDue,
	cancelDryRun,
	forgetAnnouncers,
	onAnnouncement,
	onTombstone,
} from './announce.ts';
import type { CoreConfig, Event, EventOf, Recovered, Step } from './api.ts';
import { onChainLost, onHead, onView } from './chain.ts';
import { claimWork } from './claim.ts';
import { createEpochClock } from './epoch-clock.ts';
import { onExtension, pruneExtensions } from './extensions.ts';
import { forgetExhausted, onGatherEnded, onGathered, onGatherLost, onHoldersFound, planGathers } from './gather.ts';
import { hedgeWork } from './hedge.ts';
import {
	forgetHoldings,
	isHoldingsPage,
	onHoldings,
	onHoldingsPage,
	onOwnHoldings,
	onOwnHoldingsChanged,
	renewHoldings,
} from './holdings.ts';
import { beginIncarnation, heedOwnStatement } from './identity.ts';
import { onLookedBack, onSearched } from './inclusion.ts';
import {
	healthChange,
	isReachable,
	onConnected,
	onDisconnected,
	onProbed,
	onTick,
	probeSilent,
	stoodStill,
} from './liveness.ts';
import { checkFeasible, currentLoad } from './load.ts';
import { fetchManifests, forgetManifests, onManifest } from './manifests.ts';
import { adoptRoster, createRosterSlice } from './members.ts';
import { checkMessages, onMessageChecked, onMessageProof, onSubmission } from './messages.ts';
import { clearOldAlarms } from './outbox.ts';
import { onOwnProver } from './own-prover.ts';
import { assignSlots, onProved, onProveFailed, onProveProgress, onSlots, releaseHung } from './proving.ts';
import { askHolders, onHolderAnswered } from './questions.ts';
import { createRecordsSlice, heedEpoch, onRecord, recordChanged, sendRecord } from './records.ts';
import { dropOrphans, onSetAside, recover } from './recovery.ts';
import { onStopping, yieldLeases } from './release.ts';
import { offerResults, onResult, onVerified, retryOwnVerifications, verifyCandidates } from './results.ts';
import { forgetSenders } from './sender.ts';
import { objectToSkips, onOpened, onRefusal } from './skips.ts';
import { onMeasureFailed, onSlotTime, warnOfCrashes } from './slots.ts';
import { SortedMap } from './sorted-map.ts';
import type { State } from './state.ts';
import { openAhead } from './storage.ts';
import { driveSubmissions, onPrepared, onPrepareFailed, onPushed, onSigned, onSignFailed } from './submission.ts';
import {
	createSyncSlice,
	driveSync,
	onPullAsked,
	onPulled,
	onSyncAnswered,
	onSyncAsked,
	onSyncPeer,
	resync,
} from './sync.ts';
import { learnDuration } from './timing.ts';
import { touch } from './wake.ts';
import { retireWorks, unsettled } from './works.ts';

export type { State } from './state.ts';
export { storedResults, view } from './view.ts';

/** A node's state at start, from what its store held. Throws `store-damaged` when an entry cannot be read. */
export function createState(config: CoreConfig, recovered: Recovered): State {
	if (config.roster.network !== config.network) {
		throw new PosterError(
			'roster-network',
			`the roster is for ${config.roster.network}, the chain is ${config.network}`,
			{
				advice: 'Point the node at a full node of the roster’s network.',
			},
		);
	}
	const state: State = {
		config,
		now: 0,
		out: { persist: [], after: [] },
		dirty: true,
		wakeAt: Number.MIN_SAFE_INTEGER,
		slowWakeAt: Number.MIN_SAFE_INTEGER,
		talkAt: Number.MIN_SAFE_INTEGER,
		digestRevision: 0,
		decidedAt: Number.MIN_SAFE_INTEGER,
		slowAt: Number.MIN_SAFE_INTEGER,
		orphans: [],
		identity: {
			incarnation: config.firstIncarnation,
			sequence: 0,
			reserved: 0,
			cloned: false,
			stopping: false,
			started: false,
		},
		roster: createRosterSlice(config.roster, config.rosterHash),
		clock: createEpochClock(config.epochMs, config.epochMsGuess),
		peers: new SortedMap(),
		liveness: { lastTickAt: null, health: 0, healthAt: 0, suspicion: false, resets: new SortedMap(), sampledAt: 0 },
		records: createRecordsSlice(),
		works: new SortedMap(),
		announce: { pending: new SortedMap(), statements: new SortedMap() },
		jobs: new SortedMap(),
		slots: {
			names: config.slots.slice(0, limits.slots),
			out: [],
			busy: new SortedMap(),
			failures: new SortedMap(),
			times: new SortedMap(),
		},
		durations: new SortedMap(),
		manifests: new SortedMap(),
		extensions: new SortedMap(),
		holdings: { statements: new SortedMap(), own: new SortedMap(), datedFrom: null, renewedAt: null },
		storage: { ordered: [], opened: new SortedMap() },
		senders: new SortedMap(),
		messages: new SortedMap(),
		chain: { views: new SortedMap(), unread: new SortedMap(), reachable: false },
		sync: createSyncSlice(0),
		alarms: new SortedMap(),
		ignored: new SortedMap(),
		counters: new SortedMap(),
	};
	recover(state, recovered);
	return state;
}

/** Takes in one event at monotonic time `now` (ms, integer, never going back). */
export function step(state: State, event: Event, now: number): Step {
	state.now = now;
	state.out = { persist: [], after: [] };
	if (!state.identity.started) {
		state.sync.startedAt = now;
		beginIncarnation(state);
		for (const work of state.works.values()) warnOfCrashes(state, work);
	}
	if (stoodStill(state)) resync(state);
	apply(state, event);
	if (state.dirty) touch(state);
	if (event.type === 'tick' ? now >= state.wakeAt : state.dirty && now - state.decidedAt >= roundPauseMs(state)) {
		decideAll(state);
		converse(state);
	} else if (now >= state.talkAt) {
		converse(state);
	}
	return state.out;
}

/** Nothing will be decided with a tick at this time. */
export function isIdle(state: State, now: number): boolean {
	const isQuiet = !state.dirty && now < state.wakeAt && now < state.talkAt;
	return isQuiet && healthChange(state.liveness, now) === 0 && !isSlowDue(state, now);
}

/** A round of decisions looks at every item: with thousands of them a burst of events is decided on together. */
function roundPauseMs(state: State): number {
	return Math.floor(state.works.size / ITEMS_PER_MS);
}

/** Items for which rounds of decisions are a millisecond further apart: 3,000 are looked at five times a second. */
const ITEMS_PER_MS = 16;
/** Rules that wait for epochs are looked at this often. */
const SLOW_RULES_MS = 1_000;

/** What no rule waits for: exchanges with others, and this node's record. */
function converse(state: State): void {
	const { wakeAt } = state;
	state.wakeAt = Number.MAX_SAFE_INTEGER;
	driveSync(state);
	sendRecord(state);
	state.talkAt = state.wakeAt;
	state.wakeAt = wakeAt;
}

function decideAll(state: State): void {
	const { persist, after } = state.out;
	const said = persist.length + after.length;
	state.dirty = false;
	state.decidedAt = state.now;
	state.wakeAt = Number.MAX_SAFE_INTEGER;
	probeSilent(state);
	announceDue(state);
	fetchManifests(state);
	checkMessages(state);
	const works = unsettled(state);
	verifyCandidates(state, works);
	retryOwnVerifications(state);
	offerResults(state, works);
	openAhead(state, works);
	objectToSkips(state);
	askHolders(state, works);
	const load = currentLoad(state, works);
	yieldLeases(state);
	releaseHung(state);
	const unstarted = claimWork(state, works, load);
	hedgeWork(state, works, load, unstarted);
	planGathers(state, load);
	assignSlots(state, load);
	driveSubmissions(state);
	// What a rule has changed for another one is looked at with the next tick: a loop of rules has no end.
	if (state.dirty || persist.length + after.length > said) touch(state);
	state.dirty = false;
}

function apply(state: State, event: Event): void {
	if (event.type === 'tick') {
		onTick(state);
		everySecond(state);
	} else if (event.type === 'statement') {
		onStatement(state, event);
	} else {
		if (!isExchange(event)) touch(state);
		takeIn(state, event);
	}
}

/** Of an exchange with a peer: what it brings for the rules comes as statements of their own. */
function isExchange({ type }: Event): boolean {
	return type === 'sync-asked' || type === 'sync-answered' || type === 'pull-asked' || type === 'pulled';
}

type Taken = Exclude<Event, { readonly type: 'tick' | 'statement' }>;

const TAKE_IN: { readonly [T in Taken['type']]: (state: State, event: EventOf<T>) => void } = {
	connected: (state, { peer }) => {
		// A connection that this node made to ask it says nothing new of what it can give.
		const isBack = !isReachable(state, peer);
		onConnected(state, peer);
		if (isBack) forgetExhausted(state, peer);
		onSyncPeer(state, peer);
	},
	disconnected: onDisconnected,
	probed: onProbed,
	roster: (state, { roster, hash }) => {
		if (!adoptRoster(state, roster, hash)) return;
		forgetAnnouncers(state);
		forgetHoldings(state);
		forgetSenders(state);
	},
	stopping: onStopping,
	'set-aside': onSetAside,
	slots: onSlots,
	measured: (state, { proofType, ms }) => {
		learnDuration(state, proofType, ms);
		recordChanged(state);
	},
	'slot-time': onSlotTime,
	'measure-failed': onMeasureFailed,
	head: onHead,
	'chain-lost': onChainLost,
	'chain-view': onView,
	'dry-run': (state, { challenge, due }) => announceDryRun(state, challenge, due),
	'dry-run-cancel': (state, { key }) => cancelDryRun(state, key),
	'manifest-held': onManifest,
	'manifest-failed': onManifest,
	holdings: (state, { miner, sectors }) => onOwnHoldings(state, miner, sectors),
	'holdings-changed': onOwnHoldingsChanged,
	opened: onOpened,
	'holders-found': onHoldersFound,
	gathered: onGathered,
	'gather-ended': onGatherEnded,
	'gather-lost': onGatherLost,
	'holder-answered': onHolderAnswered,
	'prove-progress': onProveProgress,
	proved: onProved,
	'prove-failed': onProveFailed,
	'own-prover': onOwnProver,
	verified: (state, event) => {
		onVerified(state, event);
		onMessageProof(state, event);
	},
	'message-checked': onMessageChecked,
	prepared: onPrepared,
	'prepare-failed': onPrepareFailed,
	signed: onSigned,
	'sign-failed': onSignFailed,
	pushed: onPushed,
	searched: onSearched,
	'looked-back': onLookedBack,
	'sync-asked': onSyncAsked,
	'sync-answered': onSyncAnswered,
	'pull-asked': onPullAsked,
	pulled: onPulled,
};

function takeIn(state: State, event: Taken): void {
	const take = TAKE_IN[event.type] as (state: State, event: Taken) => void;
	take(state, event);
}

/** Statements of the own identity are judged too: one from the future means that the key is in use elsewhere. */
function onStatement(state: State, event: EventOf<'statement'>): void {
	const { envelope, raw, ageMs } = event;
	if (envelope.from === state.config.self) heedOwnStatement(state, envelope);
	else heedEpoch(state, event);
	if (envelope.kind !== 'rec' || envelope.from === state.config.self) touch(state);
	takeStatement(state, { envelope, raw }, ageMs);
}

export function takeStatement(state: State, { envelope, raw }: Statement<Envelope>, ageMs: number): void {
	switch (envelope.kind) {
		case 'rec':
			if (envelope.from !== state.config.self) onRecord(state, { envelope, raw }, ageMs);
			return;
		case 'ann':
			onAnnouncement(state, { envelope, raw });
			return;
		case 'tomb':
			onTombstone(state, { envelope, raw });
			return;
		case 'res':
			onResult(state, { envelope, raw });
			return;
		case 'ref':
			onRefusal(state, { envelope, raw });
			return;
		case 'ext':
			if (onExtension(state, { envelope, raw }) && isHoldingsPage(envelope.body)) onHoldingsPage(state, envelope.from);
			return;
		case 'hold':
			onHoldings(state, { envelope, raw });
			return;
		case 'sub':
			onSubmission(state, { envelope, raw });
			return;
	}
}

/** Rules over all items that nobody waits for: once a second, if anything was decided since or their time has come. */
function everySecond(state: State): void {
	const isDue = isSlowDue(state, state.now);
	if (state.now - state.slowAt >= SLOW_RULES_MS) state.slowAt = state.now;
	if (!isDue) return;
	const { wakeAt } = state;
	state.wakeAt = Number.MAX_SAFE_INTEGER;
	retireWorks(state);
	forgetManifests(state);
	dropOrphans(state);
	clearOldAlarms(state);
	pruneExtensions(state);
	renewHoldings(state);
	checkFeasible(state, currentLoad(state));
	state.slowWakeAt = state.wakeAt;
	state.wakeAt = wakeAt;
	if (state.out.persist.length + state.out.after.length > 0) touch(state);
}

function isSlowDue({ slowAt, slowWakeAt, decidedAt }: State, now: number): boolean {
	return now - slowAt >= SLOW_RULES_MS && (decidedAt >= slowAt || now >= slowWakeAt);
}
