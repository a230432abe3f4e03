import assert from 'node:assert/strict';
import { test } from 'node:test';
import { signedMessageToJson } from '../../../../../src/codec/chain/lotus-json.ts';
import { decodeSubmitWindowedPoSt, encodeSubmitWindowedPoSt } from '../../../../../src/codec/chain/miner-params.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { withoutSender } from '../../../../../src/domain/roster.ts';
import { bulkReaders } from '../../../../../src/io/chain/rpc/responses.ts';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { missingRoles } from '../../../../../src/node/base/config/resolve/roles.ts';
import { MinerModes } from '../../../../../src/node/proving/modes/miner-modes.ts';
import { withModes } from '../../../../../src/node/proving/modes/mode-views.ts';
import { PendingPosts } from '../../../../../src/node/proving/modes/pending-posts.ts';
import { DUE_CHALLENGE as challenge, MINER } from '../../../../support/core.ts';
import { silentLog } from '../../../../support/silent-log.ts';
import { dueOf, messageOf, paramsOf } from '../../../../support/submit-bench.ts';

function post(partitions, { from = 'f0101', to = 'f01000', deadline = challenge.deadline } = {}) {
	const { signed } = messageOf({ sender: from }, paramsOf(0, { deadline }), { to });
	const params = encodeSubmitWindowedPoSt({
		...decodeSubmitWindowedPoSt(signed.message.params),
		partitions: partitions.map((index) => ({ index, skipped: Bitfield.empty })),
	});
	return signedMessageToJson({ ...signed, message: { ...signed.message, params } });
}

test("every partition of the miner's own pending message counts, until the state can show it", async () => {
	let mpool = [post([0, 1, 2]), post([3], { from: 'f0666' }), post([4], { deadline: 9 }), post([5], { to: 'f02000' })];
	const chain = {
		pending: async (addresses) => bulkReaders.pool(mpool, addresses),
		minerInfo: async () => ({ owner: 'f0100', worker: 'f0100', controlAddresses: ['f0101'] }),
		lookupId: async (address) => address,
	};
	const posts = new PendingPosts(chain, silentLog);
	const challenges = [{ challenge, due: [dueOf(0)], posted: Bitfield.empty }];
	const read = (left) => posts.read({ miner: MINER, epoch: challenge.close - left, challenges }, 15, { key: [] });
	assert.equal(await read(17), undefined);
	assert.deepEqual([...(await read(16))], [0, 1, 2]);
	mpool = [];
	for (const left of [15, 15]) assert.deepEqual([...(await read(left))], [0, 1, 2]);
	assert.deepEqual([...(await read(14))], []);
});

const unrecorded = () => ({ state: 'unrecorded' });

test('a miner is active by default, and always in shadow mode without a sender', () => {
	const modes = new MinerModes({
		handle: (_command, apply) => apply({ mode: 'standby', beforeCloseEpochs: 9 }, 'f01000'),
		known: Promise.resolve(),
	});
	assert.equal(modes.of({ miner: 2000, sender: 'f1a' }).mode, 'active');
	assert.equal(modes.of({ miner: MINER, sender: 'f1a' }).mode, 'standby');
	assert.equal(modes.of(withoutSender(MINER)).mode, 'shadow');
});

test('watch mode needs no sender, and outlasts the addition of one', () => {
	const modes = new MinerModes({
		handle: (_command, apply) => apply({ mode: 'watch' }, 'f01000'),
		known: Promise.resolve(),
	});
	assert.equal(modes.of({ miner: MINER, sender: 'f1a' }).mode, 'watch');
	assert.deepEqual(modes.minersIn('watch', { miners: [withoutSender(MINER), withoutSender(2000)], peers: [] }), [
		MINER,
	]);
});

test('a miner without a sender is reported as only watched until the mesh has a prover', () => {
	const modes = new MinerModes({ handle: () => undefined, known: Promise.resolve() }, unrecorded);
	const rowWith = (...roles: string[]) =>
		modes.rows({ miners: [withoutSender(MINER)], peers: [{ roles, miners: [], slots: 1 }] })[0];
	assert.partialDeepStrictEqual(rowWith('chain', 'storage'), { mode: 'shadow', onlyWatched: true });
	assert.equal(rowWith('chain', 'storage', 'prover').onlyWatched, undefined);
});

test('a view has no mode until the settings are known', async () => {
	const known = Promise.withResolvers();
	const modes = new MinerModes({ handle: () => undefined, known: known.promise }, unrecorded);
	const views = withModes({ read: async () => ({}) }, modes, undefined);
	const mode = async () => (await views.read({ miner: MINER, sender: 'f1a' })).mode.mode;
	assert.equal(await mode(), 'unknown');
	known.resolve();
	await known.promise;
	assert.equal(await mode(), 'active');
});

test('a watched miner needs a chain node and a prover, even if it has a sender', () => {
	const roster = { miners: [{ miner: MINER, sender: 'f1a' }], peers: [] };
	const missing = missingRoles(parseConfig('', 'config.toml'), roster, 'self', new Map(), [MINER]);
	assert.deepEqual([...missing.keys()], ['f01000/chain', 'f01000/prover']);
});

test('a miner without a sender needs only a prover', () => {
	const missing = missingRoles(parseConfig('', 'config.toml'), { miners: [withoutSender(MINER)], peers: [] }, 'self');
	assert.deepEqual([...missing.keys()], ['f01000/prover']);
});
