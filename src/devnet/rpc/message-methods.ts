/** RPC methods for gas, the wallet, the mpool and message lookup. */

import { addAbortListener } from 'node:events';
import { cidToJson, tipSetKeyToJson } from '../../codec/chain/lotus-json.ts';
import { messageCid } from '../../codec/chain/message.ts';
import type { Message, SignedMessage } from '../../domain/chain/message.ts';
import { setBounded } from '../../domain/collections/bounded-map.ts';
import type { CidText } from '../../domain/ids.ts';
import { resolve } from '../actor/apply.ts';
import { BLOCK_GAS_LIMIT } from '../chain/base-fee.ts';
import type { FullNode } from '../full-node.ts';
import { estimateFeeCap, estimateGas, estimatePremium, tryNext } from '../mpool/estimate.ts';
import { type Lookup, searchMessage } from '../mpool/lookup.ts';
import { loadSender, type MessagePool, requiredFunds } from '../mpool/mpool.ts';
import { RpcError, wrapped } from '../rpc-error.ts';
import { findActor, loadTipSet } from './load.ts';
import { type Caller, type MethodTable, method } from './method.ts';
import {
	address,
	boolean,
	chainEpoch,
	cid,
	int64,
	message,
	type SendSpec,
	sendSpec,
	signedMessage,
	tipSetKey,
	uint64,
} from './params.ts';
import { namedMessageToJson, namedSignedToJson, receiptToJson } from './to-json.ts';

/** Request ids of MpoolPushMessage remembered to make it idempotent. */
const DEVNET_REQUEST_IDS = 10_000;

/** `index` names the full node, whose mpool may be isolated. */
export function messageMethods(node: FullNode, index = 0): MethodTable {
	const pool = (): MessagePool => node.poolOf(index);
	return { ...gasMethods(node, pool), ...poolMethods(node, pool), ...lookupMethods(node), ...walletMethods(node) };
}

function gasMethods(node: FullNode, pool: () => MessagePool): MethodTable {
	return {
		GasEstimateMessageGas: method('read', [message, sendSpec, tipSetKey], async ([wanted, spec, key]) =>
			namedMessageToJson(await estimateGas(node, wanted, spec.maxFee, loadTipSet(node, key), pool())),
		),
		GasEstimateFeeCap: method('read', [message, int64, tipSetKey], ([wanted, tipSets, key]) =>
			estimateFeeCap(loadTipSet(node, key), wanted, Math.min(Math.max(tipSets, 0), 100)).toString(),
		),
		GasEstimateGasPremium: method('read', [uint64, address, int64, tipSetKey], ([epochs, , , key]) =>
			estimatePremium(loadTipSet(node, key), epochs).toString(),
		),
		StateCall: method('read', [message, tipSetKey], ([wanted, key]) => call(node, wanted, key)),
	};
}

function poolMethods(node: FullNode, pool: () => MessagePool): MethodTable {
	const requests = new Map<string, SignedMessage>();
	/** The nonce after the last one that this full node assigned, for each key of its wallet. */
	const counters = new Map<string, number>();
	/** Serializes pushes so that they get consecutive nonces. */
	let turn: Promise<unknown> = Promise.resolve();
	const enqueue = (wanted: Message, spec: SendSpec): Promise<SignedMessage> => {
		const pushed = turn.then(() => pushMessage(node, pool(), counters, wanted, spec));
		turn = pushed.catch(() => undefined);
		return pushed;
	};
	return {
		MpoolPending: method('read', [tipSetKey], ([key]) => {
			loadTipSet(node, key);
			return pool()
				.pending()
				.map(({ signed }) => namedSignedToJson(signed));
		}),
		MpoolGetNonce: method('read', [address], ([sender]) => pool().nextNonce(loadSender(node.chain.head.after, sender))),
		MpoolPush: method('write', [signedMessage], async ([signed]) => cidToJson(await node.push(signed, pool()))),
		MpoolPushMessage: method('sign', [message, sendSpec], async ([wanted, spec]) => {
			// Lotus knows a request ID only once its push has succeeded (`node/impl/full/mpool.go:166,228`).
			const pushed = requests.get(spec.uuid) ?? (await enqueue(wanted, spec));
			if (spec.uuid !== '') setBounded(requests, spec.uuid, pushed, DEVNET_REQUEST_IDS);
			return namedSignedToJson(pushed);
		}),
	};
}

