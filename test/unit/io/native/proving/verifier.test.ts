import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NativeVerifier } from '../../../../../src/io/native/proving/verifier.ts';
import { NativeChild } from '../../../../../src/io/native/worker/native-child.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { systemClock } from '../../../../support/system-clock.ts';

const WORKER = resolve(import.meta.dirname, '../../../../support/fakes/native-worker.ts');

async function verifierOf(t: TestContext, behaviour: string): Promise<NativeVerifier> {
	const root = await mkdtemp(join(tmpdir(), 'poster-verifier-test-'));
	const child = new NativeChild(
		{ clock: systemClock, log: memoryLog() },
		{ command: [process.execPath, WORKER, behaviour], env: process.env, scratch: join(root, 'scratch'), nice: 10 },
	);
	const verifier = new NativeVerifier(child);
	t.after(async () => {
		await verifier.close();
		await rm(root, { recursive: true, force: true });
	});
	return verifier;
}

test('a verifier that cannot start says why, with the advice of its worker', async (t) => {
	const verifier = await verifierOf(t, 'fatal');
	await assert.rejects(verifier.keys(), {
		code: 'verifier-unavailable',
		message: 'the verifier is unavailable: a published key',
		advice: 'another folder',
	});
});

test('a version mismatch is reported by keys() and makes verification unavailable', async (t) => {
	const verifier = await verifierOf(t, 'refuses');
	await assert.rejects(verifier.keys(), { code: 'native-refused' });
	const verdict = verifier.verifySignature(1, new Uint8Array(20), new Uint8Array(1), new Uint8Array(65));
	await assert.rejects(verdict, { code: 'verifier-unavailable', message: /unknown option --own-dir/ });
});
