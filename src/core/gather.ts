/**
 * Bringing a partition's vanilla proofs together: which holder is asked for which sectors, whom to ask when one fails,
 * and when to stop. The bytes themselves never come here; the core sees batches of checked sectors.
 */
import { Bitfield } from '../domain/bitfield.ts';
import type { ActorId, NodeId, SectorNumber } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import { isAgreed } from './announce.ts';
import type { EventOf, GatherShare, WaitReason } from './api.ts';
import { longEpochMs } from './epoch-clock.ts';
import { holdersOf, holdingsOf } from './holdings.ts';
import { type Asked, isAhead, type Job, type Share } from './job.ts';
import { isReachable } from './liveness.ts';
import { isLatestStart, type Load, neededMs } from './load.ts';
import { manifestOf } from './manifests.ts';
import { membersWith, selfHasRole } from './members.ts';
import { alarm, decide, effect } from './outbox.ts';
import { jobsByUrgency } from './places.ts';
import { preempt } from './proving.ts';
import { releaseJob } from './release.ts';
import { backedSkips, isReopened, objectedSectors, spendObjections } from './skips.ts';
import { fittingSlots, pickSlot } from './slots.ts';
import { SortedMap } from './sorted-map.ts';
import type { State, Work } from './state.ts';
import { estimate } from './timing.ts';
import { isReached, isWithin } from './wake.ts';

/** Whether a gather that ended for want of sectors may be tried again: a holder offers, or the time has come. */
export function canGather(state: State, work: Work, load: Load): WaitReason | null {
	const { missing, exhausted, hopeless } = work.claim;
	if (missing === null) return null;
	const offered = holdersOf(state, work.item.miner, missing).some(
		(id) => isReached(state, exhausted.get(id) ?? 0) && isReachable(state, id),
	);
	if (offered) return null;
	if (hopeless) return 'nothing-left-to-prove';
	const late = isLatestStart(state, work, load) || backedSkips(state, work, missing).size === missing.size;
	return late && work.results.best === null ? null : 'incomplete';
}

/** A holder connected or told new holdings: it is asked again by whoever gave it up. */
export function forgetExhausted(state: State, id: NodeId): void {
	for (const work of state.works.values()) work.claim.exhausted.delete(id);
	for (const job of state.jobs.values()) job.asked.delete(id);
	state.dirty = true;
}

/** Plans every gather of this node anew. */
export function planGathers(state: State, load: Load): void {
	const ahead = jobsByUrgency(state).filter(({ job }) => isAhead(job));
	const hurries = ahead.map(({ job, work }) => hurryOf(state, job, work, load));
	for (const [i, { job, work }] of ahead.entries()) {
		if (job.phase !== 'gather' || !state.jobs.has(job.work)) continue;
		// What is late behind it and needs the same slots comes after it, so it is late itself.
		const behind = hurries.slice(i).filter((_, k) => k === 0 || isHurriedBy(state, work, ahead[i + k]?.work));
		const late = behind.some((hurry) => hurry.late);
		planGather(state, job, work, load, { late, tooLate: behind.some((hurry) => hurry.tooLate) });
	}
}

/** What one member alone tells of hurries nothing that is agreed on. */
function isHurriedBy(state: State, work: Work, other = work): boolean {
	const fitting = fittingSlots(state, other);
	if (isAgreed(state, work) && !isAgreed(state, other)) return false;
	return fittingSlots(state, work).some((name) => fitting.includes(name));
}

interface Hurry {
	/** Nobody may wait for sectors that do not come. */
	readonly late: boolean;
	/** Nor for those that come slowly. */
	readonly tooLate: boolean;
}

function hurryOf(state: State, job: Job, work: Work, load: Load): Hurry {
	const late = isLatestStart(state, work, load);
	// Other items need the slot as well: what all of them take counts once this one has had its time.
	const hadItsTime = isReached(state, job.startedAt + limits.gatherShareMs);
	const neededFor = hadItsTime ? neededMs(state, work, load) : estimate(state, work.item.proofType).p99Ms;
	return { late, tooLate: late && isOverdue(state, work, neededFor, limits.marginEpochs / 2) };
}

