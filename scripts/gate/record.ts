/** Remembers each stage's pass with the hash of its inputs, so that the gate runs only what a change can affect. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import type { Outcome } from '../stage-output.ts';
import { commandLineOf, hashInputs } from './inputs.ts';
import type { Step } from './plan.ts';

/** By command line, because a pass says nothing about another seed or form. */
type Passes = Record<string, { readonly inputs: string; readonly outcome: Outcome } | undefined>;

export class PassRecord {
	readonly #path: string;
	readonly #hashOf: (step: Step) => string | undefined;
	readonly #hashesAtStart: ReadonlyMap<string, string | undefined>;

	/** Open it before any of the steps runs. A step without a hash neither uses nor saves a pass. */
	constructor(path: string, steps: readonly Step[], hashOf: (step: Step) => string | undefined = hashInputs) {
		this.#path = path;
		this.#hashOf = hashOf;
		this.#hashesAtStart = new Map(steps.map((step) => [commandLineOf(step), hashOf(step)]));
	}

	passOf(step: Step): Outcome | undefined {
		const key = commandLineOf(step);
		const pass = this.#read()[key];
		return pass?.inputs === this.#hashesAtStart.get(key) ? pass?.outcome : undefined;
	}

	/** A stage reads the working tree, so its outcome counts only if none of its inputs was edited during the run. */
	add(step: Step, outcome: Outcome): void {
		const key = commandLineOf(step);
		const inputs = this.#hashOf(step);
		if (inputs === undefined || inputs !== this.#hashesAtStart.get(key)) return;
		this.#write({ ...this.#read(), [key]: outcome.ok ? { inputs, outcome } : undefined });
	}

	forget(step: Step): void {
		this.#write({ ...this.#read(), [commandLineOf(step)]: undefined });
	}

	#read(): Passes {
		return existsSync(this.#path) ? JSON.parse(readFileSync(this.#path, 'utf8')) : {};
	}

	#write(passes: Passes): void {
		writeFileSync(`${this.#path}.new`, JSON.stringify(passes));
		renameSync(`${this.#path}.new`, this.#path);
	}
}
