/**
 * An in-memory Store that simulates slow disks, full disks and crashes. Only synced batches survive `crash`. With
 * `syncs: false`, it acknowledges writes before they are durable and rejects keys that the protocol must not lose.
 */
import { assert, PosterError } from '../../../src/domain/errors.ts';
import type { Store, Write } from '../../../src/ports/store.ts';

/** Keys that require a synced write: results, submissions, sequence and incarnation. */
const MUST_SYNC = /^(r\/|s\/|q$|q\/|i$|i\/)/;

export interface MemoryStoreOptions {
	readonly syncs?: boolean;
	readonly mustSync?: RegExp;
}

export class MemoryStore implements Store {
	readonly #options: Required<MemoryStoreOptions>;
	#disk = new Map<string, Uint8Array>();
	#seen = new Map<string, Uint8Array>();
	#failures: PosterError[] = [];
	#held: (() => void)[] | undefined;
	#closed = false;
	/** Batches that were written, for tests of their order. */
	readonly batches: (readonly Write[])[] = [];
	/** A simulation of many members can replace this, to share equal values among their stores. */
	copyOf = (_key: string, value: Uint8Array): Uint8Array => value.slice();

	constructor(options: MemoryStoreOptions = {}, disk: ReadonlyMap<string, Uint8Array> = new Map()) {
		this.#options = { syncs: true, mustSync: MUST_SYNC, ...options };
		this.#disk = new Map(disk);
		this.#seen = this.#options.syncs ? this.#disk : new Map(disk);
	}

	/** The next writes fail with these codes, one each; they leave nothing behind. */
	failNext(...codes: readonly ('store-full' | 'store-io')[]): void {
		this.#failures.push(...codes.map((code) => new PosterError(code, `${code} as the test asked`)));
	}

	/** Simulates a hung disk: writes block until `release`. */
	hold(): void {
		this.#held ??= [];
	}

	/** Whether a write is blocked. */
	get isWaitedFor(): boolean {
		return (this.#held?.length ?? 0) > 0;
	}

	release(): void {
		const waiting = this.#held ?? [];
		this.#held = undefined;
		for (const go of waiting) go();
	}

	/** Returns a new store with only the synced data. This store becomes unusable. */
	crash(): MemoryStore {
		this.#closed = true;
		return new MemoryStore(this.#options, this.#disk);
	}

	async get(key: string): Promise<Uint8Array | undefined> {
		this.#alive();
		return this.#seen.get(key)?.slice();
	}

	async *entries(prefix: string): AsyncIterable<readonly [key: string, value: Uint8Array]> {
		this.#alive();
		const keys = [...this.#seen.keys()].filter((key) => key.startsWith(prefix)).sort();
		const found = keys.map((key) => [key, (this.#seen.get(key) as Uint8Array).slice()] as const);
		yield* found;
	}

	async write(batch: readonly Write[]): Promise<void> {
		this.#alive();
		if (this.#held !== undefined) await new Promise<void>((go) => this.#held?.push(go));
		this.#alive();
		const failure = this.#failures.shift();
		if (failure !== undefined) throw failure;
		if (!this.#options.syncs) {
			const lost = batch.find((item) => this.#options.mustSync.test(item.key));
			assert(lost === undefined, `${lost?.key} was written without a sync`);
		}
		for (const item of batch) {
			if (item.type === 'put') this.#seen.set(item.key, this.copyOf(item.key, item.value));
			else this.#seen.delete(item.key);
		}
		this.batches.push(batch);
	}

	async close(): Promise<void> {
		this.#disk = new Map(this.#seen);
		this.#closed = true;
	}

	/** Reopens the store after a graceful `close`. */
	reopen(): MemoryStore {
		assert(this.#closed, 'a store is reopened after it was closed');
		return new MemoryStore(this.#options, this.#disk);
	}

	#alive(): void {
		if (this.#closed) throw new PosterError('store-io', 'the store is closed');
	}
}
