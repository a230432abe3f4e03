/** Finds a miner's active deadlines: those between their challenge epoch and their close. */
import type { DeadlineInfo } from '../../../domain/chain/chain.ts';
import { PosterError } from '../../../domain/errors.ts';
import { deadlineIndex, epoch } from '../../../domain/ids.ts';
import type { Challenge } from '../../../domain/work.ts';

/** Maximum deadlines between challenge and close at one time. Every real network has at most two. */
const DEADLINES_IN_PLAY = 16;

export type DeadlineWindow = Pick<Challenge, 'periodStart' | 'deadline' | 'challenge' | 'open' | 'close'>;

/** The deadline `steps` after the current one (go-state-types dline.Info `NextNotElapsed`). */
export function deadlineAfter(info: DeadlineInfo, steps: number): DeadlineWindow {
	const position = info.index + steps;
	const open = info.open + steps * info.challengeWindow;
	return {
		periodStart: epoch(info.periodStart + Math.floor(position / info.periodDeadlines) * info.provingPeriod),
		deadline: deadlineIndex(position % info.periodDeadlines),
		challenge: epoch(open - info.challengeLookback),
		open: epoch(open),
		close: epoch(open + info.challengeWindow),
	};
}

/**
 * Returns the deadlines in ascending order, without assuming that the lookback is shorter than a window. Throws
 * `chain-bad-answer` if implausibly many are active.
 */
export function dueDeadlines(info: DeadlineInfo): readonly DeadlineWindow[] {
	const due: DeadlineWindow[] = [];
	for (let steps = 0; steps <= DEADLINES_IN_PLAY; steps++) {
		const window = deadlineAfter(info, steps);
		if (window.challenge > info.currentEpoch) return due;
		if (info.currentEpoch < window.close) due.push(window);
	}
	const { currentEpoch, open, challengeWindow, challengeLookback } = info;
	throw new PosterError(
		'chain-bad-answer',
		`more than ${DEADLINES_IN_PLAY} deadlines would be active at epoch ${currentEpoch}`,
		{
			advice: "No known network has these deadline parameters. Check chain.url and the full node's version.",
			meta: { currentEpoch, open, challengeWindow, challengeLookback },
		},
	);
}
