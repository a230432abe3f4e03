import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { proveOnePartition } from '../../../../../src/node/setup/evaluation/own-proof.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

test('a run that ends with a failed call does not blame the prover', async (t) => {
	const error = 'the full node did not answer StateMinerSectors';
	const parts = {
		clock: new ManualClock(),
		config: parseConfig('', ''),
		signal: t.signal,
		health: { state: () => undefined },
		workers: { usableMemory: async () => undefined },
		core: { view: () => ({ alarms: [] }) },
		hub: { subscribe: () => () => undefined },
		runs: { start: async () => 'run', state: () => ({ state: 'failed', error, partitions: [] }), cancel: () => true },
	};
	const read = { deadline: 1, sectors: [{ partition: 0, status: 'good' }] };
	const proof = proveOnePartition(parts, { minerId: 1000, proofType: 10 }, read);
	await assert.rejects(proof, { code: 'compute-failed', message: error });
});
