/** Tests the ports on the real worker with real sectors and proofs, including worker crashes. */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdir, rename, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import type { VanillaRequest } from '../../src/codec/mesh/vanilla.ts';
import { actorId, hex32 } from '../../src/domain/ids.ts';
import { NativeChecker } from '../../src/io/native/proving/checker.ts';
import { NativeProverSlot } from '../../src/io/native/proving/prover.ts';
import { makeSample } from '../../src/io/native/proving/sample.ts';
import { NativeVerifier } from '../../src/io/native/proving/verifier.ts';
import { NativeVanillaSource } from '../../src/io/native/storage/vanilla-source.ts';
import { NativeChild } from '../../src/io/native/worker/native-child.ts';
import type { ProofJob } from '../../src/ports/prover.ts';
import { proverCompliance } from '../compliance/prover.ts';
import { storageFaultCompliance } from '../compliance/storage-faults.ts';
import { vanillaCompliance } from '../compliance/vanilla.ts';
import { verifierCompliance } from '../compliance/verifier.ts';
import type { LoneJob } from '../support/lone-prover.ts';
import { memoryLog } from '../support/memory-log.ts';
import { ensureNative, ensureParams, ensureSectors, nativeChild } from '../support/native-fixtures.ts';
import { blsSigned, secpSigned } from '../support/signatures.ts';
import { systemClock } from '../support/system-clock.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { ZERO_SECTOR_TYPE, zeroManifest, zeroVanilla } from '../support/zero-sectors.ts';

const root = temporaryFolder('poster-native-test-');
const never = new AbortController().signal;
const params = await ensureParams();
const sealed = await ensureSectors(1000, 4);
const request: VanillaRequest = {
	proofType: 10,
	miner: actorId(1000),
	randomness: hex32(`${'5b'.repeat(31)}1b`),
	sectors: sealed.sectors.slice(1, 3),
};

let paths = 0;
const spoolPath = (): string => join(root, `spool-${paths++}`);
const openSource = async (dir = sealed.dir) =>
	new NativeVanillaSource(await nativeChild('vanilla', '--storage', dir), systemClock);
const openChecker = async () => new NativeChecker(await nativeChild('check'), systemClock);
const openVerifier = async () => new NativeVerifier(await nativeChild('verify', '--params', params, '--test-params'));
/** The stock engine takes ten times as long, which suits a test that kills it during a proof. */
async function openSlot(engine: 'own' | 'stock' = 'own') {
	const child = await nativeChild('prove', '--params', params, '--test-params', '--engine', engine);
	return { child, slot: new NativeProverSlot('cpu-0', child, systemClock) };
}

/** Generates and spools the vanilla proofs for `request`. */
async function gathered(): Promise<ProofJob> {
	const source = await openSource();
	const checker = await openChecker();
	const session = await checker.begin(request, spoolPath());
	for await (const opened of source.generate(request, never)) {
		assert.ok('proof' in opened);
		assert.deepEqual(await session.check(opened.sector, opened.proof), { ok: true });
	}
	await session.finish();
	await Promise.all([source.close(), checker.close()]);
	return { statement: request, spool: session.spool };
}

const job = await gathered();
const made = await (async () => {
	const { slot } = await openSlot();
	const { proof } = await slot.prove(job, () => undefined, never);
	await slot.close();
	return proof;
})();

vanillaCompliance('native', async () => ({
	source: await openSource(),
	checker: await openChecker(),
	request,
	path: spoolPath(),
}));

storageFaultCompliance('native', async () => {
	const dir = join(root, `storage-${paths++}`);
	await cp(sealed.dir, dir, { recursive: true });
	const [replica, cache] = ['sealed', 'cache'].map((kind) => join(dir, kind, 's-t01000-1'));
	const harms = {
		unmounted: () => rename(dir, `${dir}.away`).then(() => mkdir(dir)),
		'no-replica': () => rm(replica),
		'no-cache': () => rm(cache, { recursive: true }),
		truncated: () => truncate(replica, 100),
		corrupt: () => writeFile(replica, Buffer.alloc(2048)),
	};
	const one = { ...request, sectors: request.sectors.slice(0, 1) };
	return { source: await openSource(dir), request: one, harm: (kind) => harms[kind]() };
});

test('a benchmark sample verifies, and an unknown proof type has no sample', async (t) => {
	const { slot } = await openSlot();
	const verifier = await openVerifier();
	t.after(() => Promise.all([slot.close(), verifier.close()]));
	const command = [await ensureNative()];
	const job = await makeSample(command, join(root, 'samples'), 10, never);
	const { proof } = await slot.prove(job, () => undefined, never);
	assert.deepEqual(await verifier.verifyPost(job.statement, proof), { ok: true });
	await assert.rejects(makeSample(command, join(root, 'samples'), 15, never), { code: 'sample-failed' });
});

proverCompliance('native', async () => ({ slot: (await openSlot()).slot, verifier: await openVerifier(), job }));

const message = new TextEncoder().encode('the bytes of a message CID');
verifierCompliance('native', async () => ({
	verifier: await openVerifier(),
	statement: request,
	proof: made,
	signatures: [secpSigned(message), blsSigned(message)],
}));

test('a missing verifying key is an error, not an invalid proof', async (t) => {
	const empty = join(root, 'no-params');
	await cp(params, empty, { recursive: true, filter: (path) => !path.endsWith('.vk') && !path.endsWith('.params') });
	const verifier = new NativeVerifier(await nativeChild('verify', '--params', empty, '--test-params'));
	t.after(() => verifier.close());
	await assert.rejects(verifier.verifyPost(request, made), { code: 'verifier-no-key' });
});

