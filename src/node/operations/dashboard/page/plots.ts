/** Margin and gas over time. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type uPlot from 'uplot';
import type { TrendPoint } from '../api.ts';
import { chart, useDays } from './chart.ts';
import { duration, number } from './format.ts';
import { card, empty } from './parts.ts';
import { usePoll } from './poll.ts';

const REFRESH_MS = 5_000;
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
	const [days, ranges] = useDays();
	const { data } = usePoll(`api/trend/${days}`, REFRESH_MS);
	if (data === undefined) return card('History', ranges, empty('Loading the history.'));
	const { totals, feeFil, points } = data;
	if (points.length === 0) return card('History', ranges, empty('No proof of this mesh has landed in this period.'));
	return card(
		'History',
		ranges,
		html`<p class="muted">${number(totals.landed + totals.posted)} on chain · ${number(totals.missed)} missed · ${COMPACT.format(feeFil)} FIL in fees for the proofs that the mesh sent</p>
		<div class="plots">${MEASURES.map((measure) => plot(measure, points, theme))}</div>`,
	);
}

function plot({ title, label, value, format, axis }: Measure, points: readonly TrendPoint[], theme: string): VNode {
	const values = points.map(value);
	const known = values.filter((one) => one !== null);
	const range =
		known.length === 0 ? 'no data' : [...new Set([Math.min(...known), Math.max(...known)].map(format))].join(' to ');
	const seriesIn = (element: HTMLElement): uPlot.Series[] => {
		const stroke = getComputedStyle(element).accentColor;
		const dots = { show: points.length < 60, fill: stroke };
		const legend = (_plot: uPlot, one: number | null): string => (one === null ? '--' : format(one));
		return [{ label, stroke, width: 1.5, spanGaps: true, points: dots, value: legend }];
	};
	const drawn = chart({
		data: [points.map(({ wallMs }) => wallMs / 1000), values],
		theme,
		padSeconds: 120,
		minTop: 1000,
		axis: { ...axis, values: (_plot, ticks) => ticks.map(format) },
		seriesIn,
	});
	return html`<div><h3>${title} <small>${range}</small></h3>${drawn}</div>`;
}
