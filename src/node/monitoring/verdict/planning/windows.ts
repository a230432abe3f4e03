/**
 * A deadline comes back in every proving period, and each occurrence is called a window. A chain node's summary has the
 * epochs of one window for each deadline. This file shifts those by whole periods to list the coming windows, and
 * counts the proofs that each still needs. Every forecast starts from this list.
 *
 * Example: it is epoch 1000, and deadline 7 is challenged at 980 and closes at 1060. It gets two windows: the running
 * one, and the next from 3860 to 3940. Only the first can have proofs that are already made or on chain.
 */
import { minerAddress } from '../../../../codec/chain/address.ts';
import { PosterError } from '../../../../domain/errors.ts';
import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { minersText } from '../../../../text/lists.ts';
import type { DeadlineSummary, MinerSummary } from '../../observations/sectors/api.ts';
import type { Situation } from '../path/situation.ts';

/** One occurrence of a deadline. */
export interface Window {
	readonly miner: ActorId;
	readonly summary: DeadlineSummary;
	readonly challenge: number;
	readonly open: number;
	readonly close: number;
	/** Partitions whose proofs are not on chain yet. */
	readonly partitions: number;
	/** Those of them for which the mesh has no proof. */
	readonly missingProofs: number;
	/** Those for which it has only a proof that skips sectors. It makes that proof again if they return. */
	readonly partialProofs: number;
}

export interface NextDeadline {
	readonly miner: string;
	readonly deadline: number;
	readonly partitions: number;
	/** Proving starts at the challenge. */
	readonly challengeInMs: number;
	readonly openInMs: number;
}

type Calendar = Pick<Situation, 'epoch' | 'summaries' | 'proofsMade'>;

/** The windows that are being proven, and those with a challenge in the next `periods` proving periods, by close. */
export function windowsOf(calendar: Calendar, periods = 1): readonly Window[] {
	const { epoch, summaries } = calendar;
	const windows: Window[] = [];
	for (const miner of summaries) {
		const period = miner.provingPeriod;
		for (const summary of miner.deadlines) {
			const lastShift = shiftPast(epoch, summary.challenge, period) + (periods - 1) * period;
			for (let shift = shiftPast(epoch, summary.close, period); shift <= lastShift; shift += period)
				windows.push(windowOf(calendar, miner, summary, shift));
		}
	}
	return windows.sort((a, b) => a.close - b.close);
}

function windowOf(calendar: Calendar, { minerId }: MinerSummary, summary: DeadlineSummary, shift: number): Window {
	const miner = actorId(minerId);
	const challenge = summary.challenge + shift;
	const close = summary.close + shift;
	const partitions = Math.max(0, summary.duePartitions - (shift === 0 ? summary.provenPartitions : 0));
	const countMissing = (withoutSkips: boolean): number => {
		const made = challenge <= calendar.epoch ? calendar.proofsMade(miner, close, { withoutSkips }) : 0;
		return Math.max(0, Math.min(partitions, summary.duePartitions - made));
	};
	const missingProofs = countMissing(false);
	const partialProofs = missingProofs === partitions ? 0 : countMissing(true) - missingProofs;
	return { miner, summary, challenge, open: summary.open + shift, close, partitions, missingProofs, partialProofs };
}

/** The whole periods, in epochs, that move `time` beyond `epoch`. */
export function shiftPast(epoch: number, time: number, period: number): number {
	return Math.max(0, Math.floor((epoch - time) / period) + 1) * period;
}

/** The first deadline with partitions whose challenge is still ahead. */
export function nextDeadline(situation: Pick<Situation, 'epoch' | 'epochMs' | 'summaries'>): NextDeadline | null {
	const { epoch, epochMs } = situation;
	const windows = windowsOf({ ...situation, proofsMade: () => 0 });
	const next = windows.find(({ challenge, partitions }) => challenge > epoch && partitions > 0);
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
 * Throws `plan-no-deadlines` if a miner's deadlines are unknown, because a forecast without its load would promise
 * too much. The miners in `except` are checked with `unfollowedProblems` instead.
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

/** Those of the ordered windows that close from `first` to `last`. It bisects, because a fleet has thousands. */
export function closingBetween(windows: readonly Window[], first: number, last: number): readonly Window[] {
	const countBefore = (epoch: number): number => {
		let low = 0;
		let high = windows.length;
		while (low < high) {
			const middle = Math.floor((low + high) / 2);
			if ((windows[middle] as Window).close < epoch) low = middle + 1;
			else high = middle;
		}
		return low;
	};
	return windows.slice(countBefore(first), countBefore(last + 1));
}
