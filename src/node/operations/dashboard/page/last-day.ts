/** What became of each miner's deadlines in the last 24 hours. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { PastDeadline } from '../api.ts';
import { count, number, utc } from './format.ts';
import { card, pollNote, useFolded } from './parts.ts';
import { pastPanel } from './past-detail.ts';
import { usePoll } from './poll.ts';
import { type Cell, legend, strip } from './strip.ts';

const REFRESH_MS = 5_000;
const LEGEND = {
	ok: 'on chain',
	warning: 'with skips',
	critical: 'missed',
	takeover: 'disputed',
	busy: 'not final yet',
};
const TONES = {
	'on-chain': 'ok',
	skips: 'warning',
	missed: 'critical',
	disputed: 'takeover',
	unsettled: 'busy',
} as const;

const hasLoss = ({ missed, disputed, skipped }: PastDeadline): boolean => missed + disputed + skipped > 0;

export function LastDay(): VNode | null {
	const polled = usePoll('api/last-day', REFRESH_MS);
	const { data = [] } = polled;
	const byMiner = [...Map.groupBy(data, ({ miner }) => miner)];
	byMiner.sort(([a], [b]) => Number(a.slice(2)) - Number(b.slice(2)));
	const [shown, more] = useFolded(byMiner, ([, deadlines]) => deadlines.some(hasLoss));
	if (data.length === 0) return null;
	return card('Last 24 hours', legend(LEGEND), [
		pollNote(polled),
		byMiner.length > 1 && html`<p class="empty">${count(byMiner.length, 'miner')}: ${summary(data)}</p>`,
		shown.map(([miner, deadlines]) => minerStrip(miner, deadlines)),
		more,
	]);
}

function minerStrip(miner: string, unsorted: readonly PastDeadline[]): VNode {
	const deadlines = unsorted.toSorted((a, b) => a.close - b.close);
	const cells = deadlines.map(
		(past): Cell => ({
			key: past.close,
			deadline: past.deadline,
			tone: TONES[past.outcome],
			// The height marks a loss without relying on color.
			fill: hasLoss(past) ? 1 : 0.5,
			text: `Deadline ${past.deadline} · ${utc(past.wallMs)} · ${outcomeText(past)}`,
			detail: (close) => pastPanel(past, close),
		}),
	);
	return strip({
		label: `Past deadlines of ${miner}`,
		title: html`${miner} <small>${summary(deadlines)}</small>`,
		cells,
		usual: cells[deadlines.findLastIndex(hasLoss)] ?? cells.at(-1),
	});
}

function summary(deadlines: readonly PastDeadline[]): string {
	const byTone = Map.groupBy(deadlines, ({ outcome }): string => TONES[outcome]);
	const parts = Object.entries(LEGEND).flatMap(([tone, text]) => {
		const { length } = byTone.get(tone) ?? [];
		return length === 0 ? [] : `${number(length)} ${text}`;
	});
	return `${count(deadlines.length, 'deadline')} · ${parts.join(' · ')}`;
}

export function outcomeText({ outcome, missed, disputed, skipped }: PastDeadline): string {
	const losses = [
		missed > 0 && `${count(missed, 'partition')} missed`,
		disputed > 0 && `${count(disputed, 'partition')} disputed`,
		skipped > 0 && `${count(skipped, 'sector')} skipped`,
	];
	return losses.filter(Boolean).join(', ') || LEGEND[TONES[outcome]];
}
