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
	readonly #unread = new Map<string, Entry>();
	/** The proofs that have been served, in the order in which they first were. */
	readonly #read = new Map<string, Entry>();
	#unreadBytes = 0;
	#readBytes = 0;

	constructor(maxBytes: number) {
		this.#maxBytes = maxBytes;
	}

	get bytes(): number {
		return this.#unreadBytes + this.#readBytes;
	}

	has(key: string): boolean {
		return this.#unread.has(key) || this.#read.has(key);
	}

	/** Whether the bytes fit after evicting served proofs. */
	fits(bytes: number): boolean {
		return this.#unreadBytes + bytes <= this.#maxBytes;
	}

	/** The proof must be new and must fit. */
	put(read: SectorRead, proof: Uint8Array): void {
		assert(!this.has(read.key) && this.fits(proof.length), 'a proof is put once and where there is room');
		this.#unread.set(read.key, { read, proof });
		this.#unreadBytes += proof.length;
		for (const [oldest, entry] of this.#read) {
			if (this.bytes <= this.#maxBytes) break;
			this.#read.delete(oldest);
			this.#readBytes -= entry.proof.length;
		}
	}

	/** Returns the proof and makes it evictable. */
	take(key: string): Uint8Array | undefined {
		const entry = this.#unread.get(key);
		if (entry === undefined) return this.#read.get(key)?.proof;
		this.#unread.delete(key);
		this.#unreadBytes -= entry.proof.length;
		this.#read.set(key, entry);
		this.#readBytes += entry.proof.length;
		return entry.proof;
	}

	retain(keep: (read: SectorRead) => boolean): void {
		for (const [key, { read, proof }] of this.#unread) {
			if (!keep(read) && this.#unread.delete(key)) this.#unreadBytes -= proof.length;
		}
		for (const [key, { read, proof }] of this.#read) {
			if (!keep(read) && this.#read.delete(key)) this.#readBytes -= proof.length;
		}
	}
}
