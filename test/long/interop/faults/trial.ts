/** Runs one case: a mesh, a caller and a fault. Only the caller's budget decides between won and lost. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { raceSignal } from 'race-signal';
import { eventually, statement } from '../mesh.ts';
import { Tally } from '../tally.ts';
import { type Caller, EPOCH_MS } from './caller.ts';
import type { Case } from './cases.ts';
import { type Rig, type Shared, startRig } from './rig.ts';

export interface Outcome {
	/** Why the caller got no proof in time. */
	lost?: string;
	/** Healthy sectors that the mesh reported as unreadable. */
	falseFaults: number[];
	/** An invalid proof, a node that died by itself, or a fault that could not be applied. */
	error?: string;
	verified: number;
	timeline: string[];
}

export class Trial {
	readonly outcome: Outcome = { falseFaults: [], verified: 0, timeline: [] };
	/** All sectors that the mesh reported as unreadable. */
	readonly skipped = new Set<number>();
	rig: Rig;
	caller: Caller;
	readonly #case: Case;
	readonly #shared: Shared;
	readonly #epochs: number;
	/** Aborts when the case is decided, which ends the fault early. */
	readonly #ending = new AbortController();
	#startMs = performance.now();
	#duty: Promise<void> | undefined;

	/** `epochs` shortens the caller's budget, as if it had started late. */
	constructor(each: Case, shared: Shared, epochs = Number.POSITIVE_INFINITY) {
		this.#case = each;
		this.#shared = shared;
		this.#epochs = Math.min(epochs, each.epochs ?? epochs);
	}

	async run(root: string): Promise<Outcome> {
		await using stack = new AsyncDisposableStack();
		try {
			await this.#start(root, stack);
			await this.#case.fault.apply(this);
			await this.#duty;
			for (const node of Object.values(this.rig.nodes)) assert.equal(node.died, undefined, `${node.name} ${node.died}`);
		} catch (error) {
			if (error !== this.#ending.signal.reason) this.outcome.error ??= String(error);
		}
		this.#ending.abort();
		this.outcome.falseFaults = [...this.skipped].filter((sector) => !this.#case.layout.damaged?.includes(sector));
		return structuredClone(this.outcome);
	}

	readonly note = (text: string): void => {
		this.outcome.timeline.push(`${((performance.now() - this.#startMs) / 1000).toFixed(1)} s: ${text.slice(0, 200)}`);
	};

	async sleep(ms: number): Promise<void> {
		await sleep(ms, undefined, { signal: this.#ending.signal }).catch(() => this.#ending.signal.throwIfAborted());
	}

	get isOpen(): boolean {
		return this.#duty !== undefined;
	}

	/** Returns early if the caller finishes. */
	async isOpenAfter(ms: number): Promise<boolean> {
		await Promise.race([this.#duty, this.sleep(ms)]);
		return this.isOpen;
	}

	until(what: string, holds): Promise<void> {
		return eventually(what, () => this.#ending.signal.throwIfAborted() ?? holds());
	}

	/** Gives the caller a deadline or a block, unless it is still working on one. */
	request(): void {
		this.#ending.signal.throwIfAborted();
		this.#duty ??= this.#prove().finally(() => {
			this.#duty = undefined;
		});
	}

	async #start(root: string, stack: AsyncDisposableStack): Promise<void> {
		const release = await this.#shared.starts.acquire(this.#ending.signal);
		try {
			this.caller = await this.#case.caller({ shared: this.#shared, stack, note: this.note }, this.#case.options);
			this.rig = await startRig(this.#shared, root, this.#case.layout, this.caller, stack);
			await this.caller.attach?.(this.rig);
		} finally {
			release();
		}
		this.outcome.timeline = [];
		this.#startMs = performance.now();
	}

	async #prove(): Promise<void> {
		const epochs = Math.min(this.caller.epochs, this.#epochs);
		const close = AbortSignal.timeout(epochs * EPOCH_MS);
		const signal = AbortSignal.any([close, this.#ending.signal]);
		const wanted =
			this.#case.options.kind === 'window' ? statement('window', 0, 1, 2, 3, 4, 5) : statement('winning', 2);
		const accept = async (proved, proof: Uint8Array) => {
			const tally = new Tally(this.#shared.verifier, () => undefined);
			await tally.proof(proved, proof).catch((error) => {
				this.outcome.error = `an invalid proof: ${error}`;
				this.#ending.abort();
			});
			this.outcome.verified += tally.verified;
		};
		const skip = (sectors: readonly number[]) => {
			this.note(`the mesh reported sectors ${sectors.join(', ')}`);
			for (const sector of sectors) this.skipped.add(sector);
		};
		this.note(`the caller starts, with ${epochs * (EPOCH_MS / 1000)} s left`);
		try {
			await raceSignal(this.caller.prove({ wanted, signal, accept, skip }), signal);
			if (wanted.sectors.every(({ number }) => this.skipped.has(number)))
				throw new Error('no sector was left to prove');
			this.note('the caller has its proof');
		} catch (error) {
			if (this.#ending.signal.aborted) return;
			this.outcome.lost = close.aborted ? `no proof within ${epochs * (EPOCH_MS / 1000)} s` : error.message;
			this.note(this.outcome.lost);
			this.#ending.abort();
		}
	}
}
