import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveConfig } from '../../../../../src/node/base/config/config.ts';
import { defaultThreads } from '../../../../../src/node/proving/workers/builtin-provers.ts';
import { startWorkers } from '../../../../../src/node/proving/workers/workers.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { silentLog as log } from '../../../../support/silent-log.ts';

const gpu = { kind: 'gpu' };
const reserve = { kind: 'cpu', reserve: true };

test('a reserve slot takes no thread from the GPU slots, and leaves them some cores', () => {
	const threads = (slots, cores) => slots.map((slot) => defaultThreads(slot, slots, cores));
	assert.deepEqual(threads([gpu, reserve], 32), [32, 30]);
	assert.deepEqual(threads([gpu, gpu, gpu, gpu, reserve], 16), [4, 4, 4, 4, 12]);
	assert.deepEqual(threads([gpu, reserve], 1), [1, 1]);
});

test('a reserve slot is a CPU slot that follows the other slots', async () => {
	const load = (...slots) => resolveConfig({ prover: { slots } }, '/config.toml');
	await load(gpu, reserve);
	await assert.rejects(load({ ...gpu, reserve: true }), /must have kind = "cpu"/);
	await assert.rejects(load(reserve, gpu), /after the other slots/);
});

test('a reserve slot runs in the low mode, unless that would override engine = "stock"', async () => {
	const modes = async (engine) => {
		const config = await resolveConfig({ prover: { slots: [{}, reserve] }, proofs: { engine } }, '/config.toml');
		const workers = startWorkers({ clock: new ManualClock(), log }, { config, command: ['w'], scratch: '' });
		workers.setMemoryMode('streaming');
		await workers.close();
		return workers.slots.map(({ memory }) => memory);
	};
	assert.deepEqual(await modes('auto'), ['streaming', 'low']);
	assert.deepEqual(await modes('stock'), ['streaming', 'streaming']);
});
