import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { keys, readNumbers } from '../../../../../src/core/runtime/index.ts';
import { actorId, hex32, type MonoMs } from '../../../../../src/domain/ids.ts';
import { Ed25519Identity } from '../../../../../src/io/identity/ed25519.ts';
import { openStore } from '../../../../../src/io/level/store.ts';
import { createHome } from '../../../../../src/node/base/home/home.ts';
import { lockHome } from '../../../../../src/node/base/home/lock.ts';
import {
	type BenchOptions,
	type BenchStep,
	benchProve,
	saveBench,
} from '../../../../../src/node/proving/prover/bench-prove.ts';
import { ProofTimes } from '../../../../../src/node/proving/prover/proof-times.ts';
import type { ProofJob, ProofOutput, ProofPhase } from '../../../../../src/ports/prover.ts';
import { fakeVanilla } from '../../../../support/fakes/fake-proofs.ts';
import { FakeProverSlot, FakeVerifier } from '../../../../support/fakes/fake-prover.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { fakeManifest } from '../../../../support/work-items.ts';

const root = temporaryFolder('poster-bench-test-');
const files: string[] = [];

async function sample(proofType: number): Promise<ProofJob> {
	const [sector] = fakeManifest(7);
	assert.ok(sector !== undefined);
	const statement = { proofType, miner: actorId(0), randomness: hex32('00'.repeat(32)), sectors: [sector] };
	const path = join(root, `sample-${files.length}`);
	files.push(path);
	await writeFile(path, fakeVanilla(statement, sector));
	return { statement, spool: { path, slotOf: () => 0 } };
}

function options(change: Partial<BenchOptions> = {}, steps: BenchStep[] = []): BenchOptions {
	return {
		workers: { slots: [new FakeProverSlot('a'), new FakeProverSlot('b')], sample, verifier: new FakeVerifier() },
		proofTypes: [10, 13],
		slotFilters: [{ slot: 'b', proofTypes: [10], miners: null, readsOwnStorage: false }],
		repetitions: 2,
		onStep: (step) => steps.push(step),
		signal: new AbortController().signal,
		...change,
	};
}

test('each slot is warmed up and benchmarked for its proof types, with phases in order', async () => {
	const steps: BenchStep[] = [];
	const results = await benchProve(systemClock, options({}, steps));
	assert.deepEqual(
		results.map(({ slot, proof, sectors, repetitions }) => [slot, proof, sectors, repetitions]),
		[
			['a', 'window 2KiB', 2, 2],
			['a', 'window 32GiB', 2349, 2],
			['b', 'window 2KiB', 2, 2],
		],
	);
	for (const { phases, whole, samples, device } of results) {
		assert.deepEqual(Object.keys(phases), ['read', 'params', 'circuit', 'synthesis', 'prove']);
		assert.equal(whole.proofs, 2);
		assert.equal(samples.length, 2);
		assert.equal(device, 'fake');
	}
	const first = steps.filter(({ slot, proof }) => slot === 'a' && proof === 'window 2KiB');
	assert.deepEqual([...new Set(first.map(({ repetition }) => repetition))], [0, 1, 2]);
	assert.ok(!files.some((file) => existsSync(file)), 'the samples are removed');
	assert.equal(files.length, 3);
});

test('a GPU is also benchmarked with two jobs in flight when the own engine runs', async () => {
	const slot = new FakeProverSlot('a');
	const spare = new FakeProverSlot('a-ahead', 'a');
	const workers = { slots: [slot, spare], sample, verifier: new FakeVerifier() };
	const steps: BenchStep[] = [];
	const measured = () => benchProve(systemClock, options({ workers, proofTypes: [10] }, steps));
	const [byNobody, ...none] = await measured();
	assert.deepEqual([byNobody?.inFlight, none], [null, []], 'the spare slot alone tells nothing');
	slot.engine = 'own';
	spare.engine = 'own';
	const [result] = await measured();
	assert.deepEqual(
		result?.inFlight?.samples.map((each) => each.slot),
		['a', 'a', 'a-ahead', 'a-ahead'],
	);
	const ofSpare = steps.findIndex(({ slot: name }) => name === 'a-ahead');
	assert.ok(ofSpare < steps.findLastIndex(({ slot: name }) => name === 'a'), 'neither waits for the other');
	assert.equal(result.inFlight.whole.proofs, 4);
	assert.ok(result.inFlight.partitionsPerHour > 0);
	assert.equal(result.whole.proofs, 2, 'those alone are another matter');
});

