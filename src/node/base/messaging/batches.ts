/**
 * A node with many miners sends a peer the same query for each of them, and opening a stream costs far more than such
 * an answer. So `Queries` sends the first request at once, and collects those that closely follow it into one batch. If
 * the batch brings no answer to a request, `Queries` sends that request again by itself.
 */
import { addAbortListener } from 'node:events';
import { z } from 'zod';
import { isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { bytes, list } from './bounds.ts';

/** The most requests in one batch. */
const BATCH_QUERIES = 48;
/** How long the caller collects requests after the first one. */
const BATCH_COLLECT_MS = 25;
/** How long the peer waits for a slow answer before it returns the batch without it. */
const BATCH_ANSWER_MS = 1_000;
/** Answers that are encoded or decoded in one turn of the event loop. Each can list hundreds of paths. */
const ANSWERS_PER_TURN = 2;

/** An encoded response, or null if its request must be sent by itself. */
type Answer = Uint8Array | null;
export type Send = (requests: readonly Uint8Array[]) => Promise<readonly Answer[]>;

/** The items are whole requests and responses of the query protocol. */
export const BATCH = {
	name: 'batch',
	callers: 'members',
	request: list(bytes, BATCH_QUERIES),
	response: list(z.union([bytes, z.null()]), BATCH_QUERIES),
} as const;

interface Waiting extends PromiseWithResolvers<Answer> {
	readonly request: Uint8Array;
}

export class Batches {
	/** The requests that have arrived since the last one was sent. */
	readonly #waiting = new Map<string, Waiting[]>();
	readonly #clock: Clock;

	constructor(clock: Clock) {
		this.#clock = clock;
	}

	/**
	 * Requests with the same key may share a call of `send`. Resolves with null if the caller must send the request by
	 * itself. That happens at once for the first request, which starts the collection, and for an aborted one.
	 */
	async join(key: string, request: Uint8Array, send: Send, signal: AbortSignal): Promise<Answer> {
		const waiting = this.#waiting.get(key);
		if (waiting === undefined) {
			void this.#collect(key, send);
			return null;
		}
		const answer = Promise.withResolvers<Answer>();
		waiting.push({ ...answer, request });
		using _ = addAbortListener(signal, () => answer.resolve(null));
		return await answer.promise;
	}

	async #collect(key: string, send: Send): Promise<void> {
		const waiting: Waiting[] = [];
		this.#waiting.set(key, waiting);
		await this.#clock.sleep(BATCH_COLLECT_MS);
		this.#waiting.delete(key);
		while (waiting.length > 0) void sendBatch(this.#clock, waiting.splice(0, BATCH_QUERIES), send);
	}
}

async function sendBatch(clock: Clock, batch: readonly Waiting[], send: Send): Promise<void> {
	try {
		const answers = batch.length === 1 ? [] : await send(batch.map(({ request }) => request));
		for (const [index, { resolve }] of batch.entries()) {
			if (startsTurn(index)) await clock.nextTurn();
			resolve(answers[index] ?? null);
		}
	} catch (error) {
		// These errors concern only the batch, so its requests may still succeed one by one. Any other error comes from the
		// connection, and each request would meet it too.
		const isOfBatch = isPosterError(error, 'query-too-long', 'batch-refused');
		for (const { resolve, reject } of batch) {
			if (isOfBatch) resolve(null);
			else reject(error);
		}
	}
}

/**
 * The peer's side of a batch. An answer that is late, fails or does not fit becomes null, so that one miner delays the
 * others only briefly.
 */
export async function answerBatch(
	clock: Clock,
	requests: readonly Uint8Array[],
	respond: (request: Uint8Array) => Promise<Uint8Array>,
): Promise<Answer[]> {
	const timeout = Promise.withResolvers<null>();
	let bytesLeft = limits.queryResponseBytes / 2;
	const keepIfFits = (answer: Answer): Answer => {
		bytesLeft -= answer?.length ?? 0;
		return bytesLeft >= 0 ? answer : null;
	};
	const answers: Promise<Answer>[] = [];
	for (const [index, request] of requests.entries()) {
		if (startsTurn(index)) await clock.nextTurn();
		if (bytesLeft < 0) answers.push(Promise.resolve(null));
		else answers.push(Promise.race([respond(request), timeout.promise]).then(keepIfFits, () => null));
	}
	const cancelTimeout = clock.after(BATCH_ANSWER_MS, () => timeout.resolve(null));
	return Promise.all(answers).finally(cancelTimeout);
}

function startsTurn(index: number): boolean {
	return index > 0 && index % ANSWERS_PER_TURN === 0;
}
