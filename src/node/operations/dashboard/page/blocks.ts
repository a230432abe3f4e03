/** Blocks over time, against the expected number. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { BlockBar, BlockTrend } from '../block-trend.ts';
import { duration, number, sum } from './format.ts';
import { card, empty, tag } from './parts.ts';
import { usePoll } from './poll.ts';

const REFRESH_MS = 5_000;
const HEIGHT = 190;
const RANGES = { 1: '24 hours', 7: '7 days', 90: '90 days' };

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

export function Blocks({ theme }: { theme: string }): VNode | null {
	const [days, setDays] = useState('7');
	const { data } = usePoll<BlockTrend>(`api/blocks/${days}`, REFRESH_MS);
	if (data === undefined) return null;
	const { miners, requests, barMs, bars } = data;
	const ranges = Object.entries(RANGES).map(
		([range, label]) => html`<button aria-pressed=${range === days} onClick=${() => setDays(range)}>${label}</button>`,
	);
	const warnings = [...Map.groupBy(miners, ({ ineligibleReason }) => ineligibleReason)].map(
		([why, group]) =>
			why && html`<p>${tag('warning', 'Not eligible')} ${group.map(({ miner }) => miner).join(', ')}: ${why}</p>`,
	);
	if (requests === 0) return card('Blocks', ranges, [warnings, empty('No WinningPoSt was requested in this period.')]);
	const totals = COUNTS.toReversed()
		.filter(({ value }) => bars.some((bar) => value(bar) !== null))
		.map(({ label, tone, value }) => [
			tag(tone, `${label} ${number(Math.round(sum(bars, (bar) => value(bar) ?? 0) * 10) / 10)}`),
			' ',
		]);
	return card(
		'Blocks',
		ranges,
		html`<p>${totals}</p>${warnings}
		<div class="plots">
			<${Plot} title=${`Blocks per ${duration(barMs)}`} series=${COUNTS} ...${{ data, theme }} />
			<${Plot} title="Slowest answer, in seconds" series=${TIMES} ...${{ data, theme }} />
		</div>`,
	);
}

function Plot(props: { title: string; series: readonly Series[]; data: BlockTrend; theme: string }): VNode {
	const { title, series, data, theme } = props;
	const box = useRef<HTMLDivElement>(null);
	const times = data.bars.map(({ wallMs }) => wallMs / 1000);
	const values = series.map(({ top, value }) => data.bars.map(top ?? value));
	useEffect(() => {
		const element = box.current as HTMLDivElement;
		const plot = new uPlot(optionsOf(series, data, element), [times, ...values], element);
		const observer = new ResizeObserver(() => plot.setSize({ width: element.clientWidth, height: HEIGHT }));
		observer.observe(element);
		return () => {
			observer.disconnect();
			plot.destroy();
		};
	}, [JSON.stringify([times, values]), theme]);
	return html`<div><h3>${title}</h3><div class="plot" ref=${box} aria-hidden="true" /></div>`;
}

function optionsOf(series: readonly Series[], { bars, barMs }: BlockTrend, element: HTMLElement): uPlot.Options {
	const { color, borderTopColor } = getComputedStyle(element);
	const style = { stroke: color, grid: { stroke: borderTopColor, width: 1 }, ticks: { show: false }, gap: 10 };
	const halfBar = barMs / 2000;
	const drawn = series.map(({ label, tone, value, top }): uPlot.Series => {
		const stroke = colorOf(tone, element);
		const shape =
			top === undefined
				? { width: 1.5, spanGaps: true, points: { show: bars.length < 60, fill: stroke } }
				: {
						width: 0,
						fill: stroke,
						points: { show: false },
						paths: uPlot.paths.bars?.({ size: [0.7, 40] }) as uPlot.Series.PathBuilder,
					};
		const legend = (index: number | null): string => {
			const shown = index === null ? null : value(bars[index] as BlockBar);
			return shown === null ? '--' : number(shown);
		};
		return { label, stroke, ...shape, value: (_plot, _top, _series, index) => legend(index) };
	});
	return {
		width: element.clientWidth,
		height: HEIGHT,
		padding: [10, 32, 0, 0],
		cursor: { y: false, drag: { x: false } },
		scales: {
			x: { range: (plot) => [(plot.data[0][0] ?? 0) - halfBar, (plot.data[0].at(-1) ?? 0) + halfBar] },
			y: { range: (_plot, _min, max) => [0, Math.max(2, max * 1.15)] },
		},
		axes: [
			{ ...style, grid: { show: false }, space: 70 },
			{ ...style, size: 64, incrs: [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 5000] },
		],
		series: [{}, ...drawn],
	};
}

/** A canvas cannot use CSS variables. */
function colorOf(tone: string, parent: HTMLElement): string {
	const probe = parent.appendChild(Object.assign(document.createElement('span'), { className: tone }));
	probe.style.color = 'var(--tone)';
	const { color } = getComputedStyle(probe);
	probe.remove();
	return color;
}
