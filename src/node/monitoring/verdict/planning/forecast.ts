/** Lays out the coming deadlines of all miners, and finds what would go wrong with a given set of members. */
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

/** It refers to its parts, because copying their fields is slow with thousands of windows. */
export interface Forecast extends Misfit {
	readonly window: Window;
	readonly proving: Finish;
	/** Includes the wait for slow storage. Null without a slot. */
	readonly endMs: number | null;
	/** The time between the last proof and the safety margin before the close. */
	readonly spareMs: number | null;
	/** Those of `lostSectors` that have several holders, of which one may remain. */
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
			const passed = Math.max(0, Math.floor((epoch - summary.close) / provingPeriod) + 1);
			return [passed, passed + 1, passed + 2].map((periods): Window => {
				const shift = periods * provingPeriod;
				const [challenge, open, close] = [summary.challenge + shift, summary.open + shift, summary.close + shift];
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

/** Ordered by close, and computed on demand. Members that are down or draining count as lost too. */
export function forecast(situation: Situation, windows: readonly Window[], lost?: Member): IteratorObject<Forecast> {
	const { epoch, epochMs, summaries } = situation;
	const paths = summaries.map(({ minerId }) => new PlannedPath(situation, actorId(minerId), lost));
	const miners = new Map(paths.map((path) => [path.miner, minerWith(path)]));
	const present = situation.members.filter((member) => member.state === 'up' && member !== lost);
	const reads = new ReadSchedule(present.map(({ name }) => name));
	return schedule(windows, slotsOf(present, paths), epochMs).map(([window, proving]) => {
		const { partitions, proofs, summary, challenge, closeMs } = window;
		const { whole, absent, unserved } = miners.get(window.miner) as ReturnType<typeof minerWith>;
		const limitMs = closeMs - limits.marginEpochs * epochMs;
		const scale = proofs / Math.max(1, summary.duePartitions);
		const reading = reads.place(whole, {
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
		// If one proof alone takes too long, faster storage would not help.
		const fitsOneProof = window.startMs + proving.proofMs <= limitMs;
		const isReadingLate =
			reading !== undefined &&
			readEndMs > Math.max(limitMs, proving.endMs ?? 0) &&
			(fitsOneProof || !isProvingLate || reading.endMs > limitMs);
		const problems: Problem[] = [];
		if (endMs === null) problems.push('no-prover');
		if (isProvingLate) problems.push('too-slow');
		if (isReadingLate) problems.push('slow-storage');
		if (lostSectors > 0) problems.push('sectors-lost');
		if (partitions > 0) problems.push(...unserved);
		const slowStorage = isReadingLate ? withoutEnd(reading) : null;
		return { window, proving, endMs, spareMs, lostSectors, doubtfulSectors, slowStorage, problems };
	});
}

function withoutEnd({ endMs: _endMs, ...path }: Reading): Misfit['slowStorage'] {
	return path;
}

/** What a miner lacks: holders of its sectors, roles and an adapter. */
function minerWith(path: PlannedPath): {
	whole: MinerSummary;
	absent: readonly string[];
	unserved: readonly Problem[];
} {
	const { situation, miner } = path;
	const whole = path.summary as MinerSummary;
	const isServing = (holder: string): boolean =>
		situation.members.some((member) => member.name === holder && path.can(member, 'storage'));
	const unserved: Problem[] = [];
	if (path.needsChain() && path.inRole('chain').length === 0) unserved.push('no-chain');
	if (isSubmitting(situation, miner) && path.inRole('submitter').length === 0) unserved.push('no-submitter');
	if (path.lacksAdapter()) unserved.push('no-adapter');
	return { whole, absent: holdersOf(whole).filter((holder) => !isServing(holder)), unserved };
}

/** What goes wrong for a miner that no chain node follows. Any of its storage nodes may hold a sector's only copy. */
export function attachedProblems(path: PlannedPath): readonly Problem[] {
	const problems: Problem[] = [];
	if (path.bestSlot() === 'none') problems.push('no-prover');
	if (path.members('storage').some((member) => !path.can(member, 'storage'))) problems.push('sectors-lost');
	if (path.lacksAdapter()) problems.push('no-adapter');
	return problems;
}

/** A forecast that omits a miner would promise too much. `except` lists the miners that the caller covers otherwise. */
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