test('test keys are used only when configured', async (t) => {
	const verifier = new NativeVerifier(await nativeChild('verify', '--params', params));
	t.after(() => verifier.close());
	await assert.rejects(verifier.verifyPost(request, made), { code: 'verifier-no-key' });
	assert.deepEqual(await verifier.keys(), []);
});

test('a prover killed in the middle of a proof loses that job at once, and proves the next one', async (t) => {
	const { slot, child } = await openSlot('stock');
	t.after(() => slot.close());
	const killed = Promise.withResolvers<number>();
	const run = slot.prove(
		job,
		() => {
			const { pid } = child;
			if (pid === undefined) return;
			process.kill(pid, 'SIGKILL');
			killed.resolve(pid);
		},
		never,
	);
	await assert.rejects(run, { code: 'prover-crashed' });
	const first = await killed.promise;
	assert.throws(() => process.kill(first, 0), { code: 'ESRCH' });
	const { proof } = await slot.prove(job, () => undefined, never);
	assert.equal(proof.length, made.length);
	assert.notEqual(child.pid, first);
});

test('closing in the middle of a proof leaves no process', async () => {
	const { slot, child } = await openSlot('stock');
	const started = Promise.withResolvers<void>();
	const run = assert.rejects(
		slot.prove(job, () => started.resolve(), never),
		{ code: 'prover-crashed' },
	);
	await started.promise;
	const pid = child.pid as number;
	await slot.close();
	await run;
	assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' });
});

test('a killed checker loses its session and resumes from the spool', async (t) => {
	const child = await nativeChild('check');
	const checker = new NativeChecker(child, systemClock);
	t.after(() => checker.close());
	const source = await openSource();
	t.after(() => source.close());
	const path = spoolPath();
	const session = await checker.begin(request, path);
	const opened: { sector: number; proof: Uint8Array }[] = [];
	for await (const one of source.generate(request, never)) {
		assert.ok('proof' in one);
		opened.push(one);
	}
	const [first, second] = opened as [(typeof opened)[0], (typeof opened)[0]];
	assert.deepEqual(await session.check(first.sector as never, first.proof), { ok: true });
	process.kill(child.pid as number, 'SIGKILL');
	await assert.rejects(session.check(second.sector as never, second.proof), { code: 'check-unavailable' });
	const next = await checker.begin(request, path);
	assert.deepEqual(next.resumed, [first.sector]);
	await next.drop();
});

test('a damaged, shortened or removed file fails its own sector with its own reason', async (t) => {
	const dir = join(root, 'damaged');
	await cp(sealed.dir, dir, { recursive: true });
	const name = (number: number): string => `s-t01000-${number}`;
	await writeFile(join(dir, 'sealed', name(0)), Buffer.alloc(2048, 3));
	await truncate(join(dir, 'sealed', name(1)), 1000);
	await rm(join(dir, 'cache', name(2)), { recursive: true });
	const source = await openSource(dir);
	t.after(() => source.close());
	const outcomes = new Map<number, string>();
	for await (const opened of source.generate({ ...request, sectors: sealed.sectors }, never)) {
		outcomes.set(opened.sector, 'proof' in opened ? 'opened' : opened.failure);
	}
	assert.deepEqual(
		[...outcomes].sort(([a], [b]) => a - b),
		[
			[0, 'failed'],
			[1, 'short'],
			[2, 'missing'],
			[3, 'opened'],
		],
	);
});

test('vanilla proofs of 32 GiB sectors are checked in full', async (t) => {
	const checker = await openChecker();
	t.after(() => checker.close());
	const zeros: VanillaRequest = { ...request, proofType: ZERO_SECTOR_TYPE, sectors: zeroManifest(3) };
	const session = await checker.begin(zeros, spoolPath());
	for (const sector of zeros.sectors) {
		const proof = zeroVanilla(zeros, sector);
		const wrong = new Uint8Array(proof);
		// A sibling in the seventh row of the third path.
		const at = 56 + 2 * (4 + 8 + 240 * 10 + 8 + 64) + 4 + 8 + 6 * 240 + 8;
		wrong[at] = (wrong[at] ?? 0) ^ 1;
		const verdict = await session.check(sector.number, wrong);
		assert.equal(!verdict.ok && verdict.code, 'merkle');
		assert.deepEqual(await session.check(sector.number, proof), { ok: true });
	}
	await session.drop();
});

for (const paused of process.platform === 'linux' ? [false, true] : [false]) {
	const where = paused ? 'while the worker stands still' : 'in the middle of a proof';
	test(`when this process is killed ${where}, the worker is gone too`, async () => {
		const lone: LoneJob = { params, path: job.spool.path, statement: job.statement, paused };
		const parent = fork(join(import.meta.dirname, '../support/lone-prover.ts'), [JSON.stringify(lone)]);
		const [pid] = (await once(parent, 'message')) as [number];
		parent.kill('SIGKILL');
		await until('the worker is gone', () => {
			try {
				process.kill(pid, 0);
				return false;
			} catch {
				return true;
			}
		});
	});
}

test('the checker reports a full disk and keeps running', async (t) => {
	// A file size limit is a portable way to make writes fail.
	const shell = ['/bin/sh', '-c', 'trap "" XFSZ; ulimit -f 4; exec "$0" check', await ensureNative()] as const;
	const child = new NativeChild(
		{ clock: systemClock, log: memoryLog() },
		{ command: shell, env: process.env, scratch: join(root, 'no-room'), nice: 10 },
	);
	const checker = new NativeChecker(child, systemClock);
	t.after(() => checker.close());
	const { pid } = await child.start();
	await assert.rejects(checker.begin(request, spoolPath()), { code: 'spool-io' });
	assert.equal((await child.start())['pid'], pid);
});
