/** How a node's slot chooses between the engines of the real worker. */
import assert from 'node:assert/strict';
import { copyFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { NativeProverSlot } from '../../src/io/native/proving/prover.ts';
import { makeSample } from '../../src/io/native/proving/sample.ts';
import { NativeVerifier } from '../../src/io/native/proving/verifier.ts';
import { selfTest } from '../../src/io/native/worker/self-test.ts';
import { Engines } from '../../src/node/proving/prover/engines.ts';
import { MemoryStore } from '../support/fakes/memory-store.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { ensureNative, ensureParams, nativeChild } from '../support/native-fixtures.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const WINDOW_2KIB = 10;
const STEM =
	'v28-proof-of-spacetime-fallback-merkletree-poseidon_hasher-8-0-0-0170db1f394b35d995252228ee359194b13199d259380541dc529fb0099096b0';
const never = new AbortController().signal;

test('auto starts with the own engine, falls back with an alarm, and returns after a trial', {
	timeout: 300_000,
}, async (t) => {
	const native = await ensureNative();
	const folder = temporaryFolder('poster-own-engine-', t);
	const shared = await ensureParams();
	for (const name of [`${STEM}.params`, `${STEM}.vk`]) await copyFile(join(shared, name), join(folder, name));
	const keys = ['--params', folder, '--test-params'];
	const job = await makeSample([native], folder, WINDOW_2KIB, never, 2);
	assert.equal(new Set(job.statement.sectors.map(({ commR }) => commR)).size, 2);
	const verifier = new NativeVerifier(await nativeChild('verify', '--params', shared, '--test-params'));
	t.after(() => verifier.close());
	const child = await nativeChild('prove', ...keys, '--engine', 'auto');
	const worker = new NativeProverSlot('cpu-0', child, systemClock);
	t.after(() => worker.close());
	await worker.gpus();
	const clock = new ManualClock();
	const failures = [];
	const engines = await Engines.load({
		clock,
		log: silentLog,
		store: new MemoryStore(),
		setting: 'auto',
		proofTimes: { latest: () => undefined },
		builtIn: new Map([[worker, worker]]),
		enqueue: ({ failure }) => failures.push(failure),
	});
	const slot = engines.manage(worker);
	const prove = async (fields = {}) => {
		const reports = [];
		const made = await slot.prove({ ...job, ...fields }, (report) => reports.push(report), never);
		assert.deepEqual(await verifier.verifyPost(job.statement, made.proof), { ok: true });
		made.onValid?.();
		return { ...made, reports, phases: reports.filter(({ state }) => state === 'start').map(({ phase }) => phase) };
	};
	const first = await prove({ spareMs: 0 });
	assert.deepEqual([first.engine, first.alarm], ['own', undefined]);
	assert.ok(first.reports.some(({ phase, state }) => phase === 'prove' && state === 'progress'));

	// Only the own engine verifies its proof, so only it fails under a key with other valid points.
	const key = join(folder, `${STEM}.vk`);
	await writeFile(key, (await readFile(key)).copyWithin(-192, -384));
	const fallen = await prove();
	assert.equal(fallen.engine, 'stock');
	const attempts = worker.arithmetic === 'blst' ? 2 : 3;
	assert.equal(fallen.phases.filter((phase) => phase === 'params').length, attempts, 'it begins again');
	assert.match(failures.at(-1), /built-in prover failed: the proof does not verify/);
	assert.equal(engines.rows(worker, [WINDOW_2KIB])[0].engine, 'stock');

	await copyFile(join(shared, `${STEM}.vk`), key);
	clock.advance(60_000);
	for (let trial = 1; trial < attempts; trial++) assert.equal((await prove({ isTrial: true })).engine, 'own');
	const [{ engine, arithmetic }] = engines.rows(worker, [WINDOW_2KIB]);
	assert.deepEqual([failures.at(-1), engine], [null, 'own']);
	assert.match(arithmetic, /^(ifma|avx512|avx2|blst)$/);
});

test('a self-test that cannot run reports the reason', async (t) => {
	const folder = temporaryFolder('poster-self-test-', t);
	const command = [await ensureNative()];
	const options = { command, keys: ['--params', '/nowhere'], proofType: WINDOW_2KIB, env: {} };
	for (const gpu of [false, true]) {
		const missing = selfTest({ ...options, gpu, scratch: folder }, never);
		await assert.rejects(missing, { code: 'self-test-failed' });
	}
});
