import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../../src/domain/bitfield.ts';
import { badSectors, StorageStep } from '../../../../../../src/node/monitoring/observations/rehearsal/storage-step.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';
import { host } from '../../../../../support/system-host.ts';

test('the advice for sectors that gave no answer is about a hang, and not to restore or remove their files', () => {
	const adviceFor = (code) => badSectors('disks', 1000, [{ sector: 7, code }]).facts.advice;
	assert.match(adviceFor('short'), /Restore the files/);
	assert.match(adviceFor('no answer'), /hangs/);
	assert.doesNotMatch(adviceFor('no answer'), /Restore|remove/);
});

test('a round fetches the configured sectors, but no more than a partition holds', async () => {
	const WINDOW_2KIB = 10;
	const WINDOW_32GIB = 13;
	const held = Bitfield.of([1, 2, 3, 4]);
	const fetchedOf = async (proofType) => {
		let fetched = 0;
		const step = new StorageStep({
			...host,
			clock: new ManualClock(),
			settings: { current: { rehearsal: { sectors: 3, intervalEpochs: 6 } } },
			proofTypes: [proofType],
			health: { summaries: () => [] },
			roster: () => ({ miners: [{ miner: 1000 }], peers: [{ id: 'gpu', roles: ['prover'], miners: [] }] }),
			core: {
				self: 'gpu',
				hasRole: () => true,
				holdingsOf: () => held,
				members: () => [{ id: 'disks', name: 'disks', isUp: true }],
				nameOf: String,
			},
			links: { isRunning: () => true, inputsOf: () => [], test: async () => undefined },
			pools: { of: async () => ({ proofType, sectors: [...held].map((number) => ({ number })) }) },
			spool: { folderProblems: async () => [], localProblems: () => [] },
			gatherer: {
				probe: async ({ request }) => {
					fetched = request.sectors.length;
					return { ok: held, failed: [], streamError: null, waitedFor: null };
				},
			},
		});
		assert.deepEqual(await step.steps()[0].run({ signal: new AbortController().signal, timeoutMs: 1000 }), []);
		return fetched;
	};
	assert.deepEqual([await fetchedOf(WINDOW_32GIB), await fetchedOf(WINDOW_2KIB)], [3, 2]);
});
