/** A plot over time. Its times are in UTC, as in the node's logs and reports. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { utc } from './format.ts';

const HEIGHT = 190;
const DAY_SECONDS = 86_400;
const RANGES = { 1: '24 hours', 7: '7 days', 90: '90 days' };

interface ChartProps {
	/** The first array has the times, in seconds. */
	readonly data: uPlot.AlignedData;
	readonly theme: string;
	/** The space before the first time and after the last. */
	readonly padSeconds: number;
	/** The value axis reaches at least this high. */
	readonly minTop: number;
	readonly axis: uPlot.Axis;
	readonly seriesIn: (element: HTMLElement) => readonly uPlot.Series[];
	/** Set if each point stands for something that a click opens. */
	readonly pick?: { nameAt(index: number): string; open(index: number): void };
}

/** Returns the chosen number of days, and the buttons that choose it. */
export function useDays(): readonly [string, VNode[]] {
	const [days, setDays] = useState('7');
	const buttons = Object.entries(RANGES).map(
		([range, label]) => html`<button aria-pressed=${range === days} onClick=${() => setDays(range)}>${label}</button>`,
	);
	return [days, buttons];
}

export const chart = (props: ChartProps): VNode => html`<${Chart} ...${props} />`;

function Chart(props: ChartProps): VNode {
	const box = useRef<HTMLDivElement>(null);
	useEffect(() => {
		const element = box.current as HTMLDivElement;
		const plot = new uPlot(optionsOf(props, element), props.data, element);
		plot.over.addEventListener('click', ({ offsetX }) => props.pick?.open(plot.posToIdx(offsetX)));
		const observer = new ResizeObserver(() => plot.setSize({ width: element.clientWidth, height: HEIGHT }));
		observer.observe(element);
		return () => {
			observer.disconnect();
			plot.destroy();
		};
	}, [JSON.stringify(props.data), props.theme]);
	return html`<div class="plot ${props.pick && 'pickable'}" ref=${box} aria-hidden="true" />`;
}

function optionsOf({ padSeconds, minTop, axis, seriesIn, pick }: ChartProps, element: HTMLElement): uPlot.Options {
	// A canvas cannot use CSS variables, so `.plot` resolves them into these properties.
	const { color, borderTopColor } = getComputedStyle(element);
	const style = { stroke: color, grid: { stroke: borderTopColor, width: 1 }, ticks: { show: false }, gap: 10 };
	const timeText = (seconds: number, index: number): string =>
		[utc(seconds * 1000), pick?.nameAt(index) ?? []].flat().join(' · ');
	return {
		width: element.clientWidth,
		height: HEIGHT,
		padding: [10, 36, 0, 0],
		cursor: { y: false, drag: { x: false } },
		tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), 'Etc/UTC'),
		scales: {
			x: { range: ({ data: [times] }) => [(times[0] ?? 0) - padSeconds, (times.at(-1) ?? 0) + padSeconds] },
			y: { range: (_plot, _min, max) => [0, Math.max(minTop, max * 1.15)] },
			share: { range: [0, 1] },
		},
		axes: [
			{ ...style, grid: { show: false }, space: 80, values: (_plot, ticks) => timeLabels(ticks) },
			{ ...style, ...axis, size: 64 },
		],
		series: [
			{ value: (_plot, seconds, _series, index) => (index === null ? '--' : timeText(seconds, index)) },
			...seriesIn(element),
		],
	};
}

/** The date appears where it changes. */
function timeLabels(ticks: readonly number[]): string[] {
	const parts = ticks.map((seconds) => utc(seconds * 1000).split(' '));
	if (ticks.every((seconds) => seconds % DAY_SECONDS === 0)) return parts.map(([date = '']) => date);
	return parts.map(([date, time], index) => (date === parts[index - 1]?.[0] ? `${time}` : `${time} UTC\n${date}`));
}

/** `size` is the share of the space between two points, and then the largest and the smallest width in pixels. */
export function barStyle(fill: string, size: [number, number, number?]): uPlot.Series {
	const paths = uPlot.paths.bars?.({ size }) as uPlot.Series.PathBuilder;
	return { width: 0, fill, points: { show: false }, paths };
}

/** A canvas cannot use CSS variables. */
export function colorOf(tone: string, parent: HTMLElement): string {
	const probe = parent.appendChild(Object.assign(document.createElement('span'), { className: tone }));
	probe.style.color = 'var(--tone)';
	const { color } = getComputedStyle(probe);
	probe.remove();
	return color;
}
