/** A progress line. On a terminal, log-update redraws it. Elsewhere it prints one line per 10 %. */

import { createRequire } from 'node:module';
import type * as logUpdate from 'log-update';
import { safeScreen } from './output.ts';

const TENTHS = 10;

export interface ProgressLine {
	/** `what` identifies the task. `share` is its progress from 0 to 1. */
	show(what: string, text: string, share: number): void;
	/** Prints a permanent line. */
	note(text: string): void;
	done(): void;
}

/** Disposing of the line clears it, as `done` does. */
export function openLine(output: NodeJS.WriteStream): ProgressLine & Disposable {
	const line = output.isTTY ? terminalLine(output) : plainLine(output);
	return { ...line, [Symbol.dispose]: () => line.done() };
}

/** Returns a function that redraws a text. Only a terminal needs the library, which loads slowly. */
export function liveText(output: NodeJS.WriteStream): typeof logUpdate.default {
	const { createLogUpdate }: typeof logUpdate = createRequire(import.meta.url)('log-update');
	return createLogUpdate(output);
}

function terminalLine(output: NodeJS.WriteStream): ProgressLine {
	const update = liveText(output);
	return {
		show: (_, text) => update(safeScreen(text)),
		note: (text) => {
			update.clear();
			output.write(`${safeScreen(text)}\n`);
		},
		done: () => update.clear(),
	};
}

function plainLine(output: NodeJS.WriteStream): ProgressLine {
	let last = '';
	return {
		show(what, text, share) {
			const step = `${what} ${Math.floor(share * TENTHS)}`;
			if (step !== last) output.write(`${safeScreen(text)}\n`);
			last = step;
		},
		note: (text) => void output.write(`${safeScreen(text)}\n`),
		done: () => undefined,
	};
}
