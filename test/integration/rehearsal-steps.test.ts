/** The cheap steps of the rehearsal name each fault of the spool, the workers and the parameter files. */
import assert from 'node:assert/strict';
import { cp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parameterFiles } from '../../src/domain/proofs/parameters.ts';
import { NativeChecker } from '../../src/io/native/proving/checker.ts';
import { makeSample } from '../../src/io/native/proving/sample.ts';
import { NativeVerifier } from '../../src/io/native/proving/verifier.ts';
import { ParamsStep } from '../../src/node/monitoring/observations/rehearsal/params-step.ts';
import { SpoolStep } from '../../src/node/monitoring/observations/rehearsal/spool-step.ts';
import { Gatherer } from '../../src/node/proving/gather/gatherer.ts';
import { SpoolFolder } from '../../src/node/proving/gather/spool-folder.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { memoryMetrics } from '../support/memory-metrics.ts';
import { ensureNative, ensureParams, nativeChild } from '../support/native-fixtures.ts';
import { silentLog as log } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { host } from '../support/system-host.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const attempt = { signal: new AbortController().signal, timeoutMs: 1_000 };

async function partsOf(t: TestContext) {
	const root = temporaryFolder('poster-steps-', t);
	return {
		...host,
		root,
		log,
		clock: new ManualClock(),
		core: { self: 'self', nameOf: () => 'prover-1', hasRole: () => true },
		roster: () => ({ peers: [{ id: 'self', miners: [] }], miners: [{ miner: 1000 }] }),
		health: { summaries: () => [] },
	};
}

async function found(source): Promise<string> {
	const problems = await source.steps()[0].run(attempt);
	return problems.map(({ code, subject, facts }) => `${code} ${subject}: ${facts.reason}. ${facts.advice}`).join();
}

test('the spool step tells the folder, its size, the check worker and the worker binary apart', async (t) => {
	const parts = await partsOf(t);
	const spool = { path: join(parts.root, 'spool'), maxBytes: 2 ** 31 };
	const child = await nativeChild('check');
	t.after(() => child.close());
	const checker = new NativeChecker(child, systemClock);
	let begun = 0;
	const counted = { begin: (...args) => ++begun && checker.begin(...args) };
	const spools = await SpoolFolder.open(spool.path, spool.maxBytes);
	const gatherer = new Gatherer({ ...parts, checker: counted, spools, metrics: memoryMetrics() }, { self: 'self' });
	const command = [await ensureNative()];
	const workers = { sample: (type, signal) => makeSample(command, join(parts.root, 'sample'), type, signal) };
	const step = new SpoolStep({ ...parts, config: { spool }, workers, proofTypes: [13] }, gatherer);
	assert.equal(await found(step), '');
	assert.deepEqual([await readdir(spool.path), await readdir(join(parts.root, 'sample'))], [[], []]);

	spool.maxBytes = 2 ** 20;
	assert.match(await found(step), /^spool-unusable .*max_bytes is 1.0 MB, but a full partition needs 58.6 MB/);
	spool.maxBytes = 2 ** 31;

	await rm(spool.path, { recursive: true });
	assert.match(await found(step), /^spool-unusable .*does not exist/);
	const { statement } = await workers.sample(13, attempt.signal);
	const { localError } = await gatherer.probe({ peer: 'self', request: statement, signal: attempt.signal });
	assert.equal(localError?.code, 'spool-io');
	// A real job creates the missing folder itself, so the step passes again.
	await (await checker.begin(statement, join(spool.path, 'job'))).drop();
	assert.equal(await found(step), '');

	process.kill(child.pid, 'SIGSTOP');
	const hung = found(step);
	await until('the probe waits for the worker', () => begun === 4);
	parts.clock.advance(attempt.timeoutMs);
	assert.match(await hung, /^rehearsal-failed check worker: the check worker does not answer/);
	process.kill(child.pid, 'SIGCONT');
	assert.equal(await found(step), '');

	command[0] = join(parts.root, 'absent');
	assert.match(await found(step), /^rehearsal-failed \S+absent: the program \S+ does not exist/);
	await writeFile(command[0], '');
	assert.match(await found(step), /is not executable. Run `chmod \+x \S+absent`/);
});

test('the params step names the file and its fault, and counts changes', async (t) => {
	const parts = await partsOf(t);
	const [key, file] = parameterFiles([10], true).map(({ name }) => join(parts.root, name));
	const restore = async () => {
		for (const { name } of parameterFiles([10], true))
			await cp(join(await ensureParams(), name), join(parts.root, name));
	};
	await restore();
	const child = await nativeChild('verify', '--params', parts.root, '--test-params');
	t.after(() => child.close());
	const workers = { verifier: new NativeVerifier(child) };
	const step = new ParamsStep({ ...parts, workers, config: { proofs: { testParameters: parts.root } } }, 10, true);
	assert.deepEqual([await found(step), await found(step), step.changes], ['', '', 0]);
	const faults = [
		[file, /truncated/, () => truncate(file, 2 ** 20)],
		[file, /is missing/, () => rm(file)],
		[key, /is missing/, () => rm(key)],
		[key, /verifying key is damaged/, async () => writeFile(key, (await readFile(key)).fill(7, 1000, 1100))],
	] as const;
	for (const [path, reason, fault] of faults) {
		await fault();
		const text = await found(step);
		assert.ok(text.startsWith(`params-unusable ${path}:`), text);
		assert.match(text, reason);
		await restore();
		assert.equal(await found(step), '');
	}
	assert.equal(step.changes, 2 * faults.length);

	// Without test parameters in the config, the step expects the published key, and rejects the test key.
	const published = new ParamsStep({ ...parts, workers, config: { proofs: { params: parts.root } } }, 10, true);
	assert.match(
		await found(published),
		/`rm \S+\.vk` and `poster-node params fetch --size 2KiB --kind window --for verify`/,
	);
});
