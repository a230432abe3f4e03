import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../../src/domain/bitfield.ts';
import { runChecks } from '../../../../../../src/node/monitoring/observations/rehearsal/run-checks.ts';
import { badSectors, StorageStep } from '../../../../../../src/node/monitoring/observations/rehearsal/storage-step.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';
import { host } from '../../../../../support/system-host.ts';

test('the advice for sectors that gave no answer is about a hang, and not to restore or remove their files', () => {
	const adviceFor = (code) => badSectors('disks', 1000, [{ sector: 7, code }]).facts.advice;
	assert.match(adviceFor('short'), /Restore the files/);
	assert.match(adviceFor('no answer'), /hangs/);
	assert.doesNotMatch(adviceFor('no answer'), /Restore|remove/);
});

const WINDOW_2KIB = 10;
const WINDOW_32GIB = 13;
const HELD = Bitfield.of([1, 2, 3, 4]);
const { signal } = new AbortController();

/** The step of a prover whose only storage node holds `HELD`, and gives the result of `answer` for each request. */
function storageStep(proofType, answer) {
	return new StorageStep({
		...host,
		clock: new ManualClock(),
		settings: { current: { rehearsal: { sectors: 3, intervalEpochs: 6 } } },
		proofTypes: [proofType],
		health: { summaries: () => [], check: async () => undefined },
		roster: () => ({ miners: [{ miner: 1000 }], peers: [{ id: 'gpu', roles: ['prover'], miners: [] }] }),
		core: {
			self: 'gpu',
			hasRole: () => true,
			holdingsOf: () => HELD,
			members: () => [{ id: 'disks', name: 'disks', isUp: true }],
			nameOf: String,
		},
		links: { isRunning: () => true, inputsOf: () => [], test: async () => undefined },
		pools: {
			of: async () => ({ proofType, sectors: [...HELD].map((number) => ({ number })) }),
			forget: () => undefined,
		},
		spool: { folderProblems: async () => [], localProblems: () => [] },
		gatherer: { probe: async ({ request }) => ({ ...answer(request), streamError: null, waitedFor: null }) },
	});
}

test('a round fetches the configured sectors, but no more than a partition holds', async () => {
	const fetchedOf = async (proofType) => {
		let fetched = 0;
		const step = storageStep(proofType, ({ sectors }) => {
			fetched = sectors.length;
			return { ok: HELD, failed: [] };
		});
		assert.deepEqual(await step.steps()[0].run({ signal, timeoutMs: 1000 }), []);
		return fetched;
	};
	assert.deepEqual([await fetchedOf(WINDOW_32GIB), await fetchedOf(WINDOW_2KIB)], [3, 2]);
});

test('the report for `POST /checks` and its problems keep the keys of release 0.9', async () => {
	const step = storageStep(WINDOW_2KIB, ({ sectors }) => ({
		ok: Bitfield.of([]),
		failed: sectors.map(({ number }) => ({ sector: number, code: 'short' })),
	}));
	const check = { name: 'storage', shows: 'sectors can be fetched', steps: () => step.steps() };
	const [report] = await runChecks(new ManualClock(), [check], { signal });
	for (const key of ['name', 'shows', 'problems', 'isComplete']) assert.ok(key in report, key);
	for (const key of ['code', 'subject', 'facts', 'miners', 'doubted']) assert.ok(key in report.problems[0], key);
});
