/** Loads the tipset, actor or miner that a call names. Error texts match Lotus's. */
import type { TipSetKey } from '../../domain/chain/chain.ts';
import type { CidText } from '../../domain/ids.ts';
import { findMiner, resolve } from '../actor/apply.ts';
import type { Account, Miner } from '../actor/state.ts';
import type { TipSetNode } from '../chain/tipset.ts';
import type { FullNode } from '../full-node.ts';
import { RpcError } from '../rpc-error.ts';

/** The empty key is the head. */
export function loadTipSet(node: FullNode, key: TipSetKey, prefix = `loading tipset {${key.join(',')}}`): TipSetNode {
	if (key.length === 0) return node.chain.head;
	const failure = (text: string): RpcError => new RpcError(prefix === '' ? text : `${prefix}: ${text}`);
	const missing = key.find((cid) => node.chain.byCid(cid) === undefined);
	if (missing !== undefined) throw failure(`get block ${missing}: ipld: could not find ${missing}`);
	// Every tipset has one block, so a key with several CIDs never matches.
	if (key.length > 1) throw failure('blocks of the tipset have different heights');
	return node.chain.byCid(key[0] as CidText) as TipSetNode;
}

/** For methods that reject the empty tipset key. */
export function loadNamedTipSet(node: FullNode, key: TipSetKey, prefix: string): TipSetNode {
	if (key.length === 0) throw new RpcError(`${prefix}: NewTipSet called with zero length array of blocks`);
	return loadTipSet(node, key, prefix);
}

export function loadMiner(at: TipSetNode, address: string): Miner {
	if (address === '') throw new RpcError('failed to load miner actor: GetActor called on undefined address');
	const miner = findMiner(at.before, address);
	if (miner !== undefined) return miner;
	if (resolve(at.before, address) !== undefined) {
		throw new RpcError('failed to load miner actor state: actor code is not miner: account');
	}
	throw new RpcError('failed to load miner actor: actor not found');
}

/** Only an account has a `key`. */
export function findActor(at: TipSetNode, address: string): Miner | Account | undefined {
	return findMiner(at.before, address) ?? resolve(at.before, address);
}
