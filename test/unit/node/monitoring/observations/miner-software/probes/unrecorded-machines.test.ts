import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { UnrecordedMachines } from '../../../../../../../src/node/monitoring/observations/miner-software/probes/unrecorded-machines.ts';

test('every machine of a huge cluster is asked, but only some at once', async () => {
	const addresses = Array.from({ length: 1_000 }, (_, n) => `post-${n}.invalid:12300`);
	let [open, mostOpen] = [0, 0];
	const probe = async ({ label }) => {
		mostOpen = Math.max(mostOpen, ++open);
		await setImmediate();
		open--;
		return { isOff: !label.includes('post-999.') };
	};
	const program = { listMachines: async () => addresses, probe };
	const found = await new UnrecordedMachines({}).find(program, [], {}, new AbortController().signal);
	assert.deepEqual([found, mostOpen], [[{ address: addresses.at(-1), isOff: false }], 256]);
});
