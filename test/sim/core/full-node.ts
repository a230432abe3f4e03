/** A machine's full node, with its head and mpool. It outlives the poster-node process and has its own faults. */
import { bytesToHex } from '@noble/hashes/utils.js';
import type { ChainView, PoolMessage } from '../../../src/core/api.ts';
import type { MessageLookup } from '../../../src/domain/chain/chain.ts';
import type { Message } from '../../../src/domain/chain/message.ts';
import { attoFil, type CidText, cidText, epoch } from '../../../src/domain/ids.ts';
import { poolOf } from '../../../src/node/proving/chain/view-reader.ts';
import type { Heap } from '../common/heap.ts';
import type { Random } from '../common/random.ts';
import type { SimChain, SimMiner, Slot } from './chain.ts';
import type { Plan } from './plan.ts';
import { Pool } from './pool.ts';
import { max } from './prices.ts';
import { messageSignature } from './proofs.ts';
import { receiptKey, type Tipset } from './tipset.ts';

const NO_MESSAGES: readonly PoolMessage[] = [];
/** How often an mpool republishes its local messages (Lotus: 10 epochs). */
export const REPUBLISH_EPOCHS = 10;
const GOSSIP_LEAST_MS = 20;
const GOSSIP_MOST_MS = 300;

/** Lossy gossip between the mpools of full nodes and block producers. */
export class PoolGossip {
	readonly fullNodes: FullNode[] = [];
	/** Per mille lost on the way, and dropped from each pool in an epoch. */
	lossPermille = 0;
	readonly #heap: Heap;
	readonly #chain: SimChain;
	readonly #random: Random;

	constructor(heap: Heap, chain: SimChain, random: Random) {
		this.#heap = heap;
		this.#chain = chain;
		this.#random = random;
	}

	send(from: FullNode, message: PoolMessage): void {
		if (from.mute > 0) return;
		const arrive = (pool: Pool, head: () => Tipset): void => {
			if (this.#random.chance(this.lossPermille)) return;
			this.#heap.after(this.#random.between(GOSSIP_LEAST_MS, GOSSIP_MOST_MS), () => {
				this.#chain.offer(pool, message, head());
			});
		};
		arrive(this.#chain.pool, () => this.#chain.tip);
		for (const other of this.fullNodes) {
			if (other !== from && !other.isDown) arrive(other.pool, () => other.head);
		}
	}

	/** Call once per epoch. */
	drop(): void {
		this.#chain.pool.lose(this.lossPermille, this.#random);
		for (const { pool } of this.fullNodes) pool.lose(this.lossPermille, this.#random);
	}

	clear(): void {
		this.#chain.pool.clear();
		for (const { pool } of this.fullNodes) pool.clear();
	}
}

export class FullNode {
	readonly node: number;
	readonly pool: Pool;
	head: Tipset;
	/** Active faults. */
	down = 0;
	stale = 0;
	/** It relays no messages. */
	mute = 0;
	/** Messages pushed to this full node. */
	readonly #own = new Set<CidText>();
	/** The mpool when the last two heads arrived. */
	#listed: readonly (readonly PoolMessage[])[] = [];
	readonly #chain: SimChain;
	readonly #gossip: PoolGossip;

	constructor(node: number, chain: SimChain, gossip: PoolGossip, plan: Plan) {
		this.pool = new Pool(plan);
		this.node = node;
		this.#chain = chain;
		this.#gossip = gossip;
		this.head = chain.tip;
		gossip.fullNodes.push(this);
	}

	get isDown(): boolean {
		return this.down > 0;
	}

