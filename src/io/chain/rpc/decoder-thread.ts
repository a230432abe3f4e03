/** The worker thread of `bulk-decoder.ts`. It decodes one response per message. */
import { parentPort } from 'node:worker_threads';
import { assert, PosterError } from '../../../domain/errors.ts';
import { type BulkResponse, decodeBulk } from './responses.ts';

/** `body` is transferred, not copied. */
export interface ReadJob extends BulkResponse {
	readonly job: number;
	readonly body: Uint8Array<ArrayBuffer>;
}

/** Structured cloning drops an error's class, so errors are sent as plain fields. */
export type ReadOutcome =
	| { readonly job: number; readonly result: unknown }
	| { readonly job: number; readonly error: Pick<PosterError, 'code' | 'message' | 'meta' | 'advice'> };

const port = parentPort;
assert(port !== null, 'the decoder runs in a worker thread');

port.on('message', ({ job, body, ...response }: ReadJob) => {
	try {
		port.postMessage({ job, result: decodeBulk(body, response) } satisfies ReadOutcome);
	} catch (error) {
		// Any other error is a bug. It terminates the thread and fails the pending calls.
		if (!(error instanceof PosterError)) throw error;
		const { code, message, meta, advice } = error;
		port.postMessage({ job, error: { code, message, meta, advice } } satisfies ReadOutcome);
	}
});
