/**
 * A size-bounded cache of vanilla proofs. A proof that was never served stays until its partition is finished. Served
 * proofs are evicted oldest first.
 */
import { assert } from '../../../domain/errors.ts';
import type { SectorRead } from './read-queue.ts';

interface Entry {
	readonly read: SectorRead;
	readonly proof: Uint8Array;
}

export class ProofCache {
	readonly #maxBytes: number;
	/** The proofs that no prover has fetched yet, by `SectorRead.key`. */
	readonly #unserved = new Map<string, Entry>();
	/** The proofs that have been served, in the order in which they first were. */
	readonly #served = new Map<string, Entry>();
	#unservedBytes = 0;
	#servedBytes = 0;

	constructor(maxBytes: number) {
		this.#maxBytes = maxBytes;
	}

	get bytes(): number {
		return this.#unservedBytes + this.#servedBytes;
	}

	has(key: string): boolean {
		return this.#unserved.has(key) || this.#served.has(key);
	}

	/** Whether the bytes fit after evicting served proofs. */
	fits(bytes: number): boolean {
		return this.#unservedBytes + bytes <= this.#maxBytes;
	}

	/** The proof must be new and must fit. */
	put(read: SectorRead, proof: Uint8Array): void {
		assert(!this.has(read.key) && this.fits(proof.length), 'a proof is put once and where there is room');
		this.#unserved.set(read.key, { read, proof });
		this.#unservedBytes += proof.length;
		for (const [oldest, entry] of this.#served) {
			if (this.bytes <= this.#maxBytes) break;
			this.#served.delete(oldest);
			this.#servedBytes -= entry.proof.length;
		}
	}

	/** Returns the proof and makes it evictable. */
	take(key: string): Uint8Array | undefined {
		const entry = this.#unserved.get(key);
		if (entry === undefined) return this.#served.get(key)?.proof;
		this.#unserved.delete(key);
		this.#unservedBytes -= entry.proof.length;
		this.#served.set(key, entry);
		this.#servedBytes += entry.proof.length;
		return entry.proof;
	}

	retain(keep: (read: SectorRead) => boolean): void {
		for (const [key, { read, proof }] of this.#unserved) {
			if (!keep(read) && this.#unserved.delete(key)) this.#unservedBytes -= proof.length;
		}
		for (const [key, { read, proof }] of this.#served) {
			if (!keep(read) && this.#served.delete(key)) this.#servedBytes -= proof.length;
		}
	}
}
