/** Margin and gas over time, and the deadlines that lost sectors. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type uPlot from 'uplot';
import type { Trend, TrendPoint, Window } from '../api.ts';
import { barStyle, chart, colorOf, useDays } from './chart.ts';
import { compact, count, duration, number, utc } from './format.ts';
import { outcomeText } from './last-day.ts';
import { card, empty, pollNote, table, tag, useFirst } from './parts.ts';
import { pastPanel } from './past-detail.ts';
import { usePoll } from './poll.ts';

const REFRESH_MS = 5_000;

interface Measure {
	readonly title: string;
	readonly label: string;
	readonly value: (point: TrendPoint) => number | null;
	readonly format: (value: number) => string;
	readonly axis: uPlot.Axis;
	readonly marks: typeof LOSSES;
}

/** Bars behind the line. `height` is a share of the plot's. */
const LOSSES = [
	{ label: 'missed', unit: 'partition', tone: 'critical', height: 1, value: ({ missed }: TrendPoint) => missed },
	{ label: 'skipped', unit: 'sector', tone: 'warning', height: 0.3, value: ({ skipped }: TrendPoint) => skipped },
];

const MEASURES: readonly Measure[] = [
	{
		title: 'Margin to the close',
		label: 'smallest margin',
		value: ({ marginMs }) => marginMs,
		format: duration,
		axis: { incrs: [1, 5, 15, 30, 60, 120, 300, 600, 1800, 7200, 36_000].map((seconds) => seconds * 1000) },
		marks: LOSSES,
	},
	{ title: 'Gas per message', label: 'mean gas', value: ({ gas }) => gas, format: compact, axis: {}, marks: [] },
];

const nameOf = ({ miner, deadline }: Window): string => `${miner} deadline ${deadline}`;

export function Plots({ theme }: { theme: string }): VNode {
	const [days, ranges] = useDays();
	const [opened, open] = useState<Window | null>(null);
	const polled = usePoll(`api/trend/${days}`, REFRESH_MS);
	const [shown, more] = useFirst(polled.data?.troubles ?? [], 5);
	if (polled.data === undefined) return card('History', ranges, pollNote(polled));
	const { points, troubles, troubleCount } = polled.data;
	const link = (window: Window): VNode =>
		html`<button class="plain link" onClick=${() => open(window)}>${nameOf(window)}</button>`;
	const troubleTable = table('Deadlines with losses', shown, {
		Deadline: link,
		Time: ({ wallMs }) => utc(wallMs),
		Loss: (past) => tag(past.outcome === 'skips' ? 'warning' : 'critical', outcomeText(past)),
	});
	const listed = `These are the newest ${troubles.length} of ${number(troubleCount)} deadlines with losses.`;
	return card('History', ranges, [
		pollNote(polled),
		html`<p class="muted">${totalsText(polled.data)}</p>`,
		points.length > 0 && html`<div class="plots">${MEASURES.map((one) => plot(one, points, theme, open))}</div>`,
		opened && pastPanel(opened, () => open(null)),
		troubleTable,
		more,
		shown.length === troubles.length &&
			troubles.length < troubleCount &&
			empty(`${listed} \`poster-node history\` has all.`),
	]);
}

export function totalsText({ totals, skippedSectors = 0, disputed = 0, feeFil }: Trend): string {
	const onChain = totals.landed + totals.posted;
	if (onChain + totals.missed === 0) return 'No proof has landed in this period.';
	return [
		`${count(onChain - disputed, 'partition')} on chain`,
		...(disputed > 0 ? [`${number(disputed)} disputed`] : []),
		`${number(totals.missed)} missed`,
		`${count(skippedSectors, 'sector')} skipped`,
		`${compact(feeFil)} FIL in fees for the proofs that the mesh sent`,
	].join(' · ');
}

function plot(measure: Measure, points: readonly TrendPoint[], theme: string, open: (window: Window) => void): VNode {
	const { title, label, value, format, axis, marks } = measure;
	const values = points.map(value);
	const known = values.filter((one) => one !== null);
	const range =
		known.length === 0 ? 'no data' : [...new Set([Math.min(...known), Math.max(...known)].map(format))].join(' to ');
	const pointAt = (index: number): TrendPoint => points[index] as TrendPoint;
	const seriesIn = (element: HTMLElement): uPlot.Series[] => {
		const bars = marks.map(
			(mark): uPlot.Series => ({
				...barStyle(colorOf(mark.tone, element), [0.7, 6, 3]),
				label: mark.label,
				scale: 'share',
				value: (_plot, _height, _series, index) =>
					index === null ? '--' : count(mark.value(pointAt(index)), mark.unit),
			}),
		);
		const stroke = colorOf('busy', element);
		const dots = { show: points.length < 60, fill: stroke };
		const legend = (_plot: uPlot, one: number | null): string => (one === null ? '--' : format(one));
		return [...bars, { label, stroke, width: 1.5, spanGaps: true, points: dots, value: legend }];
	};
	const heights = marks.map((mark) => points.map((point) => (mark.value(point) > 0 ? mark.height : null)));
	const drawn = chart({
		data: [points.map(({ wallMs }) => wallMs / 1000), ...heights, values],
		theme,
		padSeconds: 120,
		minTop: 1000,
		axis: { ...axis, values: (_plot, ticks) => ticks.map(format) },
		seriesIn,
		pick: { nameAt: (index) => nameOf(pointAt(index).worst), open: (index) => open(pointAt(index).worst) },
	});
	const keys = marks.map((mark) => html`<span class="key ${mark.tone}">${mark.label}</span>`);
	return html`<div>
		<div class="heading"><h3>${title} <small>${range}</small></h3><div class="aside">${keys}</div></div>
		${drawn}
	</div>`;
}
