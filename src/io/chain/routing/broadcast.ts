/**
 * Pushes each message through every full node, because one that accepts a message may fail to spread it.
 *
 * `push` sends a message to all of them at once. `repeat` later sends it again to those that failed. The followed node
 * is the one from which this process reads the chain and the mpool (`Failover.current`).
 */
import { cidFromJson, signedMessageToJson } from '../../../codec/chain/lotus-json.ts';
import { signedMessageCid } from '../../../codec/chain/message.ts';
import type { Message, SignedMessage } from '../../../domain/chain/message.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { CidText } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import { ask } from '../calls/ask.ts';
import type { RpcEndpoint } from '../calls/rpc-endpoint.ts';
import { badResponse, isRpcError, mostInformative } from '../rpc/errors.ts';
import type { Failover } from './failover.ts';

/** Pushed messages for which the node remembers which full nodes have accepted them. */
const PUSHED_MESSAGES = 4096;
/** Each text is that of Lotus and Venus (`messagepool.go`), then that of Forest (`src/message_pool/errors.rs`). */
const ALREADY_POOLED = /message with nonce already exists|already in mempool/;
const OUTBID = /replace by fee has too low GasPremium|gas price is lower than min gas price/;

/**
 * The full nodes to which one message was sent, each with the error of its last push. Undefined means that
 * `repeat` need not send it there: the node has the message, or a push to it is under way.
 */
type Offers = Map<RpcEndpoint, unknown>;

export class Broadcast {
	readonly #failover: Failover;
	readonly #ports: { readonly clock: Clock; readonly log: Log };
	readonly #signal: AbortSignal;
	/** The most recently pushed messages, oldest first. */
	readonly #pushed = new Map<CidText, Offers>();

	constructor(failover: Failover, ports: { readonly clock: Clock; readonly log: Log }, signal: AbortSignal) {
		this.#failover = failover;
		this.#ports = ports;
		this.#signal = signal;
	}

	/** Succeeds as soon as one full node has the message. If all refuse it, the followed node's reason counts first. */
	async push(signed: SignedMessage): Promise<CidText> {
		const cid = signedMessageCid(signed);
		const offers = this.#offersOf(cid);
		const { endpoints, usable, current } = this.#failover;
		const accepted = Promise.withResolvers<boolean>();
		const refused = Promise.withResolvers<void>();
		const errors = new Map<RpcEndpoint, unknown>();
		const sends = endpoints.map(async (endpoint) => {
			const error = await this.#send(endpoint, signed, offers);
			errors.set(endpoint, error);
			// The answer of a node on a lighter fork says nothing about the real chain.
			if (!usable.includes(endpoint)) return;
			if (error === undefined) accepted.resolve(true);
			else if (isPosterError(error, 'chain-rpc', 'chain-outbid')) refused.resolve();
		});
		const finished = new AbortController();
		// Once one full node has refused the message, we wait only briefly for the others, because they may hang.
		const grace = refused.promise.then(() => this.#ports.clock.sleep(limits.chainOthersMs, finished.signal));
		const isAccepted = (await Promise.race([accepted.promise, grace, Promise.all(sends)])) === true;
		finished.abort();
		// The followed node has another message at this nonce. We report that even if another full node accepted ours: the
		// network may have the other message, and then only a higher premium helps.
		const followedError = offers.get(current);
		if (isPosterError(followedError, 'chain-outbid')) throw followedError;
		if (isAccepted) return cid;
		throw mostInformative(usable.flatMap((endpoint) => errors.get(endpoint) ?? []));
	}

	/**
	 * Runs after each read of the followed node's mpool. The core does not push a message again while that mpool shows
	 * it, but another full node may have refused it, or may have been added since. So we offer it to those in the
	 * background. A message that this process never pushed is offered only if `mayRelay` allows it.
	 */
	repeat(pending: readonly SignedMessage[], mayRelay: (message: Message) => boolean): void {
		const { endpoints, current } = this.#failover;
		for (const signed of pending) {
			const cid = signedMessageCid(signed);
			if (!this.#pushed.has(cid) && !mayRelay(signed.message)) continue;
			const offers = this.#offersOf(cid);
			for (const endpoint of endpoints) {
				const hasFailed = offers.get(endpoint) !== undefined;
				const needsFirstOffer = !offers.has(endpoint) && endpoint !== current;
				offers.set(endpoint, undefined);
				if (hasFailed || needsFirstOffer) void this.#send(endpoint, signed, offers);
			}
		}
	}

	/** Creates the message's entry if it has none, and drops the full nodes that a reload has removed. */
	#offersOf(cid: CidText): Offers {
		const offers: Offers = this.#pushed.get(cid) ?? new Map();
		setBounded(this.#pushed, cid, offers, PUSHED_MESSAGES);
		for (const endpoint of offers.keys()) if (!this.#failover.endpoints.includes(endpoint)) offers.delete(endpoint);
		return offers;
	}

	/** Returns the error, if any, and records it in `offers`. */
	async #send(endpoint: RpcEndpoint, signed: SignedMessage, offers: Offers): Promise<unknown> {
		const method = 'MpoolPush';
		const cid = signedMessageCid(signed);
		const request = {
			method,
			params: [signedMessageToJson(signed)],
			read: (result: unknown) => cidFromJson(result, 'message CID'),
		} as const;
		if (!offers.has(endpoint)) offers.set(endpoint, undefined);
		try {
			const answer = await this.#failover.use(endpoint, () => ask(endpoint, request, this.#signal));
			if (answer !== cid) throw badResponse(method, `${answer} is not the CID of the message that was pushed`);
		} catch (error) {
			if (!isRpcError(error, ALREADY_POOLED)) {
				this.#ports.log.debug({ url: endpoint.url, cid, error }, 'a full node did not accept a message');
				offers.set(endpoint, isRpcError(error, OUTBID) ? outbid(error) : error);
				return offers.get(endpoint);
			}
		}
		offers.set(endpoint, undefined);
		return undefined;
	}
}

function outbid(cause: PosterError): PosterError {
	const advice = 'Replace it with a higher premium, or wait for the pending message with the same nonce.';
	return new PosterError('chain-outbid', cause.message, { cause, meta: cause.meta, advice });
}
