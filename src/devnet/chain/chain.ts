/**
 * Builds and reverts tipsets on request, without a clock or I/O. The seed and the messages determine the whole chain.
 *
 * In the embedded chain, a `node` of type `TipSetNode` is a tipset, and a `world` is the state of all actors.
 */

import type { Message, SignedMessage } from '../../domain/chain/message.ts';
import { assert, isPosterError } from '../../domain/errors.ts';
import { type CidText, cidText, epoch, type Hex32 } from '../../domain/ids.ts';
import type { Amendment } from '../actor/amend.ts';
import { type Applied, applyMessage } from '../actor/apply.ts';
import type { CallContext } from '../actor/context.ts';
import { endEpoch } from '../actor/cron.ts';
import type { ChainEvent } from '../actor/events.ts';
import type { StateTree } from '../actor/state.ts';
import type { Policy } from '../policy.ts';
import { effectivePremium, nextBaseFee, percentilePremium } from './base-fee.ts';
import { type BlockHeader, blockCid, link, listCid } from './block.ts';
import { beaconEntry, digestOf, draw, drawTag, filler, int64, postChallenge, ticketOf } from './randomness.ts';
import { ancestry, competingBids, type Executed, type TipSetNode, tipSetAt } from './tipset.ts';

/**
 * Tipset count that triggers pruning, and the count that remains. The latter exceeds a proving period plus finality.
 */
export const DEVNET_TIP_SETS = 4400;
const DEVNET_TIP_SETS_KEPT = 4000;

export interface ChainOptions {
	readonly seed: string;
	readonly policy: Policy;
	readonly startEpoch: number;
	readonly baseFee: bigint;
	/** Unix seconds of the first tipset. */
	readonly genesisTimestamp: number;
	readonly epochMs: number;
	readonly world: StateTree;
	readonly verify: CallContext['verify'];
}

/** A message and its on-chain CID. */
export interface PendingMessage {
	readonly signed: SignedMessage;
	readonly cid: CidText;
}

/** `deferred` lists messages that stay in the mpool because the verifier was unavailable. */
export interface Built {
	readonly node: TipSetNode;
	readonly deferred: readonly { readonly cid: CidText; readonly cause: unknown }[];
}

const FIRST_PARENT = cidText('bafyreiaqpwbbyjo4a42saasj36kkrpv4tsherf2e7bvezkert2a7dhonoi');
/** The BLS aggregate of no signatures: the point at infinity. */
const NO_AGGREGATE = { type: 2, data: Uint8Array.of(0xc0, ...new Uint8Array(95)) };
/** Blocks are made by this system address, because elections are not simulated. */
const BLOCK_MINER = 'f099';

export class Chain {
	readonly genesis: TipSetNode;
	/** While this is set, synthetic messages with this premium fill every new block. */
	competingPremium: bigint | undefined;
	/** The miners of chosen heights' blocks. */
	readonly winners = new Map<number, string>();
	/** In elections the network has this many times the miners' power. The rest belongs to the author of the other blocks. */
	networkPowerFactor = 1_000_000n;
	readonly #options: ChainOptions;
	readonly #byCid = new Map<CidText, TipSetNode>();
	#head: TipSetNode;
	/** Grows with every reorg, so that the new tipsets differ from the reverted ones. */
	#fork = 0;
	#pinnedBaseFee: bigint | undefined;
	readonly #amendments: Amendment[] = [];

