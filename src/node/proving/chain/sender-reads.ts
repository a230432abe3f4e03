/**
 * Decides whose account the follower reads at a head, so that dozens of miners do not each cost a call per head.
 *
 * A miner is idle if it has nothing to prove and no message on its way. Otherwise its sender is busy, and is read at
 * every head. The other senders are read in rotation. Between its turns a sender is resting: its last balance and nonce
 * are used again.
 *
 * A degraded full node may have no time for even one call per miner and head. The follower then skips a miner for which
 * nothing is due yet, and so keeps the queue short for those that have a proof to send.
 */
import type { ChainView } from '../../../core/api.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { RosterMiner } from '../../../domain/roster.ts';

/** Senders with nothing to send whose balance is read at one head. They are read in rotation. */
export const IDLE_SENDERS_PER_HEAD = 4;

/** On a degraded full node, a miner for which nothing is due is read once in this many epochs. */
const SKIP_EPOCHS = 8;

export interface HeadReads {
	/** Senders whose nonce in the mpool matters. */
	readonly busy: ReadonlySet<string>;
	/** Senders whose last balance and nonce are used again. */
	readonly resting: ReadonlySet<string>;
}

export class SenderReads {
	readonly #hasMessages: (miner: ActorId) => boolean;
	/** The sender of each miner whose last view was idle. */
	readonly #idle = new Map<ActorId, string>();
	/** The epoch from which each miner needs a new view, as of its last one. */
	readonly #dueEpochs = new Map<ActorId, number>();
	/** The position among the senders at which the rotation continues. */
	#next = 0;

	constructor(hasMessages: (miner: ActorId) => boolean) {
		this.#hasMessages = hasMessages;
	}

	/** Call this once per head. */
	planHead(miners: readonly RosterMiner[]): HeadReads {
		const all = [...new Set(miners.map(({ sender }) => sender))];
		const busy = new Set(miners.filter((one) => this.isBusy(one)).map(({ sender }) => sender));
		const rotated = [...all.slice(this.#next), ...all].slice(0, IDLE_SENDERS_PER_HEAD);
		this.#next = (this.#next + IDLE_SENDERS_PER_HEAD) % (all.length || 1);
		return { busy, resting: new Set(all.filter((sender) => !busy.has(sender) && !rotated.includes(sender))) };
	}

	isBusy({ miner, sender }: RosterMiner): boolean {
		return this.#idle.get(miner) !== sender || this.#hasMessages(miner);
	}

	/** True if nothing has become due for the miner since its last view. */
	maySkip(miner: ActorId, epoch: number): boolean {
		return epoch < (this.#dueEpochs.get(miner) ?? epoch) && !this.#hasMessages(miner);
	}

	/** Remembers and returns whether the miner has nothing to prove and its sender has no pending message. */
	noteIdle({ miner, epoch, challenges, sender }: ChainView): boolean {
		const unposted = challenges.filter(({ due, posted }) => due.some(({ partition }) => !posted?.has(partition)));
		const hasMessageOnItsWay = Boolean(sender.pool?.length) || sender.nonce !== sender.actor?.nonce;
		const last = challenges.at(-1)?.challenge;
		const nextChallenge = last === undefined ? epoch : last.challenge + (last.close - last.open);
		const dueEpoch = Math.min(epoch + SKIP_EPOCHS, nextChallenge, ...unposted.map(({ challenge }) => challenge.open));
		this.#dueEpochs.set(miner, hasMessageOnItsWay ? epoch : dueEpoch);
		const isIdle = unposted.length === 0 && !hasMessageOnItsWay;
		if (isIdle) this.#idle.set(miner, sender.address);
		else this.#idle.delete(miner);
		return isIdle;
	}

	/** Every sender is read at the next head. */
	wakeAll(): void {
		this.#idle.clear();
	}
}
