/** Finds the partitions for which another system's proof is on its way to the chain. Standby mode leaves those alone. */
import { minerAddress } from '../../../codec/chain/address.ts';
import { minerMethod, provenPartitions } from '../../../codec/chain/miner-params.ts';
import type { ChainView } from '../../../core/api.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { TipSet } from '../../../domain/chain/chain.ts';
import type { Message, SignedMessage } from '../../../domain/chain/message.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { leastStandbyEpochs } from '../../../domain/modes/standby.ts';
import type { Challenge } from '../../../domain/work.ts';
import type { Chain } from '../../../ports/chain.ts';
import { LastingError } from '../../../ports/lasting-error.ts';
import type { Log } from '../../../ports/log.ts';

interface Reading {
	readonly close: number;
	readonly epoch: number;
	readonly pending: Bitfield;
	/** What was pending at the previous head. */
	readonly before: Bitfield;
}

export class PendingPosts {
	readonly #chain: Chain;
	readonly #readError: LastingError;
	readonly #last = new Map<ActorId, Reading>();

	constructor(chain: Chain, log: Log) {
		this.#chain = chain;
		this.#readError = new LastingError(log, 'cannot read the pending proofs of a miner in standby mode');
	}

	/**
	 * Returns partitions of the open deadline. A message leaves the mpool one tipset before the state shows its proof, so
	 * it counts for one more head. Returns undefined if the mpool is unreadable, or if standby has nothing to send yet.
	 * `sharedMpool` is the mpool that all miners share, unless that read failed.
	 */
	async read(
		view: ChainView,
		beforeCloseEpochs: number,
		head: TipSet,
		sharedMpool?: readonly SignedMessage[],
	): Promise<Bitfield | undefined> {
		const { miner, epoch, challenges, isSlow } = view;
		const open = challenges.find(({ due, posted }) => due.some(({ partition }) => posted?.has(partition) === false));
		if (open === undefined) return undefined;
		const { close } = open.challenge;
		const sendEpoch = close - Math.max(beforeCloseEpochs, leastStandbyEpochs(view, open.due.length));
		// On a slow full node, the newest view may be several epochs old.
		if (!isSlow && epoch < sendEpoch - 1) return undefined;
		try {
			const messages = sharedMpool ?? (await this.#chain.pending([minerAddress(miner)]));
			const pending = Bitfield.of((await proofsInMpool(this.#chain, messages, open.challenge, head)).keys());
			const last = this.#last.get(miner);
			// An epoch can be read several times, and each of those readings must keep what the previous epoch saw.
			let before = Bitfield.empty;
			if (last?.close === close) before = last.epoch === epoch ? last.before : last.pending;
			this.#last.set(miner, { close, epoch, pending, before });
			this.#readError.succeeded(miner);
			return pending.union(before);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#readError.failed(error, { miner, code: error.code }, miner);
			return undefined;
		}
	}
}

/** By partition. Anyone can send a message to the miner, so only those from its own addresses count. */
export async function proofsInMpool(
	chain: Chain,
	mpool: readonly SignedMessage[],
	{ miner, deadline }: Challenge,
	{ key }: TipSet,
): Promise<ReadonlyMap<number, Message>> {
	const proofs = new Map<number, Message>();
	const messages = mpool
		.map(({ message }) => message)
		.filter(({ to, method }) => to === minerAddress(miner) && method === minerMethod.submitWindowedPoSt);
	if (messages.length === 0) return proofs;
	const { owner, worker, controlAddresses } = await chain.minerInfo(miner, key);
	for (const [from, sent] of Map.groupBy(messages, (message) => message.from)) {
		if (![owner, worker, ...controlAddresses].includes(await chain.lookupId(from, key))) continue;
		for (const message of sent)
			for (const index of provenPartitions(message.params, deadline)) proofs.set(index, message);
	}
	return proofs;
}
