/** Margin and gas over time. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { Trend, TrendPoint } from '../trend.ts';
import { duration, number } from './format.ts';
import { card, empty } from './parts.ts';
import { usePoll } from './poll.ts';

const REFRESH_MS = 5_000;
const HEIGHT = 190;
const RANGES = { 1: '24 hours', 7: '7 days', 90: '90 days' };
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

interface Measure {
	readonly title: string;
	readonly label: string;
	readonly value: (point: TrendPoint) => number | null;
	readonly format: (value: number) => string;
	readonly axis: uPlot.Axis;
}

const MEASURES: readonly Measure[] = [
	{
		title: 'Margin to the close',
		label: 'Smallest margin',
		value: ({ marginMs, missed }) => (missed > 0 ? 0 : marginMs),
		format: duration,
		axis: { incrs: [1, 5, 15, 30, 60, 120, 300, 600, 1800, 7200, 36_000].map((seconds) => seconds * 1000) },
	},
	{
		title: 'Gas per message',
		label: 'Mean gas',
		value: ({ gas }) => gas,
		format: (gas) => COMPACT.format(gas),
		axis: {},
	},
];

export function Plots({ theme }: { theme: string }): VNode {
	const [days, setDays] = useState('7');
	const { data } = usePoll<Trend>(`api/trend/${days}`, REFRESH_MS);
	const ranges = Object.entries(RANGES).map(
		([range, label]) => html`<button aria-pressed=${range === days} onClick=${() => setDays(range)}>${label}</button>`,
	);
	if (data === undefined) return card('History', ranges, empty('Loading the history.'));
	const { totals, feeFil, points } = data;
	if (points.length === 0) return card('History', ranges, empty('No proof of this mesh has landed in this period.'));
	return card(
		'History',
		ranges,
		html`<p class="muted">${number(totals.landed + totals.posted)} on chain · ${number(totals.missed)} missed · ${COMPACT.format(feeFil)} FIL in fees</p>
		<div class="plots">${MEASURES.map((measure) => html`<${Plot} ...${{ measure, points, theme }} />`)}</div>`,
	);
}

function Plot({ measure, points, theme }: { measure: Measure; points: readonly TrendPoint[]; theme: string }): VNode {
	const box = useRef<HTMLDivElement>(null);
	const values = points.map(measure.value);
	useEffect(() => {
		const element = box.current as HTMLDivElement;
		const plot = new uPlot(optionsOf(measure, element), [points.map(({ wallMs }) => wallMs / 1000), values], element);
		const observer = new ResizeObserver(() => plot.setSize({ width: element.clientWidth, height: HEIGHT }));
		observer.observe(element);
		return () => {
			observer.disconnect();
			plot.destroy();
		};
	}, [JSON.stringify(points), theme]);
	const known = values.filter((value) => value !== null);
	const range =
		known.length === 0
			? 'no data'
			: [...new Set([Math.min(...known), Math.max(...known)].map(measure.format))].join(' to ');
	return html`<div><h3>${measure.title} <small>${range}</small></h3><div class="plot" ref=${box} aria-hidden="true" /></div>`;
}

function optionsOf({ label, format, axis }: Measure, element: HTMLElement): uPlot.Options {
	// A canvas cannot use CSS variables, so `.plot` resolves them into these properties.
	const { color, borderTopColor, accentColor } = getComputedStyle(element);
	const style = { stroke: color, grid: { stroke: borderTopColor, width: 1 }, ticks: { show: false }, gap: 10 };
	return {
		width: element.clientWidth,
		height: HEIGHT,
		padding: [10, 32, 0, 0],
		cursor: { y: false, drag: { x: false } },
		scales: {
			x: { range: (plot) => [(plot.data[0][0] ?? 0) - 120, (plot.data[0].at(-1) ?? 0) + 120] },
			y: { range: (_plot, _min, max) => [0, Math.max(1000, max * 1.15)] },
		},
		axes: [
			{ ...style, grid: { show: false }, space: 70 },
			{ ...style, ...axis, size: 64, values: (_plot, ticks) => ticks.map(format) },
		],
		series: [
			{},
			{
				label,
				stroke: accentColor,
				width: 1.5,
				spanGaps: true,
				points: { show: (plot) => plot.data[0].length < 60, fill: accentColor },
				value: (_plot, value) => (value === null ? '--' : format(value)),
			},
		],
	};
}