	constructor(options: ChainOptions) {
		this.#options = options;
		this.genesis = this.#finishTipSet({
			parent: undefined,
			height: options.startEpoch,
			executed: [],
			world: options.world,
		});
		this.#head = this.genesis;
	}

	get head(): TipSetNode {
		return this.#head;
	}

	get policy(): Policy {
		return this.#options.policy;
	}

	get seed(): string {
		return this.#options.seed;
	}

	byCid(cid: CidText): TipSetNode | undefined {
		return this.#byCid.get(cid);
	}

	/** Base fee of the tipset that follows `node`. */
	baseFeeAfter(node: TipSetNode): bigint {
		if (this.#pinnedBaseFee !== undefined) return this.#pinnedBaseFee;
		const baseFee = node.header.parentBaseFee;
		const bids = node.executed.map(({ signed: { message } }) => ({
			gasPremium: effectivePremium(message, baseFee),
			gasLimit: message.gasLimit,
		}));
		return nextBaseFee(baseFee, percentilePremium([...bids, ...competingBids(node)]));
	}

	/** Fixes the base fee of all later tipsets. Undefined lets it float again. */
	pinBaseFee(baseFee: bigint | undefined): void {
		this.#pinnedBaseFee = baseFee;
	}

	/** Applies the change at the start of the next tipset. Throws at once if it does not apply to the head. */
	amend(amendment: Amendment): void {
		amendment(this.#head.after);
		this.#amendments.push(amendment);
	}

	/** State in which the next tipset's messages will run, `nulls` null rounds later. */
	worldAfter(node: TipSetNode, nulls: number): { readonly world: StateTree; readonly events: readonly ChainEvent[] } {
		let { after: world } = node;
		const events: ChainEvent[] = [];
		for (let height = node.height + 1; height <= node.height + nulls; height++) {
			const ended = endEpoch(this.policy, world, height);
			world = ended.world;
			events.push(...ended.missed.map((missed) => ({ kind: 'missed' as const, ...missed })));
		}
		return { world, events };
	}

	/** Builds a tipset on the head. Call `adopt` to make it the new head. */
	async build(messages: readonly PendingMessage[], nulls: number): Promise<Built> {
		const parent = this.#head;
		const height = parent.height + nulls + 1;
		const ticket = ticketOf(this.seed, parent.header.ticket, height, this.#fork);
		const context = this.#context(height, (at) => (at > parent.height ? ticket : this.ticket(parent, at)));
		const baseFee = this.baseFeeAfter(parent);
		const afterNullRounds = this.worldAfter(parent, nulls);
		const events = [...afterNullRounds.events];
		const executed: Executed[] = [];
		const deferred: { cid: CidText; cause: unknown }[] = [];
		let world = this.#amendments.splice(0).reduce((before, amendment) => amendment(before), afterNullRounds.world);
		const deferredSenders = new Set<string>();
		for (const { signed, cid } of messages) {
			// A deferred message also defers its sender's later nonces.
			if (deferredSenders.has(signed.message.from)) continue;
			try {
				const applied = await applyMessage(context, world, signed.message, baseFee);
				world = applied.world;
				if (applied.event !== undefined) events.push(applied.event);
				executed.push({ signed, cid, receipt: applied.receipt });
			} catch (cause) {
				if (!isPosterError(cause, 'verifier-no-key', 'verifier-unavailable')) throw cause;
				deferred.push({ cid, cause });
				deferredSenders.add(signed.message.from);
			}
		}
		assert(this.#head === parent, 'tipsets are built one after another');
		return { node: this.#finishTipSet({ parent, height, executed, world, ticket, events }), deferred };
	}

	/** Builds the next tipset as a full node sees it before the blocks with messages arrive. */
	buildPartial(nulls: number): TipSetNode {
		const parent = this.#head;
		const height = parent.height + nulls + 1;
		const ticket = ticketOf(this.seed, parent.header.ticket, height, this.#fork);
		return this.#finishTipSet({ parent, height, executed: [], ticket, ...this.worldAfter(parent, nulls) });
	}

	/** Makes a built tipset the head. Returns any pruned tipsets, oldest first. */
	adopt(node: TipSetNode): readonly TipSetNode[] {
		assert(node.parent === this.#head, 'a tipset extends the head');
		this.#head = node;
		this.#byCid.set(node.cid, node);
		return this.#prune();
	}

	/** Reverts up to `depth` tipsets and returns them, newest first. */
	revert(depth: number): readonly TipSetNode[] {
		const reverted: TipSetNode[] = [];
		while (reverted.length < depth && this.#head.parent !== undefined) {
			reverted.push(this.#head);
			this.#head = this.#head.parent;
		}
		if (reverted.length > 0) this.#fork++;
		return reverted;
	}

	/** Ticket that commit randomness of an epoch is drawn from, as seen from `node`. */
	ticket(node: TipSetNode, at: number): Uint8Array {
		return tipSetAt(node, at, 'after').header.ticket;
	}

	/** Simulates a message at a tipset's epoch without changing the chain. */
	try(node: TipSetNode, world: StateTree, message: Message): Promise<Applied> {
		return applyMessage(
			this.#context(node.height, (at) => this.ticket(node, at)),
			world,
			message,
		);
	}

	#context(height: number, ticket: (at: number) => Uint8Array): Omit<CallContext, 'caller'> {
		const { policy, seed, verify } = this.#options;
		return {
			policy,
			epoch: epoch(height),
			verify,
			commitRandomness: (at): Hex32 => draw(drawTag.postCommit, digestOf(ticket(at)), at, new Uint8Array()),
			postChallenge: (miner, challengeEpoch) => postChallenge(seed, miner, challengeEpoch),
		};
	}

	/** Completes a tipset whose messages have run: builds its header, and runs the cron of its epoch. */
	#finishTipSet(content: {
		readonly parent: TipSetNode | undefined;
		readonly height: number;
		readonly executed: readonly Executed[];
		readonly world: StateTree;
		readonly ticket?: Uint8Array;
		readonly events?: readonly ChainEvent[];
	}): TipSetNode {
		const { parent, height, executed, world } = content;
		const header = this.#header(parent, height, executed, content.ticket);
		const cid = blockCid(header);
		const ended = parent === undefined ? { world, missed: [] } : endEpoch(this.policy, world, height);
		const node: TipSetNode = {
			cid,
			key: [cid],
			height: epoch(height),
			header,
			executed,
			competingPremium: this.competingPremium,
			before: parent?.after ?? world,
			executedWorld: world,
			after: ended.world,
			events: [...(content.events ?? []), ...ended.missed.map((missed) => ({ kind: 'missed' as const, ...missed }))],
			parent,
		};
		if (parent === undefined) this.#byCid.set(cid, node);
		return node;
	}

	#header(
		parent: TipSetNode | undefined,
		height: number,
		executed: readonly Executed[],
		ticket: Uint8Array = filler(this.seed, 'genesis'),
	): BlockHeader {
		const { startEpoch, genesisTimestamp, epochMs, baseFee } = this.#options;
		const beaconEntries = [];
		for (let at = (parent?.height ?? height - 1) + 1; at <= height; at++)
			beaconEntries.push(beaconEntry(this.seed, at));
		const receipts = listCid(parent?.executed.map(({ receipt }) => [receipt.exitCode, receipt.gasUsed]) ?? []);
		return {
			miner: this.winners.get(height) ?? BLOCK_MINER,
			ticket,
			electionProof: { winCount: 1, vrfProof: filler(this.seed, 'election', ticket) },
			beaconEntries,
			winPostProofs: [{ type: 0, bytes: new TextEncoder().encode('valid proof') }],
			parents: parent?.key ?? [FIRST_PARENT],
			parentWeight: parent === undefined ? 0n : parent.header.parentWeight + 1000n,
			height,
			// A hash chain over all receipts stands in for the state root.
			parentStateRoot: listCid(parent === undefined ? [] : [link(parent.header.parentStateRoot), link(receipts)]),
			parentMessageReceipts: receipts,
			messages: listCid(executed.map(({ cid }) => link(cid))),
			blsAggregate: NO_AGGREGATE,
			timestamp: genesisTimestamp + Math.floor(((height - startEpoch) * epochMs) / 1000),
			blockSignature: { type: 2, data: filler(this.seed, 'block', ticket, int64(height)) },
			forkSignaling: 0,
			parentBaseFee: parent === undefined ? baseFee : this.baseFeeAfter(parent),
		};
	}

	/** Drops the oldest tipsets to bound memory. */
	#prune(): readonly TipSetNode[] {
		if (this.#byCid.size <= DEVNET_TIP_SETS) return [];
		const newestFirst = [...ancestry(this.#head)];
		const kept = newestFirst.slice(0, DEVNET_TIP_SETS_KEPT);
		const oldest = kept.at(-1) as TipSetNode;
		oldest.parent = undefined;
		this.#byCid.clear();
		for (const node of kept) this.#byCid.set(node.cid, node);
		this.#byCid.set(this.genesis.cid, this.genesis);
		return newestFirst.slice(DEVNET_TIP_SETS_KEPT).reverse();
	}
}
