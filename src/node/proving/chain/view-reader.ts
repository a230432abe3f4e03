/**
 * Reads the core's view of one miner at one tipset: its active deadlines with their due partitions, and its sender's
 * balance, nonce and pending messages. follower.ts calls `readPool` once per head, and then `ViewReader` for each
 * miner.
 */

import { encodeSignedMessage, signedMessageCid } from '../../../codec/chain/message.ts';
import { decodeMinerCall } from '../../../codec/chain/miner-params.ts';
import type { ChainView, ChallengeView, PoolMessage } from '../../../core/api.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { DeadlineState, TipSet } from '../../../domain/chain/chain.ts';
import type { MinerCall, SignedMessage } from '../../../domain/chain/message.ts';
import { expected, isPosterError, type PosterError } from '../../../domain/errors.ts';
import type { ActorId, AttoFil } from '../../../domain/ids.ts';
import { type PoStProofType, requireKnownProofType } from '../../../domain/proofs/proof.ts';
import type { Chain } from '../../../ports/chain.ts';
import { type DeadlineWindow, dueDeadlines } from './due-deadlines.ts';
import type { DuePartitions } from './due-partitions.ts';
import { marketPremiumOf } from './market.ts';
import type { SenderCheck } from './sender-check.ts';

export interface ViewQuery {
	readonly miner: ActorId;
	/** Key address that sends for the miner. */
	readonly sender: string;
	readonly head: TipSet;
	/** Use the sender's last balance and nonce instead of reading them. */
	readonly isResting?: boolean;
	readonly isSlow?: boolean;
	/** The mpool for all senders. It is empty on a node that does not submit, and null if the read failed. */
	readonly pool: Promise<PoolRead | null>;
}

/** The mpool's messages from and to the mesh's addresses. */
export interface Queue {
	readonly messages: readonly SignedMessage[];
	/** MpoolGetNonce by sender, for the calls that succeeded. */
	readonly nextNonces: ReadonlyMap<string, number>;
}

export interface PoolRead extends Queue {
	readonly marketPremium?: AttoFil | undefined;
	/** Why one of the two reads of the market failed. */
	readonly marketError?: PosterError | undefined;
}

export const EMPTY_POOL: PoolRead = { messages: [], nextNonces: new Map() };

/** Reads nonces before messages, so a message that arrives between the reads counts as pending and never as landed. */
export async function readQueue(chain: Chain, addresses: readonly string[], busy: readonly string[]): Promise<Queue> {
	const nextNonces = new Map<string, number>();
	const nonces = busy.map(async (sender) => {
		const nonce = await nextNonceOf(chain, sender);
		if (nonce !== null) nextNonces.set(sender, nonce);
	});
	await Promise.all(nonces);
	return { messages: await chain.pending(addresses), nextNonces };
}

/**
 * Adds the head's market premium to the queue, and removes the head's messages from it. Lotus's mpool follows the head
 * 2 to 6 s late (`chain/messagepool/provider.go`), and a message that looks pending near the close would be replaced.
 */
export async function readPool(
	chain: Chain,
	senders: readonly string[],
	head: TipSet,
	busy = senders,
	queue: Promise<Queue> = readQueue(chain, senders, busy),
): Promise<PoolRead> {
	const [read, estimate, included] = await Promise.all([
		queue,
		chain.marketPremium(senders[0] ?? '', head.key).catch(expected),
		// The head's messages matter only to a sender that has something to send.
		busy.length === 0 ? [] : chain.includedGas(head.key).catch(expected),
	]);
	const marketPremium = marketPremiumOf(
		isPosterError(estimate) ? undefined : estimate,
		isPosterError(included) ? undefined : included,
		head.parentBaseFee,
	);
	const marketError = [estimate, included].find((answer) => isPosterError(answer));
	const landed = new Set(isPosterError(included) ? [] : included.map(({ cid }) => cid));
	const messages =
		landed.size === 0 ? read.messages : read.messages.filter((one) => !landed.has(signedMessageCid(one)));
	return { ...read, messages, marketPremium, marketError };
}

export class ViewReader {
	readonly #chain: Chain;
	readonly #partitions: DuePartitions;
	readonly #senders: SenderCheck;

	constructor(chain: Chain, partitions: DuePartitions, senders: SenderCheck) {
		this.#chain = chain;
		this.#partitions = partitions;
		this.#senders = senders;
	}