function planGather(state: State, job: Job, work: Work, load: Load, { late, tooLate }: Hurry): void {
	const needed = manifestOf(state, work);
	if (needed === null) return;
	const hadItsTime = isReached(state, job.startedAt + limits.gatherShareMs);
	const isLast = tooLate && isOverdue(state, work, estimate(state, work.item.proofType).p99Ms, limits.lastEpochs);
	let owed = Bitfield.empty;
	let hoped = Bitfield.empty;
	const abandoned = new Set<NodeId>();
	for (const [peer, share] of job.shares) {
		// A stalled or slow stream may still deliver: its sectors are asked of others too, but they are not given up.
		const slowAt = Math.min(share.movedAt + limits.gatherStallMs, share.askedAt + limits.gatherShareMs);
		const isJustAsked = share.broadcast && !isReached(state, share.askedAt + limits.gatherBroadcastMs);
		const isGivenUp = tooLate && (isLast || !(isJustAsked || isNearlyDone(state, work, share)));
		// One that breaks and is asked again would be new each time.
		const isSlow = isReached(state, slowAt) || (isGivenUp && hadItsTime);
		if (!isSlow) owed = owed.union(share.owed);
		if (!late || !(isGivenUp || isHung(state, share))) hoped = hoped.union(share.owed);
		else abandoned.add(peer);
	}
	const missing = needed.subtract(job.good);
	if (missing.size === 0) {
		completeJob(state, job, Bitfield.empty);
		return;
	}
	// What an objection names comes first: without it a second proof is not worth making.
	const objected = objectedSectors(work).intersect(missing);
	const open = (objected.size > 0 ? objected : missing).subtract(owed);
	if (open.size === 0) return;
	const { shares, later } = assign(state, job, work, open, late);
	request(state, job, work, shares, false);
	const given = shares.reduce((sum, { sectors }) => sum.union(sectors), Bitfield.empty);
	const unassigned = open.subtract(given).subtract(later);
	const unheld = unassigned.subtract(hoped);
	// After the latest start, a stalled stream may be abandoned with no time left, so the other members are asked now.
	const isWaiting = broadcast(state, job, work, late ? unassigned : unheld, abandoned, tooLate);
	if (unheld.size === 0 || askDirectory(state, job, work) || isWaiting) return;
	endGather(state, job, work, { unheld, later, missing }, late, load);
}

/** Starts one stream per share. The peers must be idle. */
function request(state: State, job: Job, work: Work, shares: readonly GatherShare[], broadcast: boolean): void {
	for (const { peer, sectors } of shares) {
		job.shares.set(peer, {
			owed: sectors,
			askedAt: state.now,
			movedAt: state.now,
			moved: false,
			brought: 0,
			broadcast,
		});
	}
	if (shares.length > 0) effect(state, { type: 'gather', work: work.item, shares });
}

/**
 * Holdings can be missing or outdated, so every storage member is asked for a sector before it is skipped. All are asked
 * at once, because most will answer that they lack it. Returns true if a member was just asked or has yet to be asked.
 */
function broadcast(
	state: State,
	job: Job,
	work: Work,
	sectors: Bitfield,
	abandoned: ReadonlySet<NodeId>,
	tooLate: boolean,
): boolean {
	if (sectors.size === 0) return false;
	const { miner } = work.item;
	const idle: GatherShare[] = [];
	let queued = Bitfield.empty;
	let isWaiting = false;
	for (const peer of membersWith(state, 'storage', miner)) {
		if (!canAsk(state, job, peer, miner)) continue;
		const asked = job.asked.get(peer);
		// A broken stream says nothing about the sectors, so it is retried once if there is time.
		const isRetry = asked?.broken === true && !tooLate;
		const owed = job.shares.get(peer)?.owed ?? Bitfield.empty;
		const unasked = sectors.subtract((isRetry ? asked.twice : asked?.once) ?? Bitfield.empty).subtract(owed);
		if (unasked.size === 0 || (owed.size > 0 && abandoned.has(peer))) continue;
		isWaiting = true;
		// A busy member that lists a sector gets the request when its stream ends. Nobody else needs to be asked yet.
		if (owed.size > 0) queued = queued.union(holdingsOf(state, peer, miner)?.intersect(unasked) ?? Bitfield.empty);
		else if (!isRetry || isReached(state, asked.retryAt)) idle.push({ peer, sectors: unasked });
	}
	const shares = idle
		.map((share) => ({ ...share, sectors: share.sectors.subtract(queued) }))
		.filter((share) => share.sectors.size > 0);
	request(state, job, work, shares, true);
	return isWaiting;
}

