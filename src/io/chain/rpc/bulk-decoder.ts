/**
 * Decodes large responses in a worker thread. Parsing a busy mpool or the sectors of a full partition would block the
 * event loop. The decoded result is much smaller than the JSON.
 */
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { PosterError } from '../../../domain/errors.ts';
import type { ReadJob, ReadOutcome } from './decoder-thread.ts';
import { type BulkResponse, decodeBulk } from './responses.ts';

/** Larger bulk responses are decoded in a worker thread. Smaller ones parse in under 5 ms. */
export const CHAIN_INLINE_BYTES = 256 * 1024;

export class BulkDecoder {
	readonly #waiting = new Map<number, PromiseWithResolvers<unknown>>();
	#worker: Worker | undefined;
	#jobs = 0;

	/** Same result and errors as `decodeBulk`. */
	async readBulk(body: Uint8Array<ArrayBuffer>, response: BulkResponse): Promise<unknown> {
		if (body.length < CHAIN_INLINE_BYTES) return decodeBulk(body, response);
		this.#worker ??= this.#start();
		const job: ReadJob = { job: this.#jobs++, ...response, body };
		const result = Promise.withResolvers<unknown>();
		this.#waiting.set(job.job, result);
		this.#worker.ref();
		this.#worker.postMessage(job, [body.buffer]);
		return result.promise;
	}

	async close(): Promise<void> {
		await this.#worker?.terminate();
	}

	#start(): Worker {
		// The extension is .ts in a checkout and .js in the published package.
		const worker = new Worker(new URL(`./decoder-thread${extname(import.meta.url)}`, import.meta.url));
		worker.on('message', (outcome: ReadOutcome) => this.#settle(outcome));
		worker.on('error', (error) => this.#failAll(error));
		worker.on('exit', () => {
			this.#worker = undefined;
			this.#failAll(new Error('the decoder thread exited'));
		});
		return worker;
	}

	#settle(outcome: ReadOutcome): void {
		const waiting = this.#waiting.get(outcome.job);
		this.#waiting.delete(outcome.job);
		// An idle thread must not keep the process alive.
		if (this.#waiting.size === 0) this.#worker?.unref();
		if ('result' in outcome) {
			waiting?.resolve(outcome.result);
			return;
		}
		const { code, message, meta, advice } = outcome.error;
		waiting?.reject(new PosterError(code, message, { meta, advice }));
	}

	#failAll(cause: unknown): void {
		for (const { reject } of this.#waiting.values()) {
			reject(
				new PosterError('chain-bad-answer', 'a large response from the full node could not be decoded', {
					cause,
					advice: 'The decoder thread exited, usually because memory ran out. The call will be retried.',
				}),
			);
		}
		this.#waiting.clear();
	}
}
