/** Plays another system that submits partition 0 of deadline 1 for f01100. */
import { encodeMinerCall } from '../../src/codec/miner-params.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { epochsOf } from './mesh-bench.ts';

const { challenge } = epochsOf(1);

/** The chain accepts a proof without verifying it. */
export async function pushPost(chain, from: string) {
	const { Cids } = await chain.call('Filecoin.ChainHead');
	const random = await chain.call('Filecoin.StateGetRandomnessFromTickets', [9, challenge, null, Cids]);
	const commit = { commitEpoch: challenge, commitRandomness: Buffer.from(random, 'base64').toString('hex') };
	const { method, params } = encodeMinerCall({
		kind: 'submit-post',
		params: {
			deadline: 1,
			partition: 0,
			skipped: Bitfield.empty,
			proofType: 10,
			proof: new Uint8Array(192),
			...commit,
		},
	});
	const zero = { Version: 0, Nonce: 0, Value: '0', GasLimit: 0, GasFeeCap: '0', GasPremium: '0' };
	const message = { ...zero, To: 'f01100', From: from, Method: method, Params: Buffer.from(params).toString('base64') };
	await chain.call('Filecoin.MpoolPushMessage', [message, null]);
}