/** A member that is not connected is dialled if only the DHT knows of its sectors. */
function canAsk(state: State, { providers }: Job, peer: NodeId, miner: ActorId): boolean {
	if (peer === state.config.self) return selfHasRole(state, 'storage', miner);
	if (isReachable(state, peer)) return true;
	return providers !== 'pending' && providers?.includes(peer) === true && holdingsOf(state, peer, miner) === null;
}

/** Spreads sectors over their holders, untried ones first, the least loaded first; `later`: all their holders pause or wait their turn. */
function assign(
	state: State,
	job: Job,
	work: Work,
	open: Bitfield,
	late: boolean,
): { readonly shares: readonly GatherShare[]; readonly later: Bitfield } {
	const sources = sourcesOf(state, job, work, open);
	// An earlier attempt has asked a second time already: what is refused again keeps nothing else waiting.
	const again = work.claim.incomplete > 0 && !late;
	const numbers = new SortedMap<NodeId, SectorNumber[]>();
	const later: number[] = [];
	for (const sector of open) {
		let best: (typeof sources)[number] | undefined;
		let bestKey = Number.MAX_SAFE_INTEGER;
		let pausing = false;
		for (const source of sources) {
			if (!source.holds.has(sector)) continue;
			const tries = source.asked?.twice.has(sector) ? 2 : source.asked?.once.has(sector) ? 1 : 0;
			if (tries >= (again && source.asked?.broken === false ? 1 : limits.gatherTries)) continue;
			if (!source.inTurn || (tries > 0 && !isReached(state, source.asked?.retryAt ?? 0))) {
				pausing = true;
				continue;
			}
			const load = source.self ? 0 : (numbers.get(source.id)?.length ?? 0) + 1;
			const key = tries * limits.manifestSectors * 2 + load;
			if (key < bestKey) {
				best = source;
				bestKey = key;
			}
		}
		if (best !== undefined) numbers.obtain(best.id, () => []).push(sector as SectorNumber);
		else if (pausing) later.push(sector);
	}
	const shares = [...numbers].map(([peer, sectors]) => ({ peer, sectors: Bitfield.of(sectors) }));
	return { shares, later: Bitfield.of(later) };
}

/** Reachable holders of some of the sectors, this node included. */
function sourcesOf(state: State, job: Job, work: Work, open: Bitfield) {
	const { miner } = work.item;
	const { self } = state.config;
	// Lookups are cached per set, and the manifest stays the same while `open` changes.
	const manifest = manifestOf(state, work) ?? open;
	const ids = holdersOf(state, miner, manifest).filter((id) => isReachable(state, id));
	const busy = (id: NodeId): boolean => {
		const share = job.shares.get(id);
		return share !== undefined && share.owed.size > 0;
	};
	const sources = ids
		.filter((id) => !busy(id))
		.map((id) => ({
			id,
			self: id === self,
			holds: holdingsOf(state, id, miner)?.intersect(manifest).intersect(open) ?? Bitfield.empty,
			asked: job.asked.get(id),
		}))
		.filter(({ holds }) => holds.size > 0);
	// Whoever has nothing to give at the moment takes nobody's place.
	const ready = sources.filter(({ holds, asked }) => {
		const untried = holds.subtract(asked?.once ?? Bitfield.empty);
		if (untried.size > 0 || asked === undefined) return untried.size > 0;
		return isReached(state, asked.retryAt) && holds.subtract(asked.twice).size > 0;
	});
	const streams = job.shares.values().filter(({ owed }) => owed.size > 0).length;
	const first = new Set(ready.slice(0, Math.max(0, limits.gatherPeers - streams)));
	return sources.map((source) => ({ ...source, inTurn: first.has(source) }));
}

