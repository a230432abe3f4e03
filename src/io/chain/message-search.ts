/** StateSearchMsg. Lotus, Forest and Venus differ in how they report a replaced or absent message. */
import { cidToJson } from '../../codec/chain/lotus-json.ts';
import { lookupFromJson } from '../../codec/chain/lotus-json-state.ts';
import type { MessageLookup } from '../../domain/chain/chain.ts';
import { isPosterError } from '../../domain/errors.ts';
import { type CidText, cidText } from '../../domain/ids.ts';
import { ask } from './calls/ask.ts';
import type { Purpose } from './calls/call-queue.ts';
import type { RpcEndpoint } from './calls/rpc-endpoint.ts';
import type { Failover } from './routing/failover.ts';
import { isRpcError } from './rpc/errors.ts';

/**
 * StateSearchMsg errors that mean a different message used the nonce (lotus `chain/stmgr/searchwait.go`, forest
 * `src/state_manager/message_search.rs`).
 */
const NONCE_TAKEN = ['found message with equal nonce', 'Failed to get receipt with tipset_executed_message'] as const;
/** Forest's StateSearchMsg error for a replaced message, if replacements are not allowed. */
const REPLACED_BY = /but different CID\. wanted \w+, found: (\w+)/;

interface Search {
	readonly cid: CidText;
	/** The key of the tipset at which the search starts, as Lotus JSON. */
	readonly from: unknown;
	readonly lookback: number;
	readonly purpose: Purpose;
}

/** Also finds replacements. The `message` field of the result is the CID that landed. */
export async function searchMessage(
	failover: Failover,
	{ cid, from, lookback, purpose }: Search,
	signal: AbortSignal,
): Promise<MessageLookup | undefined> {
	const read = (result: unknown) => (result === null ? undefined : lookupFromJson(result));
	const isAnswer = (error: unknown): boolean => isNotOnChain(error, cid) || isRpcError(error, REPLACED_BY);
	const search = (endpoint: RpcEndpoint, allowReplaced: boolean) => {
		const params = [from, cidToJson(cid), lookback, allowReplaced];
		return ask(endpoint, { method: 'StateSearchMsg', params, read, isAnswer, purpose }, signal);
	};
	try {
		return await failover.call(async (endpoint) => {
			const lookup = await search(endpoint, true);
			if (lookup?.message !== cid) return lookup;
			// Forest repeats the requested CID for a replacement. Only its strict search names the CID that landed.
			return search(endpoint, false).catch((error: unknown) => {
				if (!isRpcError(error, REPLACED_BY)) throw error;
				return { ...lookup, message: cidText(REPLACED_BY.exec(error.message)?.[1] ?? '') };
			});
		}, signal);
	} catch (error) {
		if (isNotOnChain(error, cid)) return undefined;
		throw error;
	}
}

/** All implementations return an error for a message that they have never seen, and older Forest for any absent one. */
function isNotOnChain(error: unknown, cid: CidText): boolean {
	if (!isPosterError(error, 'chain-rpc')) return false;
	const { message } = error;
	if (message === `message ${cid} not found.` || NONCE_TAKEN.some((text) => message.includes(text))) return true;
	const isUnseen = message.endsWith(`could not find ${cid}`) || message.endsWith(`Invalid tipset: ${cid}`);
	return isUnseen && /failed to (load|get secp) message/.test(message);
}
