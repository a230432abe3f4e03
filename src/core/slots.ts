/**
 * Which of this node's slots take an item: some prove other sizes or for other miners only, and a prover that reads the
 * sectors itself takes none of which a sector lies elsewhere.
 */

import type { NodeId, WorkId } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import type { PoStProofType } from '../domain/proof.ts';
import type { ProofEstimate } from '../domain/record.ts';
import type { WorkItem } from '../domain/work.ts';
import { goesBefore } from './announce.ts';
import type { EventOf, SlotFilter, SlotOut, WaitReason } from './api.ts';
import { longEpochMs } from './epoch-clock.ts';
import { holdingsOf } from './holdings.ts';
import { HUNG, isAhead, type Job, REFUSED, WRONG } from './job.ts';
import { keys, writeCrashes } from './keys.ts';
import { gaveUp, isTaker } from './leases.ts';
import { isPresent, type Peer, stoodStill } from './liveness.ts';
import { manifestOf } from './manifests.ts';
import { alarm, clearAlarm, put } from './outbox.ts';
import { placedBeside } from './places.ts';
import { recordChanged } from './records.ts';
import type { SortedMap } from './sorted-map.ts';
import type { State, Work } from './state.ts';
import { closesWithin, type Estimate, estimate, fits, pastNoReturn } from './timing.ts';

export interface SlotsSlice {
	/** Slots in service with the work they hold. */
	names: readonly string[];
	/** The others, where it is known why. */
	out: readonly SlotOut[];
	readonly busy: SortedMap<string, WorkId>;
	/** Proofs that failed or came out wrong in a slot since its last good one. */
	readonly failures: SortedMap<string, number>;
	/** What proofs take there, by `timeKey`: the names are this node's own, and few. */
	readonly times: SortedMap<string, ProofEstimate>;
}

/** One failure may be the item's; the second one in a row is told as the slot's. */
const FAILURES_TO_TELL = 2;
/** What a broken device does; its deaths are counted by themselves. */
const SLOT_FAULTS: readonly string[] = [REFUSED, HUNG, WRONG];
/** One death may be the machine's; the second one is the item's, as far as anybody can tell. */
const CRASHES_TO_QUARANTINE = 2;

/** Slots in service that take the item, in order of preference. */
export function fittingSlots(state: State, work: Work): readonly string[] {
	return state.slots.names.filter((name) => filterComplaint(state, filterOf(state, name), work) === null);
}

/** Why no slot of this node takes the item; null when one does, or when none is in service at all. */
export function slotObstacle(state: State, work: Work): WaitReason | null {
	const { names } = state.slots;
	if (state.config.slotFilters.length === 0 || names.length === 0) return null;
	const fitting = fittingSlots(state, work);
	if (fitting.length > 0) return isCrowded(state, work, fitting) ? 'no-free-slot' : null;
	const complaints = names.map((name) => filterComplaint(state, filterOf(state, name), work));
	return complaints.includes('not-held-here') ? 'not-held-here' : 'slot-filter';
}

export function onSlotTime(state: State, { slot, estimate: told }: EventOf<'slot-time'>): void {
	state.slots.times.set(timeKey(slot, told.proofType), told);
	recordChanged(state);
}

/** The proof was not done when its deadline closed: it takes longer than it had. */
export function noteTooSlow(state: State, { item }: Work, { phase, slot, proveAt, timed }: Job): void {
	if (phase !== 'prove' || slot === null || proveAt === null) return;
	// The close may be heard of before the first tick.
	if (!timed || stoodStill(state)) return;
	const key = timeKey(slot, item.proofType);
	const known = state.slots.times.get(key);
	const p95Ms = Math.max(known?.p95Ms ?? 0, state.now - proveAt);
	const { proofType } = item;
	state.slots.times.set(key, {
		proofType,
		device: '',
		p50Ms: p95Ms,
		...known,
		p95Ms,
		p99Ms: Math.max(known?.p99Ms ?? 0, p95Ms),
	});
}

/** What proofs take there, or here. */
export function slotEstimate(state: State, proofType: PoStProofType, slot: string): Estimate {
	return timeIn(state, proofType, slot) ?? estimate(state, proofType);
}

