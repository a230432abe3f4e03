/** The fast test setup and the trapdoor prover, checked by the real verifier. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdir, readFile, truncate, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { actorId, hex32 } from '../../src/domain/ids.ts';
import { parameterFiles } from '../../src/domain/proofs/parameters.ts';
import { NativeVerifier } from '../../src/io/native/proving/verifier.ts';
import { parseConfig } from '../../src/node/base/config/config.ts';
import { startWorkers } from '../../src/node/proving/workers/workers.ts';
import { forgeProof } from '../support/fakes/trapdoor.ts';
import { memoryLog } from '../support/memory-log.ts';
import { ensureNative, nativeChild } from '../support/native-fixtures.ts';
import { systemClock } from '../support/system-clock.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { zeroManifest, zeroVanilla } from '../support/zero-sectors.ts';

const native = await ensureNative();
const root = temporaryFolder('poster-test-setup-');
const never = new AbortController().signal;
const challenge = { miner: actorId(1000), randomness: hex32(`${'5b'.repeat(31)}1b`) };
const [keyName = '', parametersName = ''] = parameterFiles([10], true).map(({ name }) => name);

/** Returns the command's events, or its error code. */
function generate(dir: string, ...options: string[]): string[] {
	const { stdout } = spawnSync(native, ['params', 'generate-test', '--dir', dir, ...options], { encoding: 'utf8' });
	const lines = stdout
		.trim()
		.split('\n')
		.map((line) => JSON.parse(line));
	return lines.map(({ event, error }) => event ?? error.code);
}

test('a full setup completes a key-only folder and never replaces existing files', async () => {
	const dir = join(root, 'complete');
	assert.deepEqual(generate(dir, '--fast', '--vk-only'), ['start', 'done', 'finished']);
	assert.ok(!(await readdir(dir)).includes(parametersName));
	const key = await readFile(join(dir, keyName));
	assert.deepEqual(generate(dir, '--fast', '--seed', '1'), ['bad-params']);
	assert.deepEqual(generate(dir, '--fast'), ['start', 'progress', 'progress', 'done', 'finished']);
	assert.deepEqual(await readFile(join(dir, keyName)), key);
	assert.equal(spawnSync(native, ['params', 'verify', '--dir', dir, '--test']).status, 0);
	assert.deepEqual(generate(dir, '--fast'), ['exists', 'finished']);
	await truncate(join(dir, parametersName), 1_000_000);
	assert.deepEqual(generate(dir, '--fast'), ['bad-params']);
});

test('invalid setup options are refused', () => {
	for (const options of ['--vk-only', '--size 32GiB', '--fast --sectors 0', '--fast --sectors 2 --kind both']) {
		assert.deepEqual(generate(join(root, 'invalid'), ...options.split(' ')), ['bad-arguments'], options);
	}
});

test('a forged proof verifies only where test parameters are enabled', async (t) => {
	const dir = join(root, 'public');
	generate(dir, '--fast', '--vk-only');
	const key = await readFile(join(dir, keyName));
	const statement = { ...challenge, proofType: 10, sectors: zeroManifest(2) };
	const proof = await forgeProof(statement, key, 0, never);
	const testing = new NativeVerifier(await nativeChild('verify', '--params', dir, '--test-params'));
	const production = new NativeVerifier(await nativeChild('verify', '--params', dir));
	t.after(() => Promise.all([testing.close(), production.close()]));
	assert.deepEqual(await testing.verifyPost(statement, proof), { ok: true });
	await assert.rejects(production.verifyPost(statement, proof), { code: 'verifier-no-key' });
	await assert.rejects(forgeProof(statement, key, 1, never), /not generated with --fast --seed 1/);
});

test('the trapdoor prover proves exactly the statement of a 32 GiB job', { timeout: 300_000 }, async (t) => {
	const dir = join(root, '32GiB');
	generate(dir, '--fast', '--vk-only', '--size', '32GiB');
	const text = `
[proofs]
test_parameters = "${dir}"
[prover]
slots = 0
[[prover.external]]
bin = "${process.execPath}"
args = ["${resolve(import.meta.dirname, '../support/fakes/trapdoor-prover.ts')}", "--params", "${dir}"]
ready_timeout_ms = 60000`;
	const config = parseConfig(text, join(root, 'config.toml'));
	const workers = startWorkers(
		{ clock: systemClock, log: memoryLog() },
		{ config, command: [native], scratch: join(root, 'workers') },
	);
	t.after(() => workers.close());
	const { slots, checker, verifier } = workers;
	const [slot] = slots;
	assert.ok(slot !== undefined && checker !== undefined);
	const statement = { ...challenge, proofType: 13, sectors: zeroManifest(3) };
	const spool = join(root, 'spool');
	const session = await checker.begin(statement, spool);
	for (const sector of statement.sectors) await session.check(sector.number, zeroVanilla(statement, sector));
	await session.finish();
	const prove = () => slot.prove({ statement, spool: session.spool }, () => undefined, never);

	const { proof } = await prove();
	assert.deepEqual(await verifier.verifyPost(statement, proof), { ok: true });
	for (const change of [{ sectors: zeroManifest(2) }, { randomness: hex32('11'.repeat(32)) }]) {
		assert.equal((await verifier.verifyPost({ ...statement, ...change }, proof)).ok, false);
	}
	await writeFile(spool, (await readFile(spool)).fill(0));
	await assert.rejects(prove(), /a vanilla proof is missing/);
});