	/** Takes over the newest tipset of its branch; false when there is none. */
	follow(tip = this.#chain.tipFor(this.node)): boolean {
		const before = this.head;
		if (this.isDown || this.stale > 0 || tip === before) return false;
		this.head = tip;
		if (tip.parent !== before) this.#takeBack(before, tip);
		this.pool.prune(tip.nonces);
		this.#listed = [this.pool.messages, this.#listed[0] ?? NO_MESSAGES];
		if (tip.height % REPUBLISH_EPOCHS === 0) {
			for (const message of this.pool.messages) if (this.#own.has(message.cid)) this.#gossip.send(this, message);
		}
		return true;
	}

	/** Returns reverted messages to the mpool. */
	#takeBack(before: Tipset, after: Tipset): void {
		for (const [key, { message }] of before.receipts) {
			if (after.receipts.get(key)?.message.cid === message.cid) continue;
			if (this.#chain.offer(this.pool, message, after) === null) this.#gossip.send(this, message);
		}
	}

	/** Abandons the current branch without returning its messages to the mpool. */
	forget(): void {
		this.head = this.#chain.tip;
	}

	/** Error code, or null when the pool takes the message or has it. */
	push(message: PoolMessage): string | null {
		if (this.isDown) return 'chain-rpc';
		const before = this.pool.messages;
		const code = this.#chain.offer(this.pool, message, this.head);
		if (code !== null || this.pool.messages === before) return code;
		this.#own.add(message.cid);
		this.#gossip.send(this, message);
		return null;
	}

	/** Sends an external message at the address's next nonce. */
	send(from: string): void {
		this.push(this.transfer(from, this.nextNonce(from)));
	}

	transfer(from: string, nonce: number): PoolMessage {
		// At real prices, the message pays enough for any block.
		const premium = max(1_000n, ...this.#chain.prices.map((price) => 2n * price.premium));
		const feeCap = max(1_000_000n, ...this.#chain.prices.map(({ baseFee }) => baseFee + premium));
		const gas = { gasLimit: 1_000, gasFeeCap: attoFil(feeCap), gasPremium: attoFil(premium) };
		const message = {
			version: 0,
			to: from,
			from,
			nonce,
			value: attoFil(1n),
			...gas,
			method: 0,
			params: new Uint8Array(),
		} as const;
		return poolOf(from, [{ message, signatureType: 1, signature: messageSignature(message) }])[0];
	}

	view(miner: SimMiner, withPool: boolean): ChainView {
		const nonce = this.head.nonces.get(miner.sender) ?? 0;
		const pool = this.#chain.plan.fees?.isPoolLate
			? (this.#listed[1] ?? []).filter(
					({ signed: { message } }) => message.from === miner.sender && message.nonce >= nonce,
				)
			: this.pool.of(miner.sender);
		return this.#chain.view(miner, this.head, withPool ? pool : NO_MESSAGES);
	}

	/** The nonce after all included and pending messages. */
	nextNonce(sender: string): number {
		let nonce = this.head.nonces.get(sender) ?? 0;
		while (this.pool.next(sender, nonce) !== undefined) nonce++;
		return nonce;
	}

	/** True if a gas estimate finds the partition proven. It first runs the sender's pending messages, up to `nonce`. */
	provesBefore(sender: string, nonce: number | undefined, slot: Slot, partition: number): boolean {
		const end = nonce !== undefined && this.pool.next(sender, nonce) ? nonce : this.nextNonce(sender);
		return this.pool
			.of(sender)
			.filter((pending) => pending.signed.message.nonce < end && this.#chain.slotOf(pending) === slot)
			.some(({ call }) => call.params.partition === partition);
	}

	/** In PostSubmissions of the head or of the one before. */
	isPosted(slot: Slot, partition: number): boolean {
		const { posted, parent } = this.head;
		return [posted, parent?.posted].some((sets) => sets?.get(slot.index)?.has(partition) === true);
	}

	/** Like StateSearchMsg, finds the message or a replacement with the same call, and no other message at its nonce. */
	search(cid: CidText, { from, nonce, params }: Message): { lookup: MessageLookup | null; posted: boolean } {
		const found = this.head.receipts.get(receiptKey(from, nonce));
		// The receipt appears one tipset after inclusion.
		if (found === undefined || found.height >= this.head.height) return { lookup: null, posted: false };
		if (bytesToHex(found.message.signed.message.params) !== bytesToHex(params)) return { lookup: null, posted: false };
		return {
			posted: found.exitCode === 0,
			lookup: {
				message: found.message.cid === cid ? cid : found.message.cid,
				exitCode: found.exitCode,
				gasUsed: 1,
				tipSet: [cidText(`tipset-${found.height}`)],
				height: epoch(found.height),
			},
		};
	}
}
