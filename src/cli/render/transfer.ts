/** The progress line of a parameter transfer. */

import { circuitName } from '../../domain/proofs/parameters.ts';
import type { ParamsStep } from '../../node/entry/files.ts';
import { bytesText, duration } from '../../text/format.ts';

const BAR_CELLS = 24;
const PERCENT = 100;
const WORDS = {
	checking: 'Checking',
	resuming: 'Resuming',
	fetching: 'Fetching',
	waiting: 'Waiting for another download of',
	retrying: 'Waiting for',
	'next-source': 'Changing source for',
} as const;

/** `perSecond` is the recent rate in bytes, if known. */
export function renderTransfer(step: ParamsStep, perSecond: number | undefined): string {
	const { what, done, total } = step;
	const share = shareOf(step);
	const cells = Math.floor(share * BAR_CELLS);
	const bar = `[${'#'.repeat(cells)}${' '.repeat(BAR_CELLS - cells)}]`;
	const parts = [`${WORDS[what]} ${fileTitle(step.file)}`, bar, `${Math.floor(share * PERCENT)} %`];
	parts.push(`${bytesText(done)} of ${bytesText(total)}`);
	if (perSecond !== undefined && perSecond > 0) {
		parts.push(`${bytesText(perSecond)}/s`, `${duration(((total - done) / perSecond) * 1000)} left`);
	}
	return parts.join('  ');
}

export function fileTitle({ proofType, part }: ParamsStep['file']): string {
	return `${circuitName(proofType)} ${part}`;
}

export function shareOf({ done, total }: Pick<ParamsStep, 'done' | 'total'>): number {
	return total === 0 ? 0 : Math.min(1, done / total);
}
