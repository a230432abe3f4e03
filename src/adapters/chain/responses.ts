/** Decodes JSON-RPC responses. The functions are pure so that a worker thread can run them. */
import { describeJson, readList, readObject } from '../../codec/json-read.ts';
import { pooledMessageFromJson } from '../../codec/lotus-json.ts';
import { sectorsFromJson } from '../../codec/lotus-json-state.ts';
import { minerMethod } from '../../codec/miner-params.ts';
import type { SectorOnChain } from '../../domain/chain.ts';
import { isPosterError } from '../../domain/errors.ts';
import type { SignedMessage } from '../../domain/message.ts';
import { badResponse, rpcError } from './errors.ts';

/**
 * Readers for results that grow with the chain state. A worker thread looks them up by name and posts back plain data.
 */
export const bulkReaders = {
	sectors: (result: unknown): readonly SectorOnChain[] => sectorsFromJson(result),
	/** The mpool holds messages of the whole network. This keeps only those that `Chain.pending` selects. */
	pool: (result: unknown, senders: readonly string[]): readonly SignedMessage[] => {
		const wanted = new Set(senders);
		const isWanted = (address: unknown): boolean => wanted.has(String(address).replace(/^t/, 'f'));
		return readList(result, 'pool').flatMap((entry, i) => {
			const { From, To, Method } = readObject(readObject(entry, `pool[${i}]`)['Message'], `pool[${i}].Message`);
			if (!isWanted(From) && !(Method === minerMethod.submitWindowedPoSt && isWanted(To))) return [];
			return pooledMessageFromJson(entry, `pool[${i}]`) ?? [];
		});
	},
} as const;

/** The request that a response must match, and the reader for its result. */
export interface ExpectedResponse<T> {
	readonly id: number;
	readonly method: string;
	readonly read: (result: unknown) => T;
}

/** Throws the error in the response (`chain-rpc`, `chain-permission`) or `chain-bad-answer`. */
export function decodeResponse<T>(body: Uint8Array, { id, method, read }: ExpectedResponse<T>): T {
	const answer = parse(body, method);
	if (typeof answer !== 'object' || answer === null) throw badResponse(method, 'not a JSON-RPC response');
	const { id: answered, error, result } = answer as Record<string, unknown>;
	if (error !== undefined && error !== null) throw readError(error, method);
	if (answered !== id) throw badResponse(method, `it has the id ${describeJson(answered)}, not ${id}`);
	if (!('result' in answer)) throw badResponse(method, 'it has neither a result nor an error');
	try {
		return read(result);
	} catch (cause) {
		if (!isPosterError(cause)) throw cause;
		throw badResponse(method, cause.message, cause);
	}
}

/**
 * Extracts the JSON-RPC error, if any, from a non-200 response. go-jsonrpc sends some errors with status 400 or 500.
 */
export function errorInResponse(body: Uint8Array, method: string): Error | undefined {
	let answer: unknown;
	try {
		answer = parse(body, method);
	} catch (error) {
		if (isPosterError(error, 'chain-bad-answer')) return undefined;
		throw error;
	}
	if (typeof answer !== 'object' || answer === null || !('error' in answer)) return undefined;
	return readError(answer.error, method);
}

function parse(body: Uint8Array, method: string): unknown {
	try {
		return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body));
	} catch (cause) {
		throw badResponse(method, body.length === 0 ? 'the body is empty' : 'the body is not JSON', cause);
	}
}

/** Converts the `error` member of a response to a chain port error. */
export function readError(error: unknown, method: string): Error {
	const { code, message } = typeof error === 'object' && error !== null ? (error as Record<string, unknown>) : {};
	if (typeof code !== 'number' || typeof message !== 'string')
		return badResponse(method, 'its error has no code and message');
	return rpcError(method, { code, message });
}
