/**
 * The embedded full node: chain, mpool and wallet. Head changes are serialized, and subscribers receive them in order.
 *
 * On a real network, the blocks of an epoch arrive one by one, so a client can see a head that is soon replaced at the
 * same height. Simulations imitate that with `minePartial`. We call such a head partial.
 */
import { parseAddress } from '../codec/chain/address.ts';
import { messageCid, signingBytes } from '../codec/chain/message.ts';
import type { SignedMessage } from '../domain/chain/message.ts';
import type { CidText } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import type { Verifier } from '../ports/verifier.ts';
import { resolve } from './actor/apply.ts';
import type { Account } from './actor/state.ts';
import { Chain, type ChainOptions } from './chain/chain.ts';
import type { TipSetNode } from './chain/tipset.ts';
import { type Key, signMessage } from './keys.ts';
import { loadSender, MessagePool } from './mpool/mpool.ts';
import { selectMessages } from './mpool/select.ts';
import { RpcError } from './rpc-error.ts';
import { Statistics } from './statistics.ts';

export interface HeadEvent {
	readonly type: 'apply' | 'revert';
	readonly node: TipSetNode;
}

export type HeadListener = (events: readonly HeadEvent[]) => void;

export interface FullNodeOptions extends Omit<ChainOptions, 'verify'> {
	readonly networkName: string;
	readonly keys: readonly Key[];
}

/** Lotus passes a new head to its mpool only after this long (`HeadChangeCoalesceMinDelay`). */
const MPOOL_LAG_MS = 2_000;
/** Tests jump over idle epochs with more null rounds than this. */
const MAX_REAL_NULLS = 3;

export class FullNode {
	readonly chain: Chain;
	/** The mpool from which blocks are built. */
	readonly pool = new MessagePool();
	readonly statistics = new Statistics();
	readonly options: FullNodeOptions;
	readonly #verifier: Verifier;
	readonly #log: Log;
	readonly #clock: Pick<Clock, 'now'>;
	readonly #keys: ReadonlyMap<string, Key>;
	readonly #deletedKeys = new Set<string>();
	/** The mpools of the full nodes that relay no messages, by index. */
	readonly #isolatedPools = new Map<number, MessagePool>();
	readonly #listeners = new Set<HeadListener>();
	#headAtMs = -Infinity;
	#isHeadPartial = false;
	#pendingAtPartial: ReturnType<MessagePool['pending']> = [];
	/** Tail of the queue of head changes. */
	#queue: Promise<unknown> = Promise.resolve();

	constructor(
		ports: { readonly verifier: Verifier; readonly log: Log; readonly clock: Clock },
		options: FullNodeOptions,
	) {
		this.#verifier = ports.verifier;
		this.#log = ports.log;
		this.#clock = ports.clock;
		this.options = options;
		this.#keys = new Map(options.keys.map((key) => [key.address, key]));
		this.chain = new Chain({ ...options, verify: (statement, proof) => ports.verifier.verifyPost(statement, proof) });
	}

	/** Subscribes to head changes. Returns a function that unsubscribes. */
	onHeads(listener: HeadListener): () => void {
		this.#listeners.add(listener);
		return () => this.#listeners.delete(listener);
	}

	/** The newest tipset that has all blocks of its epoch. */
	get wholeHead(): TipSetNode {
		const { head } = this.chain;
		return (this.#isHeadPartial && head.parent) || head;
	}

	/**
	 * The tipset on which gas is estimated. Lotus takes its mpool's, which lags behind the head. We imitate that only
	 * after null rounds, because a deadline can then have opened well after that tipset.
	 */
	get mpoolHead(): TipSetNode {
		const { head } = this.chain;
		const nulls = head.height - 1 - (head.parent?.height ?? head.height);
		const isLagging = nulls > 0 && nulls <= MAX_REAL_NULLS && this.#clock.now() - this.#headAtMs < MPOOL_LAG_MS;
		return (isLagging && head.parent) || head;
	}

	/** Shows the next tipset without messages. The next head change replaces it, as a further block of its epoch does. */
	minePartial(nulls: number): Promise<void> {
		return this.#serialized(async () => {
			const pending = this.#selectable();
			const events = [...this.#revertPartial(), this.#adopt(this.chain.buildPartial(nulls))];
			this.#isHeadPartial = true;
			this.#pendingAtPartial = pending;
			this.#announce(events);
		});
	}