/** What proofs take in the slot, for judging one there; where it was not timed yet, twice what they take on this node: it may be slower. */
export function judgedBy(state: State, { item: { proofType } }: Work, slot: string | null): Estimate | undefined {
	const timed = slot === null ? undefined : timeIn(state, proofType, slot);
	const known = state.durations.get(proofType)?.estimate;
	if (timed !== undefined || known === undefined || state.slots.times.size === 0) return timed ?? known;
	return { ...known, p95Ms: 2 * known.p95Ms };
}

export function halfProofMs(state: State, { item }: Work, slot: string): number {
	return Math.floor(slotEstimate(state, item.proofType, slot).p95Ms / 2);
}

/** Last comes where nobody knows it. */
function knownMs(state: State, { item }: Work, slot: string): number {
	return timeIn(state, item.proofType, slot)?.p95Ms ?? Number.MAX_SAFE_INTEGER;
}

export function isTimed(state: State, { item }: Work, slot: string): boolean {
	return timeIn(state, item.proofType, slot) !== undefined;
}

function timeIn(state: State, proofType: PoStProofType, slot: string): ProofEstimate | undefined {
	return state.slots.times.get(timeKey(slot, proofType));
}

function timeKey(slot: string, proofType: PoStProofType): string {
	return `${slot}/${proofType}`;
}

/** Those that are done in time, if there are any: a processor that takes hours must not keep an item from the GPU beside it. */
export function timelySlots(state: State, work: Work): readonly string[] {
	const fitting = fittingSlots(state, work);
	const timely = fitting.filter((name) => endsInTime(state, work, name));
	return timely.length > 0 ? timely : fitting;
}

function endsInTime(state: State, work: Work, slot: string): boolean {
	return isInTime(state, work, timeIn(state, work.item.proofType, slot)?.p95Ms ?? 0);
}

/** A proof that takes so long: what is done in the last epochs is not on the chain before the close. */
export function isInTime(state: State, work: Work, ms: number): boolean {
	return !closesWithin(state, work, ms + limits.lastEpochs * longEpochMs(state.clock));
}

/** No slot here is done in time, and by its own word another member is: where nobody is, the slow one is better than none. */
export function isForFaster(state: State, work: Work): boolean {
	if (state.slots.times.size === 0 || fittingSlots(state, work).some((name) => endsInTime(state, work, name)))
		return false;
	const isFaster = (peer: Peer): boolean =>
		peer.record?.envelope.body.estimates.some(
			({ proofType, p95Ms }) => proofType === work.item.proofType && isInTime(state, work, p95Ms),
		) === true;
	const willTake = (id: NodeId, peer: Peer): boolean =>
		isPresent(state, id) && fits(state, id, work) && isTaker(state, peer, work) && !gaveUp(state, id, work);
	return state.peers.entries().some(([id, peer]) => willTake(id, peer) && isFaster(peer));
}

/**
 * The free slot that proves the item, the one where it failed least: a slot may be what is broken; of equal ones the fastest.
 * One that has not tried it is waited for, until nobody may wait any more or the library is to make the proof, which is another prover.
 */
export function pickSlot(state: State, work: Work): string | undefined {
	const failed = [...work.claim.crashes, ...work.claim.failedIn];
	const times = (name: string): number => failed.filter((slot) => slot === name).length;
	const broken = (name: string): number => Number((state.slots.failures.get(name) ?? 0) >= FAILURES_TO_TELL);
	const fitting = [...timelySlots(state, work)].sort(
		(a, b) =>
			times(a) - times(b) ||
			broken(a) - broken(b) ||
			breadth(state, a) - breadth(state, b) ||
			knownMs(state, work, a) - knownMs(state, work, b),
	);
	const best = fitting.find((name) => !state.slots.busy.has(name));
	const [least] = fitting;
	if (best === undefined || least === undefined || times(best) === 0 || times(least) > 0) return best;
	return isUntriedByStock(work) || pastNoReturn(state, work, 0) ? best : undefined;
}

/** `why`: the code of the failure. A file that is gone, or the like, says nothing of the slot. */
export function noteFailure(state: State, { claim }: Work, slot: string, why: string): void {
	if (!SLOT_FAULTS.includes(why)) return;
	claim.failedIn = [...claim.failedIn, slot].slice(-limits.crashesKept);
	const failures = (state.slots.failures.get(slot) ?? 0) + 1;
	state.slots.failures.set(slot, failures);
	if (failures >= FAILURES_TO_TELL) alarm(state, 'slot-fails', slot, { failures, code: why });
}

