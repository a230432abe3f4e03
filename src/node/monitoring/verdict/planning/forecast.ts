/**
 * Lays out the coming deadlines of all miners, and finds what would go wrong in each with a given set of members. It
 * combines the times for proving (schedule.ts) and for reading (reading.ts).
 *
 * Invariant: all miners are forecast together, because they compete for the same slots and disks.
 *
 * Example: a deadline has 36 minutes from its challenge to the safety margin. Its one proof takes 5 minutes. If its
 * sectors are read after 20 minutes, 11 are to spare. If reading takes 33, it has the problem `slow-storage`.
 */
import { minerAddress } from '../../../../codec/chain/address.ts';
import { PosterError } from '../../../../domain/errors.ts';
import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { minersText } from '../../../../text/lists.ts';
import type { Member } from '../../observations/members/members.ts';
import type { DeadlineSummary, MinerSummary } from '../../observations/sectors/api.ts';
import { holdersOf, sectorsLostWith, sharedSectors } from '../../observations/sectors/holders.ts';
import { isSubmitting, type Situation } from '../path/situation.ts';
import { PlannedPath } from './planned-path.ts';
import type { Misfit, Problem } from './problems.ts';
import { type Reading, ReadSchedule } from './reading.ts';
import { type Demand, type Finish, schedule, slotsOf } from './schedule.ts';

/** One occurrence of a deadline. */
export interface Window extends Demand {
	readonly summary: DeadlineSummary;
	readonly challenge: number;
	readonly open: number;
	readonly close: number;
	/** The first epoch in which the deadline needs its members. */
	readonly neededFrom: number;
	/** Partitions whose proofs are not on chain yet. */
	readonly partitions: number;
}

/** The outcome of one window. `window` and `proving` are references, because copying thousands of them is slow. */
export interface Forecast extends Misfit {
	readonly window: Window;
	readonly proving: Finish;
	/** Includes the wait for slow storage. Null without a slot. */
	readonly endMs: number | null;
	/** The time between the last proof and the safety margin before the close. */
	readonly spareMs: number | null;
	/** Those of `lostSectors` that are stored on several nodes. The summary does not say which, so a copy may remain. */
	readonly doubtfulSectors: number;
}

export interface NextDeadline {
	readonly miner: string;
	readonly deadline: number;
	readonly partitions: number;
	/** Proving starts at the challenge. */
	readonly challengeInMs: number;
	readonly openInMs: number;
}

type Calendar = Pick<Situation, 'epoch' | 'epochMs' | 'summaries' | 'gatherMs' | 'proofsMade'>;

/** Three occurrences of each deadline, so that every gap between two deadlines appears in full. */
export function windowsOf(calendar: Calendar): readonly Window[] {
	const { epoch, epochMs, summaries, gatherMs } = calendar;
	return summaries.flatMap(({ minerId, proofType, provingPeriod, deadlines }) =>
		deadlines.flatMap((summary) => {
			const miner = actorId(minerId);
			const firstPeriod = Math.max(0, Math.floor((epoch - summary.close) / provingPeriod) + 1);
			return [firstPeriod, firstPeriod + 1, firstPeriod + 2].map((periods): Window => {
				const shift = periods * provingPeriod;
				const challenge = summary.challenge + shift;
				const open = summary.open + shift;
				const close = summary.close + shift;
				const partitions = Math.max(0, summary.duePartitions - (shift === 0 ? summary.provenPartitions : 0));
				const unproven = summary.duePartitions - (challenge <= epoch ? calendar.proofsMade(miner, close) : 0);
				const proofs = Math.max(0, Math.min(partitions, unproven));
				const startMs = Math.max(0, (challenge - epoch) * epochMs + gatherMs);
				const closeMs = (close - epoch) * epochMs;
				return {
					miner,
					proofType,
					summary,
					partitions,
					proofs,
					challenge,
					open,
					close,
					neededFrom: challenge,
					startMs,
					closeMs,
				};
			});
		}),
	);
}

/** The first deadline with partitions whose challenge is still ahead. */
export function nextDeadline(known: Pick<Situation, 'epoch' | 'epochMs' | 'summaries'>): NextDeadline | null {
	const { epoch, epochMs } = known;
	const [next] = windowsOf({ ...known, gatherMs: 0, proofsMade: () => 0 })
		.filter(({ challenge, partitions }) => challenge > epoch && partitions > 0)
		.sort((a, b) => a.challenge - b.challenge);
	if (next === undefined || epoch < 0) return null;
	return {
		miner: minerAddress(next.miner),
		deadline: next.summary.index,
		partitions: next.partitions,
		challengeInMs: (next.challenge - epoch) * epochMs,
		openInMs: (next.open - epoch) * epochMs,
	};
}

/**
 * Forecasts each window without the member `lost`, and without those that are down or draining. The results are
 * ordered by close, and computed as the iterator advances.
 */
