/** The worker thread of `bulk-decoder.ts`. It decodes one response per message. */
import { parentPort } from 'node:worker_threads';
import { assert, PosterError } from '../../domain/errors.ts';
import { bulkReaders, decodeResponse } from './responses.ts';

/** `body` is transferred, not copied. */
export interface ReadJob {
	readonly job: number;
	readonly method: string;
	readonly reader: keyof typeof bulkReaders;
	readonly senders: readonly string[];
	readonly body: Uint8Array<ArrayBuffer>;
}

/** Structured cloning drops an error's class, so errors are sent as plain fields. */
export type ReadOutcome =
	| { readonly job: number; readonly result: unknown }
	| { readonly job: number; readonly error: Pick<PosterError, 'code' | 'message' | 'meta' | 'advice'> };

const port = parentPort;
assert(port !== null, 'the decoder runs in a worker thread');

port.on('message', ({ job, method, reader, senders, body }: ReadJob) => {
	port.postMessage(outcomeOf());

	function outcomeOf(): ReadOutcome {
		try {
			return { job, result: decodeResponse(body, method, (result) => bulkReaders[reader](result, senders)) };
		} catch (error) {
			// Any other error is a bug. It terminates the thread and fails the pending calls.
			if (!(error instanceof PosterError)) throw error;
			const { code, message, meta, advice } = error;
			return { job, error: { code, message, meta, advice } };
		}
	}
});
