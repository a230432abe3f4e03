/** External provers with the frame protocol and the Damocles protocol. */
import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { isPosterError, PosterError } from '../../../../../src/domain/errors.ts';
import { actorId, hex32, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { DAMOCLES_LINES } from '../../../../../src/io/native/damocles/damocles-lines.ts';
import { damoclesDialect } from '../../../../../src/io/native/damocles/damocles-prover.ts';
import { FOREIGN_DIALECT, NativeProverSlot } from '../../../../../src/io/native/proving/prover.ts';
import type { ProofJob } from '../../../../../src/ports/prover.ts';
import { proverCompliance } from '../../../../compliance/prover.ts';
import { fakeCommR, fakeProof, fakeVanilla } from '../../../../support/fakes/fake-proofs.ts';
import { FakeVerifier } from '../../../../support/fakes/fake-prover.ts';
import { patiently } from '../../../../support/patiently.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { FAKES, fakeChild } from '../fake-child.ts';

const root = temporaryFolder('poster-external-');
const never = new AbortController().signal;
const ignore = (): void => undefined;

const miner = actorId(1000);
const statement = {
	proofType: 10,
	miner,
	randomness: hex32(`${'5b'.repeat(31)}1b`),
	sectors: [1, 2].map((n) => ({ number: sectorNumber(n), commR: fakeCommR(1000, n), updated: n === 2 })),
};
const spool = { path: join(root, 'spool'), slotOf: (sector: number) => sector - 1 };
await writeFile(spool.path, Buffer.concat(statement.sectors.map((sector) => fakeVanilla(statement, sector))));
const job: ProofJob = { statement, spool };

const storage = join(root, 'storage');
for (const entry of ['sealed/s-t01000-1', 'cache/s-t01000-1', 'update/s-t01000-2', 'update-cache/s-t01000-2']) {
	await mkdir(join(storage, entry), { recursive: true });
}

function child(program: string, args: readonly string[], options = {}) {
	return fakeChild([process.execPath, join(FAKES, program), ...args], systemClock, options).child;
}

const failedWith = (code: string) => (error: unknown) =>
	isPosterError(error, 'prover-failed') && error.meta['code'] === code;

proverCompliance('example prover', async () => ({
	slot: new NativeProverSlot('external-0', child('example-prover.ts', []), systemClock),
	verifier: new FakeVerifier(),
	job,
}));

test('slots of one prover run concurrently, and aborting a hung job spares the other', async (t) => {
	await patiently('one is cancelled while both run', async (ms) => {
		const shared = child('example-prover.ts', [String(ms)]);
		const [first, second] = ['a', 'b'].map((name) => new NativeProverSlot(name, shared, systemClock, FOREIGN_DIALECT));
		assert.ok(first !== undefined && second !== undefined);
		t.after(() => first.close());
		const phases: string[] = [];
		const stop = new AbortController();
		const kept = first.prove(job, ({ phase, state }) => phases.push(`a ${phase} ${state}`), never);
		const left = second.prove(
			job,
			({ phase, state }) => {
				phases.push(`b ${phase} ${state}`);
				if (phase === 'prove') stop.abort(new PosterError('prover-hung', 'stands still'));
			},
			stop.signal,
		);
		const [outcome] = await Promise.allSettled([left]);
		const pid = shared.pid;
		assert.deepEqual([...(await kept).proof], [...fakeProof(statement)]);
		assert.equal(shared.pid, pid, 'the process lives');
		const both = phases.indexOf('b prove start') < phases.indexOf('a prove end');
		if (!both || outcome.status === 'fulfilled') return false;
		assert.equal(outcome.reason.code, 'prover-cancelled');
		return true;
	});
});

test('an external prover gets the configured TMPDIR', async (t) => {
	const worker = child('native-worker.ts', ['echo'], { tmpDir: '/tmp' });
	t.after(() => worker.close());
	assert.equal((await worker.request({ type: 'ask' }, new Uint8Array(0))).header['tmp'], '/tmp');
});

function damocles(t: TestContext, behaviour: string, folders = [storage], options = {}) {
	const process = child('damocles-prover.ts', [behaviour], { format: DAMOCLES_LINES, ...options });
	const slot = new NativeProverSlot('external-0', process, systemClock, damoclesDialect(folders));
	t.after(() => slot.close());
	return { process, slot };
}

for (const behaviour of ['array', 'base64']) {
	test(`a Damocles prover gets the paths of sealed and updated sectors and proves (${behaviour})`, async (t) => {
		const { slot } = damocles(t, behaviour);
		for (let i = 0; i < 2; i++) {
			const { proof } = await slot.prove(job, ignore, never);
			assert.deepEqual(await new FakeVerifier().verifyPost(statement, proof), { ok: true });
		}
	});
}

test('a job with remote sectors fails before it reaches a Damocles prover', async (t) => {
	const { slot } = damocles(t, 'array', [join(root, 'nowhere')]);
	await assert.rejects(slot.prove(job, ignore, never), failedWith('not-held-here'));
});

test('a job can be cancelled while its file lookup hangs', async (t) => {
	const asked = Promise.withResolvers<void>();
	const request = (): Promise<never> => {
		asked.resolve();
		return new Promise(() => undefined);
	};
	const worker = child('example-prover.ts', []);
	t.after(() => worker.close());
	const slot = new NativeProverSlot('external-0', worker, systemClock, { request, cancels: 'none' });
	const stop = new AbortController();
	const proven = slot.prove(job, ignore, stop.signal);
	await asked.promise;
	stop.abort();
	await assert.rejects(proven, { code: 'prover-cancelled' });
	assert.equal(worker.deaths, 0);
});

test('faults and errors of a Damocles prover cost the job, not the process', async (t) => {
	for (const [behaviour, code] of [
		['faults', 'faults'],
		['error', 'external'],
	] as const) {
		const { slot, process } = damocles(t, behaviour);
		for (let i = 0; i < 2; i++) await assert.rejects(slot.prove(job, ignore, never), failedWith(code));
		assert.notEqual(process.pid, undefined);
	}
});

test('a response with two proofs is rejected', async (t) => {
	const { slot } = damocles(t, 'two-proofs');
	await assert.rejects(slot.prove(job, ignore, never), { code: 'prover-crashed' });
});

test('cancelling kills a Damocles prover but keeps its slot in service', { timeout: 120_000 }, async (t) => {
	const { process } = damocles(t, 'hangs');
	const dialect = damoclesDialect([storage]);
	const request = await dialect.request(job);
	// The file lookup is immediate, so the prover has the job before the cancel.
	const slot = new NativeProverSlot('external-0', process, systemClock, { ...dialect, request: async () => request });
	slot.watch((inService) => assert.ok(inService, 'it went out of service'));
	for (let i = 0; i < 3; i++) {
		await process.start();
		const before = process.pid;
		const stop = new AbortController();
		const run = slot.prove(job, ignore, stop.signal);
		setImmediate(() => stop.abort());
		await assert.rejects(run, { code: 'prover-cancelled' });
		assert.notEqual(process.pid, before);
	}
});

test('a prover with a wrong or late ready line is not used', async (t) => {
	const chatty = damocles(t, 'chatty');
	const unready = { name: 'PosterError', code: 'prover-unavailable', advice: /window_post processor ready/ };
	await assert.rejects(chatty.slot.prove(job, ignore, never), unready);
	const mute = damocles(t, 'mute', [storage], { readyMs: 50 });
	await assert.rejects(mute.slot.prove(job, ignore, never), (error) => {
		assert.ok(isPosterError(error, 'prover-unavailable') && isPosterError(error.cause, 'native-start-timeout'));
		return true;
	});
});

test('an overlong line is rejected', () => {
	const decoder = DAMOCLES_LINES.decoder();
	assert.throws(() => [...decoder.push(Buffer.alloc(limits.externalLineBytes + 1, 'x'))], { code: 'native-protocol' });
	const byBytes = DAMOCLES_LINES.decoder();
	const said = [...'window_post processor ready\n'].flatMap((byte) => [...byBytes.push(Buffer.from(byte))]);
	assert.deepEqual(
		said.map(({ header }) => header['type']),
		['ready'],
	);
});