	/** A busy mpool and a large deadline each take seconds, so they are read concurrently. */
	async read(query: ViewQuery): Promise<ChainView> {
		const { sender } = query;
		const [view, mpool] = await Promise.all([this.#readState(query), query.pool]);
		const pool = mpool && poolOf(sender, mpool.messages);
		const nonce = nonceAfter(view.sender.nonce, mpool?.nextNonces.get(sender), pool);
		const marketPremium = mpool?.marketPremium;
		return { ...view, sender: { ...view.sender, nonce, pool }, ...(marketPremium !== undefined && { marketPremium }) };
	}

	async #readState({ miner, sender, head, isResting = false, isSlow }: ViewQuery): Promise<ChainView> {
		const at = head.key;
		const info = await this.#chain.provingDeadline(miner, at);
		const windows = dueDeadlines(info);
		const { periodStart } = info;
		const [{ fault, ...actor }, { windowPoStProofType: proofType }, deadlines] = await Promise.all([
			this.#senders.read({ miner, sender, periodStart, at, baseFee: head.parentBaseFee, isResting }),
			// A network upgrade can change the proof type at any head. The state cache keeps this read cheap.
			this.#chain.minerInfo(miner, at),
			windows.length === 0 ? [] : this.#chain.deadlines(miner, at),
		]);
		requireKnownProofType(proofType);
		const challenges: ChallengeView[] = [];
		for (const window of windows) {
			challenges.push(await this.#readChallenge(miner, window, proofType, deadlines, head));
		}
		const maxFee = this.#senders.maxFee(miner);
		const oldest = windows[0];
		if (oldest !== undefined) this.#partitions.forget(miner, oldest.open);
		return {
			miner,
			epoch: head.height,
			challenges,
			sender: { address: sender, nonce: actor.nonce, actor, fault, pool: null, ...(maxFee && { maxFee }) },
			baseFee: head.parentBaseFee,
			...(isSlow && { isSlow }),
		};
	}

	async #readChallenge(
		miner: ActorId,
		window: DeadlineWindow,
		proofType: PoStProofType,
		deadlines: readonly DeadlineState[],
		head: TipSet,
	): Promise<ChallengeView> {
		const isOpen = window.open <= head.height;
		const posted = isOpen ? (deadlines[window.deadline]?.postSubmissions ?? Bitfield.empty) : null;
		const query = {
			miner,
			deadline: window.deadline,
			openEpoch: window.open,
			posted: posted ?? Bitfield.empty,
			at: head.key,
		};
		const [due, randomness] = await Promise.all([
			this.#partitions.read(query),
			this.#chain.postRandomness(miner, window.challenge, head.key),
		]);
		const challenge = { kind: 'post', nonce: 0, miner, ...window, randomness, proofType } as const;
		return { challenge, due, posted, ...this.#partitions.sectorSets(query, due) };
	}
}

/**
 * The sender's nonce after the head's messages have run. The state at a tipset does not include that tipset's messages,
 * so the actor's nonce (`atHead`) may be behind. The lowest pending nonce is up to date, and so is MpoolGetNonce
 * (`next`) if nothing is pending.
 *
 * Example: the head includes nonce 7, and 8 is pending. `atHead` is 7, `next` is 9, and the result is 8.
 */
function nonceAfter(atHead: number, next: number | undefined, pool: readonly PoolMessage[] | null): number {
	if (next === undefined || pool === null) return atHead;
	return Math.max(atHead, Math.min(next, pool[0]?.signed.message.nonce ?? next));
}

/** Returns null if the call fails. The actor state shows the nonce one tipset later. */
export async function nextNonceOf(chain: Chain, sender: string): Promise<number | null> {
	try {
		return await chain.nextNonce(sender);
	} catch (error) {
		if (isPosterError(error)) return null;
		throw error;
	}
}

export function poolOf(sender: string, pool: readonly SignedMessage[]): readonly PoolMessage[] {
	return pool
		.filter(({ message }) => message.from === sender)
		.map(poolMessage)
		.sort(byNonce);
}

function poolMessage(signed: SignedMessage): PoolMessage {
	return {
		cid: signedMessageCid(signed),
		bytes: encodeSignedMessage(signed),
		signed,
		call: callOf(signed),
	};
}

/** Returns null for other kinds of message. The core still needs to know that they use a nonce. */
function callOf({ message }: SignedMessage): MinerCall | null {
	try {
		return decodeMinerCall(message.method, message.params);
	} catch (error) {
		if (isPosterError(error, 'bad-params', 'bad-cbor', 'bad-bitfield')) return null;
		throw error;
	}
}

function byNonce(a: PoolMessage, b: PoolMessage): number {
	return a.signed.message.nonce - b.signed.message.nonce || (a.cid < b.cid ? -1 : 1);
}
