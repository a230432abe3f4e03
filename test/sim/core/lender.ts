/**
 * The miner software whose keys the mesh has borrowed, and its Lotus daemon. It sends transfers at random times, and
 * just before the mesh signs or pushes. The submitters sign on this daemon, but each reads the mpool of its own full
 * node, which may lack any message.
 *
 * Checks S12: no message of the mesh has the nonce of a transfer, and every transfer runs.
 *
 * With `--fees`, a transfer may wait behind a proof that cannot pay.
 */
import type { PoolMessage } from '../../../src/core/api.ts';
import type { Message } from '../../../src/domain/chain/message.ts';
import { Random } from '../common/random.ts';
import { FullNode } from './full-node.ts';
import { receiptKey } from './tipset.ts';
import type { World } from './world.ts';

const RACE_PERMILLE = 400;
const LOST_REPLY_PERMILLE = 100;
/** The last transfers get this long to land. */
const QUIET_EPOCHS = 10;

export class Lender {
	/** By sender and nonce. */
	readonly transfers = new Map<string, PoolMessage>();
	readonly #meshNonces = new Set<string>();
	/** Lotus stores each key's next nonce, and never assigns a lower one (`chain/messagesigner/messagesigner.go:164`). */
	readonly #counters = new Map<string, number>();
	/** Lotus keeps the messages that were pushed to it, and publishes them again. */
	readonly #local: PoolMessage[] = [];
	readonly #daemon: FullNode;
	readonly #random: Random;
	readonly #world: World;

	constructor(world: World) {
		this.#world = world;
		this.#random = Random.of(world.plan.seed, 'lender');
		this.#daemon = new FullNode(-1, world.chain, world.pools, world.plan);
	}

	epoch(): void {
		const { chain, heap, plan, pools } = this.#world;
		this.#daemon.follow();
		for (const message of this.#local) {
			const { from, nonce } = message.signed.message;
			if (nonce >= (chain.tip.nonces.get(from) ?? 0)) this.#daemon.push(message);
		}
		for (const message of this.#daemon.pool.messages) pools.send(this.#daemon, message);
		for (const { sender } of chain.miners) heap.after(this.#random.between(0, plan.epochMs), () => this.race(sender));
	}

	/** May send a transfer now. */
	race(from: string): void {
		const { heap, plan } = this.#world;
		if (!this.#random.chance(RACE_PERMILLE) || heap.now > plan.endMs - QUIET_EPOCHS * plan.epochMs) return;
		const sent = this.#pushMessage(from, (nonce) => this.#daemon.transfer(from, nonce));
		if (sent !== null) this.transfers.set(receiptKey(from, sent.signed.message.nonce), sent);
	}

	/** The mesh's MpoolPushMessage. Null if the message was refused or the reply was lost. */
	assign<T extends PoolMessage>(from: string, sign: (nonce: number) => T): T | null {
		this.race(from);
		const sent = this.#pushMessage(from, sign);
		return this.#random.chance(LOST_REPLY_PERMILLE) ? null : sent;
	}

	/** Call this just before the mesh's message reaches any mpool. */
	beforePush({ from, nonce }: Message): void {
		this.race(from);
		this.#meshNonces.add(receiptKey(from, nonce));
	}

	end(): void {
		const { chain, plan, watch } = this.#world;
		for (const [key, { cid }] of this.transfers) {
			if (this.#meshNonces.has(key)) watch.violate("S12 the mesh pushes at the nonce of a lender's message");
			// At real prices, a transfer may still wait behind a proof that cannot pay.
			const waits = plan.fees !== undefined && this.#daemon.pool.messages.some((pending) => pending.cid === cid);
			if (!waits && chain.tip.receipts.get(key)?.message.cid !== cid)
				watch.violate("S12 a lender's message never runs");
		}
	}

	#pushMessage<T extends PoolMessage>(from: string, sign: (nonce: number) => T): T | null {
		const nonce = Math.max(this.#daemon.nextNonce(from), this.#counters.get(from) ?? 0);
		const message = sign(nonce);
		if (this.#daemon.push(message) !== null) return null;
		this.#counters.set(from, nonce + 1);
		this.#local.push(message);
		return message;
	}
}
