/** Cross-builds the worker, and proves with it under qemu-user. The host's worker verifies the proof. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { IN_WORKSPACE, TARGET } from '../../scripts/cargo.ts';
import { ARM64, assertMet } from '../../scripts/needs.ts';
import { NativeProverSlot } from '../../src/io/native/proving/prover.ts';
import { makeSample } from '../../src/io/native/proving/sample.ts';
import { NativeVerifier } from '../../src/io/native/proving/verifier.ts';
import { NativeChild } from '../../src/io/native/worker/native-child.ts';
import { ensureNative, ensureParams, nativeChild } from '../support/native-fixtures.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { UNOPTIMIZED } from '../support/unoptimized.ts';

assertMet(ARM64);

const TRIPLE = 'aarch64-unknown-linux-gnu';
const WINDOW_2KIB = 10;
const never = new AbortController().signal;

/** Returns the command that runs the worker. */
function crossBuild(): readonly string[] {
	const linker = ['--config', `target.${TRIPLE}.linker="aarch64-linux-gnu-gcc"`];
	const args = ['build', '--release', '--locked', '-p', 'poster-native', '--target', TRIPLE, ...linker, ...UNOPTIMIZED];
	const { status } = spawnSync('cargo', args, { ...IN_WORKSPACE, stdio: ['ignore', 2, 2] });
	assert.equal(status, 0, 'The cross-build failed.');
	return ['qemu-aarch64', '-L', '/usr/aarch64-linux-gnu', join(TARGET, TRIPLE, 'release/poster-native')];
}

test('the arm64 worker makes a valid 2 KiB WindowPoSt with the built-in prover', async (t) => {
	const command = crossBuild();
	const folder = temporaryFolder('poster-arm64-', t);
	const keys = ['--params', await ensureParams(), '--test-params'];
	const job = await makeSample([await ensureNative()], folder, WINDOW_2KIB, never);
	const child = new NativeChild(
		{ clock: systemClock, log: silentLog },
		{
			command: [...command, 'prove', ...keys, '--engine', 'own'],
			env: process.env,
			scratch: join(folder, 'worker'),
			nice: 0,
		},
	);
	const slot = new NativeProverSlot('arm64', child, systemClock);
	t.after(() => slot.close());
	const verifier = new NativeVerifier(await nativeChild('verify', ...keys));
	t.after(() => verifier.close());

	const made = await slot.prove({ ...job, mergePadding: true, fallback: false }, () => undefined, never);
	assert.deepEqual([slot.arithmetic, made.engine, made.alarm], ['blst', 'own', undefined]);
	assert.deepEqual(await verifier.verifyPost(job.statement, made.proof), { ok: true });
});