async function pushMessage(
	node: FullNode,
	pool: MessagePool,
	counters: Map<string, number>,
	wanted: Message,
	spec: SendSpec,
): Promise<SignedMessage> {
	if (wanted.nonce !== 0) {
		throw new RpcError(`MpoolPushMessage expects message nonce to be 0, was ${wanted.nonce}`);
	}
	const from = resolve(node.chain.head.after, wanted.from)?.key ?? wanted.from;
	let filled: Message;
	try {
		filled = await estimateGas(node, { ...wanted, from }, spec.maxFee, node.chain.head, pool);
	} catch (error) {
		throw wrapped('GasEstimateMessageGas error', error);
	}
	const account = loadSender(node.chain.head.after, from);
	const required = requiredFunds(filled) + filled.value;
	if (account.balance < required) throw new RpcError(`mpool push: not enough funds: ${account.balance} < ${required}`);
	// No nonce is assigned twice, even if the mpool lost its message (Lotus `chain/messagesigner/messagesigner.go:164`).
	const nonce = Math.max(pool.nextNonce(account), counters.get(from) ?? 0);
	const signed = node.sign(from, { ...filled, nonce });
	try {
		await node.push(signed, pool);
	} catch (error) {
		throw wrapped('mpool push: failed to push message', error);
	}
	counters.set(from, nonce + 1);
	return signed;
}

function lookupMethods(node: FullNode): MethodTable {
	return {
		StateSearchMsg: method('read', [tipSetKey, cid, chainEpoch, boolean], ([key, wanted, limit, allowReplaced]) => {
			const known = knownMessage(node, wanted);
			const from = loadTipSet(node, key);
			try {
				const found = searchMessage(from, known, wanted, { limit, allowReplaced });
				return found === undefined ? null : lookupToJson(found);
			} catch (error) {
				// Lotus reports a taken nonce only to callers that allow replacements.
				if (allowReplaced || !(error instanceof RpcError)) throw error;
				return null;
			}
		}),
		StateWaitMsg: method(
			'read',
			[cid, uint64, chainEpoch, boolean],
			async ([wanted, confidence, limit, allowReplaced], caller) => {
				const known = knownMessage(node, wanted);
				return lookupToJson(await waitMessage(node, known, wanted, { confidence, limit, allowReplaced }, caller));
			},
		),
	};
}

/** Resolves when the message is `confidence` epochs deep. Rejects if its nonce is taken or the caller disconnects. */
async function waitMessage(
	node: FullNode,
	known: SignedMessage,
	wanted: CidText,
	options: { readonly confidence: number; readonly limit: number; readonly allowReplaced: boolean },
	{ signal }: Caller,
): Promise<Lookup> {
	const { promise, resolve: found, reject } = Promise.withResolvers<Lookup>();
	const look = (): void => {
		const { head } = node.chain;
		try {
			const lookup = searchMessage(head, known, wanted, options);
			if (lookup !== undefined && head.height >= lookup.tipSet.height + options.confidence) found(lookup);
		} catch (error) {
			reject(error);
		}
	};
	const stop = node.onHeads(look);
	using _ = addAbortListener(signal, () => reject(new RpcError('the caller disconnected')));
	look();
	return await promise.finally(stop);
}

function walletMethods(node: FullNode): MethodTable {
	return {
		WalletHas: method('write', [address], ([wanted]) => node.holdsKey(wanted)),
		WalletBalance: method('read', [address], ([wanted]) => String(findActor(node.chain.head, wanted)?.balance ?? 0)),
		WalletSignMessage: method('sign', [address, message], ([signer, wanted]) =>
			namedSignedToJson(node.sign(signer, wanted)),
		),
	};
}

async function call(node: FullNode, wanted: Message, key: readonly CidText[]): Promise<object> {
	const at = loadTipSet(node, key);
	const applied = await tryNext(node, wanted, at, at.before);
	const nonce = resolve(at.before, wanted.from)?.nonce ?? 0;
	const tried = { ...wanted, nonce };
	const msgCid = cidToJson(messageCid(tried));
	const none = '0';
	return {
		MsgCid: msgCid,
		Msg: { ...namedMessageToJson(tried), GasLimit: BLOCK_GAS_LIMIT, CID: msgCid },
		MsgRct: receiptToJson(applied.receipt),
		GasCost: {
			Message: null,
			GasUsed: none,
			BaseFeeBurn: none,
			OverEstimationBurn: none,
			MinerPenalty: none,
			MinerTip: none,
			Refund: none,
			TotalCost: none,
		},
		ExecutionTrace: null,
		Error: applied.error ?? '',
		Duration: 0,
	};
}

function knownMessage(node: FullNode, wanted: CidText): SignedMessage {
	const known = node.pool.known(wanted);
	if (known !== undefined) return known;
	throw new RpcError(`%!w(*errors.errorString=&{failed to load message}): ipld: could not find ${wanted}`);
}

function lookupToJson({ cid: landed, receipt, tipSet }: Lookup): object {
	return {
		Message: cidToJson(landed),
		Receipt: receiptToJson(receipt),
		ReturnDec: null,
		TipSet: tipSetKeyToJson(tipSet.key),
		Height: tipSet.height,
	};
}
