/**
 * Follows the full node's heads and gives the core one view per miner and head. A full node outage does not stop
 * proving: the core keeps its last views and learns that they are stale. An error for one miner does not affect the
 * others.
 *
 * A view is what the core needs to know of one miner at one head (view-reader.ts). Three loops run side by side:
 * `#listen` receives heads, `#pollWhileQuiet` notices a hung full node, and `#readViews` reads the views. To spare the
 * full node, less is read for miners with nothing to send. sender-reads.ts defines busy, idle and resting.
 */

import { raceSignal } from 'race-signal';
import { minerAddress } from '../../../codec/chain/address.ts';
import type { Event } from '../../../core/api.ts';
import type { TipSet } from '../../../domain/chain/chain.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { ActorId, MonoMs } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { hasSender, type RosterMiner } from '../../../domain/roster.ts';
import type { Fault } from '../../../io/chain/calls/health.ts';
import type { Chain } from '../../../ports/chain.ts';
import { LastingError } from '../../../ports/lasting-error.ts';
import type { Needs } from '../../base/node-base.ts';
import { type HeadReads, SenderReads } from './sender-reads.ts';
import { SharedMpool } from './shared-mpool.ts';
import { EMPTY_POOL, type PoolRead, readPool, type ViewReader } from './view-reader.ts';

/** Miners whose state is read concurrently. On a slow full node, those that start together share one read of the mpool. */
export const CHAIN_MINERS_AT_ONCE = 64;
/** Poll ChainHead after this long without contact with the full node. */
const CHAIN_SILENCE_MS = 5_000;
/** The delay before a failed read is retried. */
const CHAIN_RETRY_MS = 1_000;
/** A full node that hangs counts as lost after this long. A shorter freeze endangers no proof. */
const FREEZE_EPOCHS = 2;

export interface FollowerPorts extends Needs<'clock' | 'log' | 'metrics'> {
	readonly chain: Chain;
}

export interface FollowerOptions {
	readonly views: Pick<ViewReader, 'read'>;
	/** The miners that the current roster assigns to this node. */
	readonly miners: () => readonly RosterMiner[];
	/** Only a submitter reads the mpool. */
	readonly readsPool: boolean;
	/** True while a message for the miner has not landed. */
	readonly hasMessages?: (miner: ActorId) => boolean;
	/** The full node's block delay, or 0 if it is unknown. */
	readonly epochMs?: () => number;
	/** Undefined while some full node can serve a deadline. Reading goes on either way. */
	readonly whyNoneServes?: () => Fault | undefined;
	/** True while the full node in use is slow, limits our rate or fails some calls. */
	readonly isDegraded?: () => boolean;
	readonly enqueue: (event: Event) => void;
}

/** The mpool read that all views of one head share. */
interface SharedPoolRead {
	readonly head: TipSet;
	/** Names the miners and senders that were read. */
	readonly key: string;
	/** No miner had work, so the messages may be those of an earlier epoch. */
	readonly isIdle: boolean;
	/** Resolves to null on failure. */
	readonly pool: Promise<PoolRead | null>;
}

export class ChainFollower {
	readonly #ports: FollowerPorts;
	readonly #options: FollowerOptions;
	readonly #abort = new AbortController();
	readonly #senders: SenderReads;
	readonly #mpool: SharedMpool;
	/** Why the last attempt failed, by miner address or method. */
	readonly #errors = new Map<string, string>();
	/** Which senders are read at this head. */
	#senderPlan: (HeadReads & { readonly head: TipSet }) | undefined;
	#head: TipSet | undefined;
	#lastContactAt: MonoMs;
	#wake = Promise.withResolvers<void>();
	#poolRead: SharedPoolRead | undefined;
	/** Miners whose view is being read. */
	readonly #reading = new Set<ActorId>();
	/** The head of each miner's last view, or null if that read failed or is running. */
	readonly #viewHeads = new Map<ActorId, TipSet | null>();
	/** Unlike `#viewHeads`, this keeps its head during the next read. */
	readonly #lastViewHeads = new Map<ActorId, TipSet>();
	/** The value of `#headCount` when each miner's last read started. */
	readonly #headCountAtLastRead = new Map<ActorId, number>();
	/** These two count the heads received and the calls of `refresh`. */
	#headCount = 0;
	#refreshCount = 0;
	readonly #readError: LastingError;
	readonly #marketError: LastingError;
	#tasks: Promise<unknown> = Promise.resolve();

