/** Attributes a request that does not decode to the peer. Other failures in a handler are local. */
import { isPosterError, PosterError } from '../../../domain/errors.ts';

/** Runs `decode` and converts its `bad-…` errors to `stream-bad-request`. */
export function asRequest<T>(decode: () => T): T {
	try {
		return decode();
	} catch (error) {
		if (!isPosterError(error) || !error.code.startsWith('bad-')) throw error;
		throw new PosterError('stream-bad-request', error.message, { cause: error });
	}
}