	/** Mines one tipset from the mpool after `nulls` null rounds. */
	mine(nulls = 0): Promise<TipSetNode> {
		return this.#serialized(async () => {
			const pending = this.#selectable();
			const reverted = this.#revertPartial();
			const { world } = this.chain.worldAfter(this.chain.head, nulls);
			const baseFee = this.chain.baseFeeAfter(this.chain.head);
			const messages = selectMessages(pending, world, {
				baseFee,
				competingPremium: this.chain.competingPremium,
			});
			const { node, deferred } = await this.chain.build(messages, nulls);
			for (const { cid, cause } of deferred) {
				this.#log.error({ error: cause, message: cid }, 'could not verify a proof; its message stays in the mpool');
			}
			this.#announce([...reverted, this.#adopt(node)]);
			return node;
		});
	}

	/**
	 * Reverts `depth` tipsets and applies `apply` empty ones, as a single head change. The reverted messages return to
	 * the mpool.
	 */
	reorg(depth: number, apply: number): Promise<TipSetNode> {
		return this.#serialized(async () => {
			const events = [...this.#revertPartial(), ...this.#revert(depth)];
			for (let i = 0; i < apply; i++) events.push(this.#adopt((await this.chain.build([], 0)).node));
			if (events.length > 0) this.#announce(events);
			return this.chain.head;
		});
	}

	/** The mpool that the full node with this index serves. */
	poolOf(index: number): MessagePool {
		return this.#isolatedPools.get(index) ?? this.pool;
	}

	/** A full node that does not relay has its own mpool. When it relays again, it publishes its pending messages. */
	setRelaying(index: number, isRelaying: boolean): void {
		const isolated = this.#isolatedPools.get(index);
		if (!isRelaying) {
			this.#isolatedPools.set(index, isolated ?? new MessagePool(this.pool));
			return;
		}
		this.#isolatedPools.delete(index);
		for (const { signed, cid } of isolated?.pending() ?? []) {
			try {
				this.pool.add(signed, this.chain.head.after);
			} catch (error) {
				if (!(error instanceof RpcError)) throw error;
				this.#log.debug({ error, message: cid }, 'the shared mpool refused a message of an isolated full node');
			}
		}
	}

	/** Adds a signed message to the mpool. Throws `RpcError` with Lotus's error text. */
	async push(signed: SignedMessage, pool: MessagePool = this.pool): Promise<CidText> {
		MessagePool.check(signed);
		if (pool.size >= limits.devnetPending) throw new RpcError('message pool is full');
		await this.#checkSignature(signed, loadSender(this.chain.head.after, signed.message.from));
		return pool.add(signed, this.chain.head.after);
	}

	holdsKey(address: string): boolean {
		return this.#keyOf(address) !== undefined;
	}

	/** Deletes a key of the genesis from the wallet, or imports it again. */
	setKeyHeld(address: string, isHeld: boolean): void {
		if (!this.#keys.has(address)) throw new RpcError(`${address} is not a key address of the genesis`);
		if (isHeld) this.#deletedKeys.delete(address);
		else this.#deletedKeys.add(address);
	}

	sign(signer: string, message: SignedMessage['message']): SignedMessage {
		const key = this.#keyOf(signer);
		if (key === undefined)
			throw new RpcError(`signing message: key for address ${signer} not found: key info not found`);
		return signMessage(key, message);
	}

	#pools(): readonly MessagePool[] {
		return [this.pool, ...this.#isolatedPools.values()];
	}

	#keyOf(address: string): Key | undefined {
		const key = resolve(this.chain.head.after, address)?.key ?? address;
		return this.#deletedKeys.has(key) ? undefined : this.#keys.get(key);
	}

	async #checkSignature(signed: SignedMessage, account: Account): Promise<void> {
		const { protocol, payload } = parseAddress(account.key);
		const { signatureType, signature, message } = signed;
		const typeMatches = (signatureType === 1 && protocol === 1) || (signatureType === 2 && protocol === 3);
		const bytes = signingBytes(message);
		const verification = typeMatches
			? await this.#verifier.verifySignature(signatureType, payload, bytes, signature)
			: { ok: false, detail: 'signature type does not match the address' };
		if (verification.ok) return;
		const isBadBls = typeMatches && signatureType === 2;
		const why = isBadBls ? 'bls signature failed to verify' : (verification.detail ?? 'signature did not match');
		throw new RpcError(
			`signature verification failed: failed to validate signature: invalid signature for message ${messageCid(message)} (type ${signatureType}): ${why}`,
		);
	}

	/** Block producers select their messages before the first block of the epoch appears. */
	#selectable(): ReturnType<MessagePool['pending']> {
		return this.#isHeadPartial ? this.#pendingAtPartial : this.pool.pending();
	}

	#revertPartial(): readonly HeadEvent[] {
		const depth = this.#isHeadPartial ? 1 : 0;
		this.#isHeadPartial = false;
		return this.#revert(depth);
	}

	#revert(depth: number): readonly HeadEvent[] {
		return this.chain.revert(depth).map((node) => {
			for (const pool of this.#pools()) pool.reverted(node);
			return { type: 'revert', node };
		});
	}

	#adopt(node: TipSetNode): HeadEvent {
		this.statistics.addPruned(this.chain.adopt(node));
		this.#headAtMs = this.#clock.now();
		for (const pool of this.#pools()) pool.applied(node);
		return { type: 'apply', node };
	}

	#announce(events: readonly HeadEvent[]): void {
		for (const listener of this.#listeners) listener(events);
	}

	#serialized<T>(change: () => Promise<T>): Promise<T> {
		const turn = this.#queue.then(change);
		// A failure is reported to its own caller and must not block the next change.
		this.#queue = turn.catch(() => undefined);
		return turn;
	}
}
