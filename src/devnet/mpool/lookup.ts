/**
 * Finds an executed message. The result names the tipset with the receipt, which follows the including tipset. Source:
 * Lotus `chain/stmgr/searchwait.go`.
 */

import type { Message, SignedMessage } from '../../domain/chain/message.ts';
import type { CidText } from '../../domain/ids.ts';
import type { Executed, TipSetNode } from '../chain/tipset.ts';
import { RpcError } from '../rpc-error.ts';

export interface Lookup {
	/** Differs from the requested CID if the message was replaced. */
	readonly cid: CidText;
	readonly receipt: Executed['receipt'];
	/** The tipset that holds the receipt. */
	readonly tipSet: TipSetNode;
}

/**
 * Searches back `limit` epochs from `from`. A limit of -1 searches the whole chain. Throws `RpcError` if another
 * message used the nonce, unless it is an allowed replacement.
 */
export function searchMessage(
	from: TipSetNode,
	wanted: SignedMessage,
	cid: CidText,
	options: { readonly limit: number; readonly allowReplaced: boolean },
): Lookup | undefined {
	for (let at = from; at.parent !== undefined; at = at.parent) {
		if (options.limit >= 0 && at.height <= from.height - options.limit) return undefined;
		const { from: sender, nonce } = wanted.message;
		const executed = at.parent.executed.find(
			({ signed }) => signed.message.from === sender && signed.message.nonce === nonce,
		);
		if (executed === undefined) continue;
		const isSameCall = sameCall(executed.signed.message, wanted.message);
		if (executed.cid === cid || (options.allowReplaced && isSameCall)) {
			return { cid: executed.cid, receipt: executed.receipt, tipSet: at };
		}
		const where = at === from ? '' : 'checking for message execution during lookback: ';
		const what = isSameCall ? '' : ' that is NOT a valid replacement message';
		throw new RpcError(
			`${where}message was replaced: found message with equal nonce as the one we are looking for${what} (F:${cid} n ${nonce}, TS: ${executed.cid} n${nonce})`,
		);
	}
	return undefined;
}

function sameCall(a: Message, b: Message): boolean {
	return a.to === b.to && a.value === b.value && a.method === b.method && Buffer.from(a.params).equals(b.params);
}
