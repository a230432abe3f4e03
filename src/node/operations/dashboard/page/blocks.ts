/** Blocks over time, against the expected number. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type uPlot from 'uplot';
import type { BlockBar, BlockTrend } from '../api.ts';
import { barStyle, chart, colorOf, useDays } from './chart.ts';
import { duration, number, sum } from './format.ts';
import { card, empty, pollNote, tag } from './parts.ts';
import { usePoll } from './poll.ts';

const REFRESH_MS = 5_000;

interface Series {
	readonly label: string;
	/** A tone class of base.css. */
	readonly tone: string;
	readonly value: (bar: BlockBar) => number | null;
	/** The top of a stacked bar. Without it, the series is a line. */
	readonly top?: (bar: BlockBar) => number;
}

/** Each bar is drawn over the one before it. */
const COUNTS: readonly Series[] = [
	{
		label: 'Unknown',
		tone: 'unknown',
		value: (bar) => bar.unknown,
		top: (bar) => bar.included + bar.lost + bar.unknown,
	},
	{ label: 'Lost', tone: 'critical', value: (bar) => bar.lost, top: (bar) => bar.included + bar.lost },
	{ label: 'On chain', tone: 'ok', value: (bar) => bar.included, top: (bar) => bar.included },
	{ label: 'Expected', tone: 'busy', value: (bar) => bar.expected },
];
const TIMES: readonly Series[] = [
	{ label: 'Seconds', tone: 'busy', value: ({ slowestMs }) => slowestMs && slowestMs / 1000 },
];

export function Blocks({ theme }: { theme: string }): VNode {
	const [days, ranges] = useDays();
	const polled = usePoll(`api/blocks/${days}`, REFRESH_MS);
	const { data } = polled;
	if (data === undefined) return card('Blocks', ranges, pollNote(polled));
	const { miners, requests, barMs, bars } = data;
	const warnings = [...Map.groupBy(miners, ({ ineligibleReason }) => ineligibleReason)].map(
		([why, group]) =>
			why && html`<p>${tag('warning', 'Not eligible')} ${group.map(({ miner }) => miner).join(', ')}: ${why}</p>`,
	);
	const few = miners.flatMap(({ miner, tooFew }) => (tooFew ? miner : []));
	if (few.length > 0) warnings.push(html`<p>${tag('critical', 'Too few blocks')} ${few.join(', ')}</p>`);
	if (requests === 0 && !miners.some(({ onChain }) => onChain))
		return card('Blocks', ranges, [warnings, empty('No WinningPoSt was requested in this period.')]);
	const withData = COUNTS.toReversed().filter(({ value }) => bars.some((bar) => value(bar) !== null));
	const totals = withData.map(({ label, tone, value }) => {
		const total = sum(bars, (bar) => value(bar) ?? 0);
		return [tag(tone, `${label} ${number(Math.round(total * 10) / 10)}`), ' '];
	});
	return card(
		'Blocks',
		ranges,
		html`${pollNote(polled)}<p>${totals}</p>${warnings}
		<div class="plots">
			${plot(`Blocks per ${duration(barMs)}`, COUNTS, data, theme)}
			${plot('Slowest answer, in seconds', TIMES, data, theme)}
		</div>`,
	);
}

function plot(title: string, series: readonly Series[], { bars, barMs }: BlockTrend, theme: string): VNode {
	const drawn = chart({
		data: [bars.map(({ wallMs }) => wallMs / 1000), ...series.map(({ top, value }) => bars.map(top ?? value))],
		theme,
		padSeconds: barMs / 2000,
		minTop: 2,
		axis: { incrs: [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 5000] },
		seriesIn: (element) => seriesOf(series, bars, element),
	});
	return html`<div><h3>${title}</h3>${drawn}</div>`;
}

function seriesOf(series: readonly Series[], bars: readonly BlockBar[], element: HTMLElement): uPlot.Series[] {
	return series.map(({ label, tone, value, top }) => {
		const stroke = colorOf(tone, element);
		const lineStyle = { width: 1.5, spanGaps: true, points: { show: bars.length < 60, fill: stroke } };
		const shape = top === undefined ? lineStyle : barStyle(stroke, [0.7, 40]);
		const legend = (index: number | null): string => {
			const shown = index === null ? null : value(bars[index] as BlockBar);
			return shown === null ? '--' : number(shown);
		};
		return { label, stroke, ...shape, value: (_plot, _top, _series, index) => legend(index) };
	});
}
