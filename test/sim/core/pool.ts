/** A message pool: one message for each nonce of a sender, replaced only by one with a higher premium. */
import type { PoolMessage } from '../../../src/core/api.ts';
import type { Random } from '../common/random.ts';
import type { Plan } from './plan.ts';

export class Pool {
	/** Ascending by sender, then nonce. Replaced whole on every change, so that views may keep it. */
	messages: readonly PoolMessage[] = [];
	readonly #hasRealFees: boolean;

	constructor({ fees }: Plan) {
		this.#hasRealFees = fees !== undefined;
	}

	/** Returns an error code, or null if the mpool now has the message. */
	add(message: PoolMessage, actorNonce: number, balance: bigint): string | null {
		const { from, nonce, gasPremium } = message.signed.message;
		if (nonce < actorNonce) return 'chain-rpc';
		const rival = this.messages.find(({ signed }) => signed.message.from === from && signed.message.nonce === nonce);
		if (rival?.cid === message.cid) return null;
		// Lotus's `checkBalance` reserves the whole fee cap of the sender's other pending messages.
		const others = this.of(from).filter((waiting) => waiting !== rival);
		if (others.reduce((sum, other) => sum + reservedBy(other), reservedBy(message)) > balance) return 'chain-rpc';
		if (rival !== undefined && gasPremium < this.leastPremium(rival)) return 'chain-outbid';
		this.messages = [...this.messages.filter((waiting) => waiting !== rival), message].sort(compareMessages);
		return null;
	}

	/** Lotus's `ComputeMinRBF` asks for a tenth more. Runs without real fees ask for a quarter, as older versions did. */
	leastPremium({ signed: { message } }: PoolMessage): bigint {
		return this.#hasRealFees ? (message.gasPremium * 11n) / 10n + 1n : (message.gasPremium * 5n + 3n) / 4n;
	}

	of(sender: string): readonly PoolMessage[] {
		return this.messages.filter(({ signed }) => signed.message.from === sender);
	}

	next(sender: string, nonce: number): PoolMessage | undefined {
		return this.messages.find(({ signed }) => signed.message.from === sender && signed.message.nonce === nonce);
	}

	/** Messages whose nonce the state has passed are gone. */
	prune(nonces: ReadonlyMap<string, number>): void {
		const isOver = ({ signed }: PoolMessage): boolean => signed.message.nonce < (nonces.get(signed.message.from) ?? 0);
		if (this.messages.some(isOver)) this.messages = this.messages.filter((message) => !isOver(message));
	}

	lose(permille: number, random: Random): void {
		if (permille === 0 || this.messages.length === 0) return;
		this.messages = this.messages.filter(() => !random.chance(permille));
	}

	clear(): void {
		this.messages = [];
	}
}

export function reservedBy({ signed: { message } }: PoolMessage): bigint {
	return message.gasFeeCap * BigInt(message.gasLimit);
}

function compareMessages(a: PoolMessage, b: PoolMessage): number {
	const left = a.signed.message;
	const right = b.signed.message;
	if (left.from !== right.from) return left.from < right.from ? -1 : 1;
	return left.nonce - right.nonce || (a.cid < b.cid ? -1 : 1);
}