	constructor(ports: FollowerPorts, options: FollowerOptions) {
		this.#ports = ports;
		this.#options = options;
		this.#senders = new SenderReads(options.hasMessages ?? (() => false));
		this.#mpool = new SharedMpool(ports.chain);
		this.#readError = new LastingError(ports.log, 'cannot follow the chain');
		this.#marketError = new LastingError(ports.log, 'failed to read what other messages pay');
		this.#lastContactAt = ports.clock.now();
	}

	/** The time since the full node last answered. */
	get quietMs(): number {
		return this.#ports.clock.now() - this.#lastContactAt;
	}

	get status(): 'following' | 'lost' {
		return this.#head === undefined || this.isUnreachable ? 'lost' : 'following';
	}

	/** Unlike `status`, this is false while the first head is on its way. */
	get isUnreachable(): boolean {
		return this.error !== undefined;
	}

	/**
	 * Why no full node works. It holds no token. Missing methods and a refused token have their own alarms
	 * (full-node-checks.ts), and so has a full node that freezes briefly again and again.
	 */
	get error(): string | undefined {
		const { whyNoneServes, epochMs = () => 0 } = this.#options;
		const { error, hungMs = Infinity } = whyNoneServes?.() ?? {};
		if (error === undefined || error.meta['methods'] !== undefined || error.code === 'chain-permission')
			return undefined;
		return hungMs < FREEZE_EPOCHS * epochMs() ? undefined : error.message;
	}

	get isDegraded(): boolean {
		return this.#options.isDegraded?.() === true;
	}

	follows(id: ActorId): boolean {
		return this.#options.miners().some(({ miner }) => miner === id);
	}

	get head(): TipSet | undefined {
		return this.#head;
	}

	/** On a degraded full node, monitoring reads a miner at the head of its last view, whose answers are in the cache. */
	cheapHead(miner: ActorId): TipSet | undefined {
		return this.isDegraded ? this.#lastViewHeads.get(miner) : undefined;
	}

