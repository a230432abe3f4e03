/** Shows a parameter transfer as a progress line with its recent rate. */
import type { ParamsStep } from '../../node/entry/files.ts';
import { renderTransfer, shareOf } from '../render/transfer.ts';
import type { ProgressLine } from './progress-line.ts';

/** The rate is averaged over this window. */
const WINDOW_MS = 3_000;
const PAINT_MS = 100;

export function watchTransfer(line: ProgressLine): (step: ParamsStep) => void {
	let currentTask = '';
	let samples: { readonly ms: number; readonly done: number }[] = [];
	let paintedMs = Number.NEGATIVE_INFINITY;
	return (step) => {
		const task = `${step.what} ${step.file.name}`;
		if (step.what === 'next-source' || step.what === 'retrying') {
			line.note(`${step.what === 'retrying' ? 'Will retry' : 'Giving up on'} ${step.source}: ${step.reason}`);
			return;
		}
		const ms = performance.now();
		const isNewTask = task !== currentTask;
		if (isNewTask) samples = [];
		currentTask = task;
		const needsRedraw = isNewTask || step.done >= step.total || ms - paintedMs >= PAINT_MS;
		if (!needsRedraw) return;
		paintedMs = ms;
		samples.push({ ms, done: step.done });
		// Drop the oldest sample while the others still span the window.
		while (samples.length > 2 && ms - (samples[1]?.ms ?? ms) >= WINDOW_MS) samples.shift();
		const oldest = samples[0];
		const hasRate = oldest !== undefined && ms - oldest.ms >= PAINT_MS;
		const perSecond = hasRate ? ((step.done - oldest.done) * 1000) / (ms - oldest.ms) : undefined;
		line.show(task, renderTransfer(step, perSecond), shareOf(step));
	};
}
