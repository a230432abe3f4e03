/** Decodes JSON-RPC responses. The functions are pure so that a worker thread can run them. */

import { pooledMessageFromJson } from '../../../codec/chain/lotus-json.ts';
import { sectorsFromJson } from '../../../codec/chain/lotus-json-state.ts';
import { minerMethod } from '../../../codec/chain/miner-params.ts';
import { readList, readObject } from '../../../codec/json-read.ts';
import type { SectorOnChain } from '../../../domain/chain/chain.ts';
import type { SignedMessage } from '../../../domain/chain/message.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { QUOTED_CHARS } from '../../../internet/server-text.ts';
import { safeText } from '../../../text/safe-text.ts';
import { badResponse, rpcError } from './errors.ts';
import { CALL_ID, parseRpcMessage } from './json-rpc.ts';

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

export interface BulkResponse {
	readonly method: string;
	readonly reader: keyof typeof bulkReaders;
	/** For the `pool` reader: the senders whose messages to keep. */
	readonly senders: readonly string[];
}

export function decodeBulk(body: Uint8Array, { method, reader, senders }: BulkResponse): unknown {
	return decodeResponse(body, method, (result) => bulkReaders[reader](result, senders));
}

/** Throws the error in the response (`chain-rpc`, `chain-permission`) or `chain-bad-answer`. */
export function decodeResponse<T>(body: Uint8Array, method: string, read: (result: unknown) => T): T {
	const text = new TextDecoder().decode(body);
	const response = parseRpcMessage(text);
	if (response?.error) throw rpcError(method, response.error);
	if (response?.id !== CALL_ID || response.result === undefined)
		throw badResponse(method, `not a JSON-RPC response: ${safeText(text.slice(0, QUOTED_CHARS))}`);
	try {
		return read(response.result);
	} catch (cause) {
		if (!isPosterError(cause)) throw cause;
		throw badResponse(method, cause.message, cause);
	}
}
