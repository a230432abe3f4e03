import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PosterError } from '../../../../../../src/domain/errors.ts';
import { adviceOf } from '../../../../../../src/domain/monitoring/setup.ts';
import { submissionSteps } from '../../../../../../src/node/monitoring/observations/rehearsal/submission.ts';

function setup() {
	const view = { miner: 1000, baseFee: 100n, sender: { address: 'f1a', fault: null, pool: [] } };
	const miners = [1000, 1001, 1002].map((miner) => ({ miner, sender: 'f1a' }));
	const core = { chainView: () => view, hasRole: (_role, miner) => miner !== 1002, nameOf: () => 'chain-1' };
	const chain = {
		follower: { head: { key: [] }, status: 'following' },
		senders: { rehearse: async () => null },
		signs: (miner) => miner !== 1001,
	};
	const wallet = { sendersInFiles: () => [] };
	const settings = { current: { rehearsal: { intervalEpochs: 6 } } };
	const steps = submissionSteps({ settings, roster: () => ({ miners }), core, wallet }, chain);
	return { view, chain, wallet, steps, run: () => steps()[0].run() };
}

test('a submitter rehearses the miners that the roster gives it and that it can sign for', async () => {
	const { steps, run } = setup();
	assert.deepEqual(
		steps().map(({ miners }) => miners),
		[[1000], []],
	);
	assert.deepEqual(await run(), []);
});

test('the step gives no result while the sender, the full node or its token has a fault with its own alarm', async () => {
	const breaks = [
		({ view }) => Object.assign(view.sender, { fault: { reason: 'no funds' } }),
		({ chain }) => Object.assign(chain.follower, { status: 'lost' }),
		({ chain }) =>
			Object.assign(chain.senders, { rehearse: () => Promise.reject(new PosterError('chain-permission', '')) }),
	];
	for (const change of breaks) {
		const world = setup();
		change(world);
		assert.equal(await world.run(), 'later');
	}
});

test('a failed trial message names the submitter and the miner', async () => {
	const { chain, run } = setup();
	chain.senders.rehearse = async () => ({ reason: 'locked', advice: 'unlock' });
	const facts = { reason: 'locked', advice: 'unlock', node: 'chain-1', miner: 'f01000' };
	assert.deepEqual(await run(), [{ code: 'submitter-fails', subject: 'f01000', facts }]);
});

test("only another program's message below the base fee blocks the sender, and not in shadow mode", async () => {
	const { view, wallet, run } = setup();
	const pending = (nonce, gasFeeCap, call = null) => ({ call, signed: { message: { nonce, gasFeeCap } } });
	view.sender.pool = [pending(4, 100n), pending(5, 1n, { kind: 'submit-post' })];
	assert.deepEqual(await run(), []);
	view.sender.pool.push(pending(6, 99n));
	assert.match(adviceOf((await run())[0].facts, {}), /`lotus mpool replace --auto f1a 6` on the full node/);
	wallet.sendersInFiles = () => ['f1a'];
	assert.match(adviceOf((await run())[0].facts, {}), /^Raise its fee in the program.*only after `lotus wallet import`/);
	view.mode = { mode: 'shadow' };
	assert.deepEqual(await run(), []);
});