test('the own engine is compared with the same number of stock proofs', async () => {
	let now = 0;
	const clock = { ...systemClock, now: () => now as MonoMs };
	class Timed extends FakeProverSlot {
		override async prove(job: ProofJob, ...more: [(phase: ProofPhase) => void, AbortSignal]): Promise<ProofOutput> {
			now += job.stock === true ? 250 : 100;
			const made = await super.prove(job, ...more);
			return { ...made, peakRssMb: job.stock === true ? 900 : 300 };
		}
	}
	const slot = new Timed('a');
	const workers = { slots: [slot], sample, verifier: new FakeVerifier() };
	const steps: BenchStep[] = [];
	const measured = () => benchProve(clock, options({ workers, proofTypes: [10] }, steps));
	slot.engine = 'stock';
	assert.equal((await measured())[0]?.stock, null, 'they are the library’s already');
	assert.ok(!steps.some(({ stock }) => stock));
	slot.engine = 'own';
	const [result] = await measured();
	assert.deepEqual([result?.stock?.ratio, result?.stock?.whole.proofs, result?.stock?.whole.p50Ms], [0.4, 2, 250]);
	assert.deepEqual(Object.keys(result?.stock?.phases ?? {}), ['read', 'params', 'circuit', 'synthesis', 'prove']);
	assert.deepEqual([result?.engine, result?.whole.p50Ms, result?.samples.length], ['own', 100, 2]);
	assert.equal(result?.peakRssMb, 300, 'that of our proofs');
	const byLibrary = steps.filter(({ stock }) => stock).map(({ repetition }) => repetition);
	assert.deepEqual([...new Set(byLibrary)], [0, 1, 2]);
});

test('an invalid proof fails the benchmark', async () => {
	const workers = { slots: [new FakeProverSlot('a')], sample, verifier: new FakeVerifier() };
	workers.verifier.verifyPost = async () => ({ ok: false, detail: 'it is another proof' });
	await assert.rejects(benchProve(systemClock, options({ workers })), { code: 'bench-refused' });
});

test('results are saved for the node, unless it is running', async (t) => {
	const home = await createHome(join(root, 'home'), {
		identity: Ed25519Identity.generate(),
		meshKey: new Uint8Array(32),
		operator: { key: Ed25519Identity.generate() },
	});
	const device = [new FakeProverSlot('a'), new FakeProverSlot('a-ahead', 'a'), new FakeProverSlot('b')];
	for (const slot of device) slot.engine = 'own';
	const workers = { slots: device, sample, verifier: new FakeVerifier() };
	const results = await benchProve(systemClock, options({ workers, proofTypes: [10] }));
	const log = memoryLog();
	const running = await lockHome(home.paths.lock);
	await assert.rejects(saveBench(home, results, log), { code: 'home-in-use' });
	await running.release();
	await saveBench(home, results, log);
	const store = await openStore(home.paths.store, home.identity.id);
	t.after(() => store.close());
	const durations = readNumbers(await store.get(keys.durations(10)));
	assert.equal(durations.length, 8, 'two proofs each, and two more of both in flight');
	const times = await ProofTimes.load(store, log);
	assert.deepEqual(
		times.all().map(({ slot, proof, whole }) => [slot, proof, whole.proofs]),
		[
			['a', 'window 2KiB', 4],
			['a-ahead', 'window 2KiB', 2],
			['b', 'window 2KiB', 2],
		],
	);
});
