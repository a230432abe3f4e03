/** Shows the gate's progress and its time left, and writes each harness's log to a file. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Outcome, QuietOutput } from '../stage-output.ts';
import { LANES } from '../stages.ts';
import type { Plan, Step } from './plan.ts';

/** A harness that has not ended, with the minutes for which it has run. */
export interface Unfinished extends Pick<Step, 'minutes' | 'isAlone' | 'rebuildsDist'> {
	readonly ranMinutes: number;
}

/**
 * The lanes divide the shared work, but cannot divide one harness, or those that rebuild dist/. One that overruns counts
 * as a minute.
 */
export function minutesLeft(unfinished: readonly Unfinished[]): number {
	const leftOf = ({ minutes, ranMinutes }: Unfinished): number => Math.max(1, minutes - ranMinutes);
	const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
	const shared = unfinished.filter(({ isAlone }) => !isAlone).map(leftOf);
	const alone = unfinished.filter(({ isAlone }) => isAlone).map(leftOf);
	const inOneLane = unfinished.filter(({ rebuildsDist }) => rebuildsDist).map(leftOf);
	return Math.ceil(Math.max(sum(shared) / LANES, sum(inOneLane), ...shared) + sum(alone));
}

export class GateOutput extends QuietOutput {
	readonly #plan: Plan;
	readonly #folder: string;
	readonly #onEnd: (name: string, outcome: Outcome) => void;
	readonly #startedMs = new Map<string, number>();
	readonly #ended = new Set<string>();

	constructor(plan: Plan, folder: string, onEnd: (name: string, outcome: Outcome) => void) {
		super();
		this.#plan = plan;
		this.#folder = folder;
		this.#onEnd = onEnd;
	}

	override started(name: string): void {
		super.started(name);
		this.#startedMs.set(name, performance.now());
		writeFileSync(join(this.#folder, `${name}.log`), '');
	}

	override line(name: string, text: string): void {
		super.line(name, text);
		appendFileSync(join(this.#folder, `${name}.log`), `${text}\n`);
	}

	override ended(name: string, outcome: Outcome, lines: readonly string[]): void {
		super.ended(name, outcome, lines);
		this.#ended.add(name);
		this.#onEnd(name, outcome);
	}

	override summary(): string {
		const nowMs = performance.now();
		const steps = Object.entries(this.#plan);
		const unfinished = steps
			.filter(([name]) => !this.#ended.has(name))
			.map(([name, step]) => ({ ...step, ranMinutes: (nowMs - (this.#startedMs.get(name) ?? nowMs)) / 60_000 }));
		return `${steps.length - unfinished.length} of ${steps.length} done, about ${minutesLeft(unfinished)} min left`;
	}
}
