/** Lays out the coming deadlines of all miners, and finds what would go wrong with a given set of members. */
import { minerAddress } from '../../../codec/address.ts';
import { PosterError } from '../../../domain/errors.ts';
import { type ActorId, actorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Incident } from '../alerts/incident.ts';
import type { DeadlineSummary, MinerSummary } from '../health/api.ts';
import { type Member, serves } from '../inventory/members.ts';
import { isImpaired } from './impairments.ts';
import { type Demand, type Finish, schedule, slotsOf } from './schedule.ts';

/** A snapshot of the mesh. */
export interface Situation {
	readonly epoch: number;
	readonly epochMs: number;
	readonly wallMs: number;
	readonly members: readonly Member[];
	readonly incidents: readonly Incident[];
	/** The roster's miners. */
	readonly miners: readonly ActorId[];
	/** The miners for which the mesh sends no messages. */
	readonly shadowed: readonly ActorId[];
	readonly summaries: readonly MinerSummary[];
	/** The usual time to fetch a partition's vanilla proofs. Later fetches overlap with proving. */
	readonly gatherMs: number;
	/** The number of proofs that the mesh already has for the deadline with this close. */
	proofsMade(miner: ActorId, close: number): number;
}

/** One occurrence of a deadline. */
export interface Window extends Demand {
	readonly summary: DeadlineSummary;
	readonly challenge: number;
	readonly open: number;
	readonly close: number;
	/** Partitions whose proofs are not on chain yet. */
	readonly partitions: number;
}

/** `no-prover`: no slot accepts the partitions, or none has been timed. */
export type Problem = 'too-slow' | 'no-prover' | 'no-chain' | 'no-submitter' | 'sectors-lost';

export interface Forecast extends Window, Finish {
	/** The time between the last proof and the safety margin before the close. */
	readonly spareMs: number | null;
	readonly lostSectors: number;
	/** Those of `lostSectors` that have several holders, of which one may remain. */
	readonly doubtfulSectors: number;
	readonly problems: readonly Problem[];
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
				return { miner, proofType, summary, challenge, open, close, partitions, proofs, startMs, closeMs };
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

/** Ordered by close. Members that are down or draining count as lost too. */
export function forecast(situation: Situation, windows: readonly Window[], lost?: Member): readonly Forecast[] {
	const members = situation.members.filter((member) => member.state === 'up' && member !== lost);
	const absent = situation.members.filter((member) => !members.includes(member));
	const { incidents, summaries } = situation;
	const provers = members.filter(({ name }) => !isImpaired(incidents, name, 'prover'));
	// A summary tells what the loss of one holder costs. It still counts holders that drain or have only just stopped.
	const doubtful = summaries
		.filter((summary) => absent.filter((member) => countsOn(summary, member)).length > 1)
		.map(({ minerId }) => minerId);
	return schedule(windows, slotsOf(provers)).map((window) => {
		const { miner, partitions, proofs, summary, closeMs, endMs } = window;
		const spareMs = endMs === null || proofs === 0 ? null : closeMs - limits.marginEpochs * situation.epochMs - endMs;
		const doubtfulSectors = doubtful.includes(miner) ? sharedSectors(summary) : 0;
		const lostSectors =
			partitions === 0
				? 0
				: absent.reduce((sum, member) => sum + soleSectors(summary, member), summary.atRisk + doubtfulSectors);
		const problems: Problem[] = [];
		if (endMs === null) problems.push('no-prover');
		if ((spareMs ?? 0) < 0) problems.push('too-slow');
		if (lostSectors > 0) problems.push('sectors-lost');
		for (const role of ['chain', 'submitter'] as const) {
			if (role === 'submitter' && situation.shadowed.includes(miner)) continue;
			const isAble = (member: Member): boolean =>
				serves(member, role, miner) && !isImpaired(incidents, member.name, role, miner);
			if (partitions > 0 && !members.some(isAble)) problems.push(`no-${role}`);
		}
		return { ...window, spareMs, lostSectors, doubtfulSectors, problems };
	});
}

function countsOn({ paths }: MinerSummary, { name }: Member): boolean {
	return paths.some(({ node, sectors, problem }) => node === name && sectors > 0 && problem === null);
}

/** The number of sectors that several members serve. */
function sharedSectors({ live, noHolder, lostWith }: DeadlineSummary): number {
	return Object.values(lostWith).reduce((rest, sole) => rest - sole, live - noHolder);
}

/** The number of sectors that no other member can serve. */
export function soleSectors({ lostWith }: Pick<DeadlineSummary, 'lostWith'>, member: Member): number {
	return Object.hasOwn(lostWith, member.name) ? (lostWith[member.name] ?? 0) : 0;
}

/** A forecast that omits a miner would promise too much. */
export function requireDeadlines({ epoch, miners, summaries }: Situation): void {
	const unread = miners.filter((miner) => epoch < 0 || !summaries.some(({ minerId }) => minerId === miner));
	if (unread.length === 0) return;
	throw new PosterError('plan-no-deadlines', `the deadlines of ${unread.map(minerAddress).join(', ')} are not known`, {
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
