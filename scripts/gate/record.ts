/** Remembers which harnesses have passed, so that a stopped gate goes on where it was. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import type { Outcome } from '../stage-output.ts';
import type { Step } from './plan.ts';

interface Saved {
	readonly commit: string;
	/** By command line, because a pass says nothing about another seed or form. */
	readonly passes: Record<string, Outcome>;
}

const commandLineOf = ({ command, options = [], files = [] }: Step): string =>
	[command, ...options, ...files].join(' ');

export class PassRecord {
	readonly #path: string;
	readonly #commitNow: () => string | undefined;
	readonly #saved: Saved | undefined;

	/** `commitNow` returns nothing while the tree has uncommitted changes. Such a run neither uses nor saves a pass. */
	constructor(path: string, commitNow: () => string | undefined, isFresh: boolean) {
		this.#path = path;
		this.#commitNow = commitNow;
		const commit = commitNow();
		if (commit === undefined) return;
		const earlier: Saved | undefined = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined;
		this.#saved = !isFresh && earlier?.commit === commit ? earlier : { commit, passes: {} };
		this.#write();
	}

	passOf(step: Step): Outcome | undefined {
		return this.#saved?.passes[commandLineOf(step)];
	}

	/** A failure removes an earlier pass. A harness reads the working tree, so it counts only if that is still the commit. */
	add(step: Step, outcome: Outcome): void {
		if (this.#saved === undefined || this.#commitNow() !== this.#saved.commit) return;
		if (outcome.ok) this.#saved.passes[commandLineOf(step)] = outcome;
		else delete this.#saved.passes[commandLineOf(step)];
		this.#write();
	}

	#write(): void {
		writeFileSync(`${this.#path}.new`, JSON.stringify(this.#saved));
		renameSync(`${this.#path}.new`, this.#path);
	}
}