/** Looks up the miner's storage nodes in the DHT, once per job. Returns true until the answer arrives. */
function askDirectory(state: State, job: Job, work: Work): boolean {
	if (job.providers === null) {
		job.providers = 'pending';
		effect(state, { type: 'find-holders', miner: work.item.miner });
	}
	return job.providers === 'pending';
}

export function onHoldersFound(state: State, { miner, peers }: EventOf<'holders-found'>): void {
	for (const [id, job] of state.jobs) {
		if (state.works.get(id)?.item.miner === miner && job.providers !== null) job.providers = peers;
	}
	state.dirty = true;
}

/** Sectors that are not in the spool: those nobody is left to ask for, those whose holders pause, and all of them. */
interface Lack {
	readonly unheld: Bitfield;
	readonly later: Bitfield;
	readonly missing: Bitfield;
}

/** Some sectors come from nobody: leave them out when that is allowed, else let the item go for now. */
function endGather(state: State, job: Job, work: Work, lack: Lack, late: boolean, load: Load): void {
	const { unheld, later, missing } = lack;
	const isEarly = !isReached(state, job.startedAt + limits.gatherHolderMs);
	if (isEarly && unheld.subtract(withinReach(state, work, unheld)).size > 0) return;
	if (objectedSectors(work).intersect(unheld).size > 0) {
		incomplete(state, job, work, unheld, 'objection-unfounded');
		return;
	}
	const others = missing.subtract(unheld);
	const backed = backedSkips(state, work, unheld).size === unheld.size;
	if (others.size > 0 && !(late && later.size === 0 && isStuck(state, job))) return;
	if (!backed && !late) {
		incomplete(state, job, work, missing, 'holders-exhausted');
		return;
	}
	if (state.identity.cloned) {
		incomplete(state, job, work, missing, 'key-cloned');
		return;
	}
	if (job.good.size === 0) {
		const isUnproven = work.results.best === null && !work.posted;
		if (isUnproven) alarm(state, 'nothing-left-to-prove', work.item.id, { sectors: missing.size });
		work.claim.hopeless = true;
		incomplete(state, job, work, missing, 'nothing-left-to-prove');
		return;
	}
	const best = work.results.best?.result.skipped.size;
	if (best !== undefined && missing.size >= best) {
		incomplete(state, job, work, missing, 'not-better');
		return;
	}
	// Its proof cannot begin yet: until then the holders may come back.
	if (pickSlot(state, work) === undefined) {
		preempt(state, work, load);
		return;
	}
	decide(state, 'skip', backed ? 'refused-by-all-holders' : 'latest-start-time', {
		work: work.item.id,
		facts: { sectors: missing.size },
	});
	completeJob(state, job, missing);
}

/** Sectors whose holders, or some of them, can be asked now. */
function withinReach(state: State, { item: { miner } }: Work, sectors: Bitfield): Bitfield {
	const reachable = holdersOf(state, miner, sectors).filter((id) => isReachable(state, id));
	return reachable.reduce(
		(all, id) => all.union(holdingsOf(state, id, miner)?.intersect(sectors) ?? Bitfield.empty),
		Bitfield.empty,
	);
}

/** Nothing came for long, whatever is still promised. */
function isStuck(state: State, job: Job): boolean {
	return [...job.shares.values()].every((share) => share.owed.size === 0 || isHung(state, share));
}

/**
 * A stream that has begun and brings nothing. One that has brought nothing yet may wait in line behind others, so it
 * is given as long as the reader gives it, but never more than half of what is left after the latest start.
 */
function isHung(state: State, { moved, movedAt }: Share): boolean {
	const spare = Math.floor((limits.marginEpochs * longEpochMs(state.clock)) / 2);
	const inLine = Math.max(limits.gatherStallMs, Math.min(limits.gatherSilenceMs, spare));
	return isReached(state, movedAt + (moved ? limits.gatherStallMs : inLine));
}