export function forecast(situation: Situation, windows: readonly Window[], lost?: Member): IteratorObject<Forecast> {
	const { epoch, epochMs, summaries } = situation;
	const paths = summaries.map(({ minerId }) => new PlannedPath(situation, actorId(minerId), lost));
	const miners = new Map(paths.map((path) => [path.miner, resourcesOf(path)]));
	const present = situation.members.filter((member) => member.state === 'up' && member !== lost);
	const reads = new ReadSchedule(present.map(({ name }) => name));
	return schedule(windows, slotsOf(present, paths), epochMs).map(([window, proving]) => {
		const { partitions, proofs, summary, challenge, closeMs } = window;
		const { minerSummary, absent, missingServices } = miners.get(window.miner) as MinerResources;
		const limitMs = closeMs - limits.marginEpochs * epochMs;
		const scale = proofs / Math.max(1, summary.duePartitions);
		const reading = reads.place(minerSummary, {
			summary,
			scale,
			closeMs,
			startMs: Math.max(0, (challenge - epoch) * epochMs),
		});
		// The last proof starts when the last sector has been read.
		const readEndMs = reading === undefined ? 0 : reading.endMs + proving.proofMs;
		const endMs = proving.endMs === null ? null : Math.max(proving.endMs, readEndMs);
		const spareMs = endMs === null || proofs === 0 ? null : limitMs - endMs;
		const doubtfulSectors = absent.length > 1 ? sharedSectors(summary) : 0;
		const lostSectors = partitions === 0 ? 0 : summary.atRisk + sectorsLostWith(summary, absent);
		const isProvingLate = proofs > 0 && (proving.endMs ?? 0) > limitMs;
		const isReadingLast = reading !== undefined && readEndMs > Math.max(limitMs, proving.endMs ?? 0);
		// If one proof alone takes too long, any read looks late, but faster storage would not help. The storage is then
		// blamed only if the reading itself exceeds the limit.
		const fitsOneProof = window.startMs + proving.proofMs <= limitMs;
		const isProofTooLong = isProvingLate && !fitsOneProof;
		const isReadingLate = isReadingLast && (!isProofTooLong || reading.endMs > limitMs);
		const problems: Problem[] = [];
		if (endMs === null) problems.push('no-prover');
		if (isProvingLate) problems.push('too-slow');
		if (isReadingLate) problems.push('slow-storage');
		if (lostSectors > 0) problems.push('sectors-lost');
		if (partitions > 0) problems.push(...missingServices);
		const slowStorage = isReadingLate ? withoutEnd(reading) : null;
		return { window, proving, endMs, spareMs, lostSectors, doubtfulSectors, slowStorage, problems };
	});
}

function withoutEnd({ endMs: _endMs, ...path }: Reading): Misfit['slowStorage'] {
	return path;
}

/** What is the same for all windows of a miner. */
interface MinerResources {
	readonly minerSummary: MinerSummary;
	/** The names of the storage nodes that have its sectors but cannot serve them. */
	readonly absent: readonly string[];
	/** The chain node, submitter or adapter that it needs and lacks. */
	readonly missingServices: readonly Problem[];
}

function resourcesOf(path: PlannedPath): MinerResources {
	const { situation, miner } = path;
	const minerSummary = path.summary as MinerSummary;
	const isServing = (holder: string): boolean =>
		situation.members.some((member) => member.name === holder && path.can(member, 'storage'));
	const missingServices: Problem[] = [];
	if (path.needsChain() && path.inRole('chain').length === 0) missingServices.push('no-chain');
	if (isSubmitting(situation, miner) && path.inRole('submitter').length === 0) missingServices.push('no-submitter');
	if (path.lacksAdapter()) missingServices.push('no-adapter');
	return { minerSummary, absent: holdersOf(minerSummary).filter((holder) => !isServing(holder)), missingServices };
}

/** What goes wrong for a miner that no chain node follows. Any of its storage nodes may hold a sector's only copy. */
export function attachedProblems(path: PlannedPath): readonly Problem[] {
	const problems: Problem[] = [];
	if (path.bestSlot() === 'none') problems.push('no-prover');
	if (path.members('storage').some((member) => !path.can(member, 'storage'))) problems.push('sectors-lost');
	if (path.lacksAdapter()) problems.push('no-adapter');
	return problems;
}

/**
 * Throws `plan-no-deadlines` if a miner's deadlines are unknown, because a forecast without its load would promise
 * too much. The miners in `except` are checked with `attachedProblems` instead.
 */
export function requireDeadlines({ epoch, miners, summaries }: Situation, except: readonly ActorId[]): void {
	const unread = miners.filter(
		(miner) => !except.includes(miner) && (epoch < 0 || !summaries.some(({ minerId }) => minerId === miner)),
	);
	if (unread.length === 0) return;
	throw new PosterError('plan-no-deadlines', `the deadlines of ${minersText(unread.map(minerAddress))} are not known`, {
		advice: 'A chain node of this release must read them first. Check `poster-node nodes` and `poster-node status`.',
	});
}

export function findMember({ members }: Situation, wanted: string): Member {
	const member =
		members.find(({ id, name }) => id === wanted || name === wanted) ??
		members.find(({ name }) => name.toLowerCase() === wanted.trim().toLowerCase());
	if (member !== undefined) return member;
	throw new PosterError('member-unknown', `the roster has no member "${wanted}"`, {
		advice: '`poster-node nodes` lists the names.',
	});
}
