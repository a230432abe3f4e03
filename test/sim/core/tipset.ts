/** A tipset of the simulated chain, and the state after it. */
import type { PoolMessage } from '../../../src/core/api.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import type { PostParams } from '../../../src/domain/chain/message.ts';
import type { Hex32 } from '../../../src/domain/ids.ts';

/** A message in a tipset. */
export interface Receipt {
	readonly message: PoolMessage;
	readonly height: number;
	readonly exitCode: number;
	/** What the sender paid. Messages are free without `--fees`. */
	readonly fee: bigint;
}

/** An immutable tipset and the state after it. */
export interface Tipset {
	readonly height: number;
	readonly parent: Tipset | null;
	readonly baseFee: bigint;
	/** The premium of the other messages that filled it, or 0 if it had room. */
	readonly premium: bigint;
	/** Its blocks all hold the same messages. */
	readonly isSparse?: boolean;
	readonly nonces: ReadonlyMap<string, number>;
	/** Proven partitions by slot (`Slot.index`). */
	readonly posted: ReadonlyMap<number, Bitfield>;
	/** By sender and nonce. */
	readonly receipts: ReadonlyMap<string, Receipt>;
	/** Challenge randomness by slot. */
	readonly randomness: ReadonlyMap<number, Hex32>;
}

export function receiptKey(sender: string, nonce: number): string {
	return `${sender}/${nonce}`;
}

/** A tipset under construction. It copies the parent's state on write. */
export class Block {
	readonly #parent: Tipset;
	#nonces: Map<string, number> | null = null;
	#posted: Map<number, Bitfield> | null = null;
	#receipts: Map<string, Receipt> | null = null;
	included = 0;

	constructor(base: Tipset) {
		this.#parent = base;
	}

	get baseFee(): bigint {
		return this.#parent.baseFee;
	}

	get height(): number {
		return this.#parent.height;
	}

	nonce(sender: string): number {
		return (this.#nonces ?? this.#parent.nonces).get(sender) ?? 0;
	}

	isPosted(slot: number, partition: number): boolean {
		return (this.#posted ?? this.#parent.posted).get(slot)?.has(partition) === true;
	}

	include(message: PoolMessage, exitCode: number, fee: bigint): void {
		const { from } = message.signed.message;
		const nonce = this.nonce(from);
		this.#nonces = (this.#nonces ?? new Map(this.#parent.nonces)).set(from, nonce + 1);
		const receipt = { message, height: this.height, exitCode, fee };
		this.#receipts = (this.#receipts ?? new Map(this.#parent.receipts)).set(receiptKey(from, nonce), receipt);
		this.included++;
	}

	post(slot: number, { partition }: PostParams): void {
		const before = (this.#posted ?? this.#parent.posted).get(slot) ?? Bitfield.empty;
		this.#posted = (this.#posted ?? new Map(this.#parent.posted)).set(slot, before.union(Bitfield.of([partition])));
	}

	tipset(): Tipset {
		const { nonces, posted, receipts } = this.#parent;
		return {
			...this.#parent,
			nonces: this.#nonces ?? nonces,
			posted: this.#posted ?? posted,
			receipts: this.#receipts ?? receipts,
		};
	}
}