/** At its pace so far the rest comes within half a proof: that costs less than sectors that are there. */
function isNearlyDone(state: State, { item }: Work, { owed, askedAt, brought }: Share): boolean {
	const most = Math.floor(estimate(state, item.proofType).p99Ms / 2);
	const paceMs = Math.floor((brought * most) / Math.max(1, owed.size));
	return !isReached(state, askedAt + Math.min(most, paceMs) + 1);
}

/** What is needed leaves no more than these epochs before the close: nobody is waited for any longer, whatever it brings meanwhile. */
function isOverdue(state: State, { item }: Work, needed: number, epochs: number): boolean {
	return isWithin(state, item.close - epochs, needed, longEpochMs(state.clock)) ?? false;
}

function incomplete(state: State, job: Job, work: Work, missing: Bitfield, why: string): void {
	work.claim.missing = missing;
	for (const id of holdersOf(state, work.item.miner, missing)) {
		if (!isReachable(state, id)) continue;
		// Whatever it lacked, its disk or its network may be well again without anybody being told.
		work.claim.exhausted.set(id, state.now + limits.gatherPauseMs);
	}
	work.claim.incomplete++;
	if (isReopened(work)) spendObjections(state, work, missing);
	releaseJob(state, job.work, 'incomplete', why);
}

function completeJob(state: State, job: Job, skipped: Bitfield): void {
	if (job.shares.size > 0) effect(state, { type: 'gather-stop', work: job.work, keep: true, ready: true });
	for (const id of job.shares.keys()) job.shares.delete(id);
	job.skipped = skipped;
	job.phase = 'ready';
	job.gatheredAt = state.now;
	job.progressAt = state.now;
	state.dirty = true;
}

/** A batch of checked sectors. */
export function onGathered(state: State, { work: id, peer, ok, failed }: EventOf<'gathered'>): void {
	const job = state.jobs.get(id);
	if (job?.phase !== 'gather') return;
	job.good = job.good.union(ok);
	if (ok.size > 0) job.progressAt = state.now;
	const bad = Bitfield.of(failed.map(({ sector }) => sector));
	const share = job.shares.get(peer);
	if (share !== undefined) {
		share.owed = share.owed.subtract(ok).subtract(bad);
		share.movedAt = state.now;
		share.moved ||= ok.size > 0;
		share.brought += ok.size;
	}
	if (bad.size > 0)
		noteVain(
			state,
			job.asked,
			peer,
			bad,
			failed.every(({ code }) => code === 'unavailable'),
		);
	state.dirty = true;
}

/** The stream ended: what it still owed did not come. One that broke after it had delivered is not held against it. */
export function onGatherEnded(state: State, { work: id, peer, code }: EventOf<'gather-ended'>): void {
	const job = state.jobs.get(id);
	const share = job?.shares.get(peer);
	if (job === undefined || share === undefined) return;
	job.shares.delete(peer);
	state.dirty = true;
	if (share.owed.size === 0) return;
	if (code !== null && share.moved) return;
	noteVain(state, job.asked, peer, share.owed, code !== null);
}

export function onGatherLost(state: State, { work: id, code }: EventOf<'gather-lost'>): void {
	const job = state.jobs.get(id);
	if (job === undefined || job.phase === 'verify') return;
	releaseJob(state, id, 'failed', code);
}

/** The holder was asked for these sectors and did not bring them. */
export function noteVain(
	state: State,
	asked: SortedMap<NodeId, Asked>,
	peer: NodeId,
	sectors: Bitfield,
	broken: boolean,
): void {
	const before = asked.get(peer);
	const once = before?.once ?? Bitfield.empty;
	asked.set(peer, {
		once: once.union(sectors),
		twice: (before?.twice ?? Bitfield.empty).union(once.intersect(sectors)),
		retryAt: state.now + (broken ? limits.gatherRetryMs : longEpochMs(state.clock)),
		broken,
	});
}