	/** Runs in the background. `fatal` receives unexpected errors. */
	start(fatal: (error: unknown) => void): void {
		const failed = (error: unknown): void => {
			if (!this.#abort.signal.aborted) fatal(error);
		};
		this.#tasks = Promise.all([this.#listen(), this.#pollWhileQuiet(), this.#readViews(failed)]).catch(failed);
	}

	/** Reads every miner again without waiting for the next head. */
	refresh(): void {
		for (const id of this.#viewHeads.keys()) this.#viewHeads.set(id, null);
		this.#refreshCount++;
		this.#senders.wakeAll();
		this.#senderPlan = undefined;
		this.#forgetPool();
		this.#wake.resolve();
	}

	async stop(): Promise<void> {
		this.#abort.abort();
		this.#wake.resolve();
		await this.#tasks;
	}

	/** Only the newest head matters. A miner skips the heads that arrive while its view is being read. */
	#onHead(head: TipSet): void {
		this.#head = head;
		this.#headCount++;
		this.#lastContactAt = this.#ports.clock.now();
		const errors = this.#options.miners().flatMap(({ miner }) => {
			const error = this.#errors.get(minerAddress(miner)) ?? this.#errors.get('MpoolPending');
			return error === undefined ? [] : { miner, error };
		});
		this.#options.enqueue({ type: 'head', epoch: head.height, ...(errors.length > 0 && { errors }) });
		this.#wake.resolve();
	}

	async #listen(): Promise<void> {
		for await (const changes of this.#ports.chain.heads(this.#abort.signal)) {
			const head = changes.findLast(({ type }) => type !== 'revert')?.tipSet;
			if (head !== undefined) this.#onHead(head);
		}
	}

	/** Polls ChainHead while the subscription is quiet, to distinguish a quiet chain from a hung full node. */
	async #pollWhileQuiet(): Promise<void> {
		const { clock, chain } = this.#ports;
		const { signal } = this.#abort;
		while (!signal.aborted) {
			await clock.sleep(Math.max(CHAIN_RETRY_MS, CHAIN_SILENCE_MS - this.quietMs), signal);
			if (this.quietMs < this.#silenceMs()) continue;
			await this.#attempt('ChainHead', async () => {
				const before = this.#head;
				const head = await chain.head();
				// A head that the subscription delivered during the call may be newer than the reply.
				if (this.#head === before && head.key.join() !== before?.key.join()) this.#onHead(head);
				this.#noteContact();
			});
		}
	}

	/** While no miner has anything to send, one poll between two heads is enough. */
	#silenceMs(): number {
		const { miners, epochMs = () => 0 } = this.#options;
		const isIdle = this.status === 'following' && !miners().some((one) => this.#senders.isBusy(one));
		return Math.max(CHAIN_SILENCE_MS, isIdle ? epochMs() / 2 : 0);
	}

	/** Reads miners concurrently, one view per miner at a time, so a large deadline does not delay other miners. */
	async #readViews(failed: (error: unknown) => void): Promise<void> {
		while (!this.#abort.signal.aborted) {
			await this.#wake.promise;
			this.#wake = Promise.withResolvers<void>();
			const head = this.#head;
			if (head === undefined || this.#abort.signal.aborted) continue;
			const free = CHAIN_MINERS_AT_ONCE - this.#reading.size;
			for (const next of this.#unreadMiners(head).slice(0, free)) this.#readView(next, head).catch(failed);
		}
	}

	/** The miners that have no view of this head, least recently read first. Among equals, those with work go first. */
	#unreadMiners(head: TipSet): readonly RosterMiner[] {
		const miners = this.#options.miners();
		const ids = new Set(miners.map(({ miner }) => miner));
		for (const removed of new Set(this.#viewHeads.keys()).difference(ids)) {
			this.#viewHeads.delete(removed);
			this.#lastViewHeads.delete(removed);
			this.#headCountAtLastRead.delete(removed);
		}
		const { busy } = this.#senderPlanAt(head);
		const lastRead = ({ miner }: RosterMiner): number => this.#headCountAtLastRead.get(miner) ?? 0;
		const hasWork = ({ sender }: RosterMiner): number => Number(busy.has(sender));
		return miners
			.filter(
				({ miner }) => !this.#reading.has(miner) && this.#viewHeads.get(miner) !== head && !this.#skips(miner, head),
			)
			.sort((a, b) => lastRead(a) - lastRead(b) || hasWork(b) - hasWork(a));
	}

	#skips(miner: ActorId, head: TipSet): boolean {
		const hasView = Boolean(this.#viewHeads.get(miner));
		return hasView && this.isDegraded && this.#senders.maySkip(miner, head.height);
	}

	#senderPlanAt(head: TipSet): HeadReads {
		if (this.#senderPlan?.head !== head) this.#senderPlan = { head, ...this.#senders.planHead(this.#options.miners()) };
		return this.#senderPlan;
	}

	async #readView({ miner, sender }: RosterMiner, head: TipSet): Promise<void> {
		this.#reading.add(miner);
		this.#headCountAtLastRead.set(miner, this.#headCount);
		this.#viewHeads.set(miner, null);
		// An mpool failure does not block announcements. Only signing needs the mpool.
		let pool = this.#sharedPool(head);
		const mayPoolBeOld = this.#poolRead?.isIdle === true;
		const refreshCountAtStart = this.#refreshCount;
		const hasView = await this.#attempt(`f0${miner}`, async () => {
			// A miner that skips heads could miss every turn of its sender.
			const isResting = this.#senderPlanAt(head).resting.has(sender) && !this.isDegraded;
			const query = { miner, sender, head, pool, isResting, isSlow: this.isDegraded };
			let view = await this.#options.views.read(query);
			const isIdle = this.#senders.noteIdle(view);
			if (!isIdle && (query.isResting || mayPoolBeOld)) {
				// The miner has work now, so its view needs the current balance and mpool.
				if (mayPoolBeOld) pool = this.#sharedPool(head);
				view = await this.#options.views.read({ ...query, pool, isResting: false });
			}
			this.#noteContact();
			this.#lastViewHeads.set(miner, head);
			this.#options.enqueue({ type: 'chain-view', view });
		});
		const isComplete = (await pool) !== null && hasView;
		// A refresh during the read asks for another one.
		const wasRefreshed = refreshCountAtStart !== this.#refreshCount;
		if (isComplete) this.#viewHeads.set(miner, wasRefreshed ? null : head);
		else await this.#ports.clock.sleep(CHAIN_RETRY_MS, this.#abort.signal);
		this.#reading.delete(miner);
		this.#wake.resolve();
	}

	/** Reads the mpool and the market once per head for all miners, and again if an idle read is followed by work. */
	#sharedPool(head: TipSet): Promise<PoolRead | null> {
		const miners = this.#options.miners().filter(hasSender);
		if (!this.#options.readsPool || miners.length === 0) return Promise.resolve(EMPTY_POOL);
		const key = miners.map(({ miner, sender }) => `${miner}/${sender}`).join();
		const isBusy = (one: RosterMiner): boolean => this.#senders.isBusy(one) && !this.#skips(one.miner, head);
		const busy = miners.filter(isBusy).map(({ sender }) => sender);
		const isIdle = busy.length === 0;
		const last = this.#poolRead;
		const hasNewWork = last?.isIdle === true && !isIdle;
		if (last?.head === head && last.key === key && !hasNewWork) return last.pool;
		this.#poolRead = { head, key, isIdle, pool: this.#tryReadPool(miners, [...new Set(busy)], head) };
		return this.#poolRead.pool;
	}

	#forgetPool(): void {
		this.#poolRead = undefined;
		this.#mpool.forget();
	}

	async #tryReadPool(miners: readonly RosterMiner[], busy: readonly string[], head: TipSet): Promise<PoolRead | null> {
		let pool: PoolRead | null = null;
		const senders = miners.map(({ sender }) => sender);
		// Standby mode looks for the proofs that others send to a miner.
		const addresses = [...senders, ...miners.map(({ miner }) => minerAddress(miner))];
		await this.#attempt('MpoolPending', async () => {
			const queue = this.#mpool.read({ addresses, busy, head, isDegraded: this.isDegraded });
			pool = await readPool(this.#ports.chain, senders, head, busy, queue);
			const { marketError: error } = pool;
			if (error === undefined) this.#marketError.succeeded();
			else this.#marketError.failed(error, { code: error.code });
		});
		if (pool === null) this.#forgetPool();
		return pool;
	}

	/** Returns false on failure. The other views stay valid, unless every full node is down. */
	async #attempt(what: string, run: () => Promise<void>): Promise<boolean> {
		try {
			// A hung full node must not block the release of leases at shutdown.
			await raceSignal(run(), this.#abort.signal);
			this.#errors.delete(what);
			this.#readError.succeeded(what);
			return true;
		} catch (error) {
			if (this.#abort.signal.aborted) return true;
			if (!isPosterError(error)) throw error;
			this.#ports.metrics.count('poster_chain_failed_total', { code: error.code });
			setBounded(this.#errors, what, error.message.slice(0, limits.errorChars), 2 * limits.rosterMiners);
			this.#readError.failed(error, { what, code: error.code }, what);
			if (this.#options.whyNoneServes?.()?.state === 'down') this.#invalidateViews();
			return false;
		}
	}

	#noteContact(): void {
		// The poll does not run again while heads arrive, so it cannot end its own error.
		this.#readError.succeeded('ChainHead');
		this.#lastContactAt = this.#ports.clock.now();
	}

	/** `chain-lost` invalidates every miner's view, so all of them are read again even if the head has not changed. */
	#invalidateViews(): void {
		for (const id of this.#viewHeads.keys()) this.#viewHeads.set(id, null);
		this.#forgetPool();
		this.#options.enqueue({ type: 'chain-lost' });
		this.#wake.resolve();
	}
}