export function onMeasureFailed(state: State, { slot, reason, advice }: EventOf<'measure-failed'>): void {
	state.slots.failures.set(slot, FAILURES_TO_TELL);
	alarm(state, 'slot-fails', slot, { reason, ...(advice !== undefined && { advice }) });
}

/** The slot made a proof that verifies. */
export function noteSuccess(state: State, slot: string): void {
	state.slots.failures.delete(slot);
	clearAlarm(state, 'slot-fails', slot);
}

/** From the second death on only the library proves the item here: our own prover may be what dies of it. */
export function isForStock({ claim }: Work): boolean {
	return claim.crashes.length >= CRASHES_TO_QUARANTINE;
}

function isUntriedByStock(work: Work): boolean {
	return isForStock(work) && !work.claim.stockCrashed;
}

/** A prover died over the item; known again after a restart of this node, which it may have been the reason for. */
export function noteCrash(state: State, work: Work, { slot, ownEngine }: { slot: string; ownEngine: boolean }): void {
	const { claim, item } = work;
	claim.crashes = [...claim.crashes, slot].slice(-limits.crashesKept);
	claim.stockCrashed ||= !ownEngine;
	put(state, keys.crashes(item.id), writeCrashes(claim));
	warnOfCrashes(state, work);
}

/** Tells of an item that is in quarantine, once. */
export function warnOfCrashes(state: State, { claim, item, results }: Work): void {
	if (claim.crashes.length < CRASHES_TO_QUARANTINE || results.best !== null || results.candidates.size > 0) return;
	alarm(state, 'crashing-partition', item.id, { crashes: claim.crashes.length, slots: new Set(claim.crashes).size });
}

/**
 * It has killed two provers here, then the library's, and every one that could take it: left to others until nobody may
 * wait any more.
 */
export function isQuarantined(state: State, work: Work): boolean {
	const { crashes } = work.claim;
	if (crashes.length < CRASHES_TO_QUARANTINE || isUntriedByStock(work)) return false;
	return fittingSlots(state, work).every((name) => crashes.includes(name)) && !pastNoReturn(state, work, 0);
}

/** Leases of this node that need one of the slots that take the item. */
export function rivalsFor(state: State, wanted: Work): readonly Job[] {
	const fitting = fittingSlots(state, wanted);
	return placedBeside(state, wanted).filter((job) => {
		const work = state.works.get(job.work);
		return work !== undefined && fittingSlots(state, work).every((name) => fitting.includes(name));
	});
}

/** Those that do not give way are as many as the slots, and one that is gathered ahead. */
function isCrowded(state: State, wanted: Work, fitting: readonly string[]): boolean {
	return rivalsFor(state, wanted).filter((job) => !givesWay(state, wanted, job)).length > fitting.length;
}

function givesWay(state: State, wanted: Work, job: Job): boolean {
	const work = state.works.get(job.work);
	if (wanted.item.kind === 'dry' || work === undefined) return false;
	return work.item.kind === 'dry' || (isAhead(job) && goesBefore(state, wanted, work));
}

/** What takes less is taken first: the others may be all that other miners' or sizes' partitions have. */
function breadth(state: State, slot: string): number {
	const { miners = null, proofTypes = null } = filterOf(state, slot) ?? {};
	return (miners === null ? 1 : 0) + (proofTypes === null ? 1 : 0);
}

function filterOf(state: State, name: string): SlotFilter | undefined {
	return state.config.slotFilters.find((filter) => filter.slot === name);
}

function filterComplaint(state: State, filter: SlotFilter | undefined, work: Work): WaitReason | null {
	if (filter === undefined) return null;
	if (!isAllowed(filter, work.item)) return 'slot-filter';
	if (!filter.readsOwnStorage) return null;
	const manifest = manifestOf(state, work);
	const held = holdingsOf(state, state.config.self, work.item.miner);
	return manifest !== null && held !== null && held.intersect(manifest).size === manifest.size ? null : 'not-held-here';
}

function isAllowed({ proofTypes, miners }: SlotFilter, { proofType, miner }: WorkItem): boolean {
	return (proofTypes === null || proofTypes.includes(proofType)) && (miners === null || miners.includes(miner));
}
