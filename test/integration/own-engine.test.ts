/** How a node's slot selects the own engine, and how it falls back to the stock engine. */
import assert from 'node:assert/strict';
import { copyFile, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { NativeProverSlot } from '../../src/adapters/native/prover.ts';
import { makeSample } from '../../src/adapters/native/sample.ts';
import { selfTest } from '../../src/adapters/native/self-test.ts';
import { NativeVerifier } from '../../src/adapters/native/verifier.ts';
import { ensureNative, ensureParams, nativeChild } from '../support/native-fixtures.ts';
import { systemClock } from '../support/system-clock.ts';

const WINDOW_2KIB = 10;
const STEM =
	'v28-proof-of-spacetime-fallback-merkletree-poseidon_hasher-8-0-0-0170db1f394b35d995252228ee359194b13199d259380541dc529fb0099096b0';
const never = new AbortController().signal;

test('auto uses the own engine after a self-test or with low memory, and falls back with an alarm', {
	timeout: 300_000,
}, async (t) => {
	const native = await ensureNative();
	const folder = await mkdtemp(join(tmpdir(), 'poster-own-engine-'));
	t.after(() => rm(folder, { recursive: true, force: true }));
	const shared = await ensureParams();
	for (const name of [`${STEM}.params`, `${STEM}.vk`]) await copyFile(join(shared, name), join(folder, name));
	const keys = ['--params', folder, '--test-params'];
	const decoded = join(folder, 'decoded');
	const job = await makeSample([native], folder, WINDOW_2KIB, never);
	const verifier = new NativeVerifier(await nativeChild('verify', '--params', shared, '--test-params'));
	t.after(() => verifier.close());
	const child = await nativeChild('prove', ...keys, '--engine', 'auto', '--own-dir', decoded);
	const slot = new NativeProverSlot('cpu-0', child, systemClock);
	t.after(() => slot.close());
	const prove = async (stock = false) => {
		const reports = [];
		const made = await slot.prove({ ...job, stock }, (report) => reports.push(report), never);
		assert.deepEqual(await verifier.verifyPost(job.statement, made.proof), { ok: true });
		return { ...made, reports, phases: reports.filter(({ state }) => state === 'start').map(({ phase }) => phase) };
	};
	slot.memory = 'low';
	const low = await prove();
	assert.equal(low.engine, 'own');
	assert.ok(low.reports.some(({ phase, state }) => phase === 'prove' && state === 'progress'));
	slot.memory = 'streaming';
	assert.equal((await prove()).engine, 'stock', 'nothing was tested yet');

	const onCpu = { proofType: WINDOW_2KIB, gpu: false, env: {}, scratch: join(folder, 'scratch') };
	assert.equal((await selfTest({ command: [native], keys, decoded, ...onCpu }, never)).proofType, WINDOW_2KIB);
	const own = await prove();
	assert.deepEqual([own.engine, own.alarm], ['own', undefined]);
	assert.equal((await prove(true)).engine, 'stock', 'a job that is to be made by the library');

	// Only the own engine verifies its proof, so only it fails under a key with other valid points.
	const key = join(folder, `${STEM}.vk`);
	await writeFile(key, (await readFile(key)).copyWithin(-192, -384));
	const fallen = await prove();
	assert.equal(fallen.engine, 'stock');
	assert.match(fallen.alarm ?? '', /disabled for proof type 10/);
	assert.deepEqual(
		fallen.phases.filter((phase) => phase === 'params'),
		['params', 'params'],
		'it begins again',
	);
	assert.deepEqual(
		[(await prove()).engine, (await readdir(decoded)).some((name) => name.endsWith('.json'))],
		['stock', false],
	);

	for (const name of [`${STEM}.params`, `${STEM}.vk`]) await copyFile(join(shared, name), join(folder, name));
	assert.equal((await prove()).engine, 'own', 'new files undo the fallback');
});

test('a self-test that cannot run reports the reason', async (t) => {
	const folder = await mkdtemp(join(tmpdir(), 'poster-self-test-'));
	t.after(() => rm(folder, { recursive: true, force: true }));
	const command = [await ensureNative()];
	const options = { command, keys: ['--params', '/nowhere'], decoded: '/nowhere', proofType: WINDOW_2KIB, env: {} };
	for (const gpu of [false, true]) {
		const missing = selfTest({ ...options, gpu, scratch: folder }, never);
		await assert.rejects(missing, { code: 'self-test-failed' });
	}
});
