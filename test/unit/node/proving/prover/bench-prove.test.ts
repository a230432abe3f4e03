import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { renderBench } from '../../../../../src/cli/render/bench.ts';
import { keys, readNumbers } from '../../../../../src/core/runtime/index.ts';
import { actorId, hex32, type MonoMs } from '../../../../../src/domain/ids.ts';
import { Ed25519Identity } from '../../../../../src/io/identity/ed25519.ts';
import { openStore } from '../../../../../src/io/level/store.ts';
import { readProof } from '../../../../../src/io/native/proving/prove-frames.ts';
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

/** Benchmarks a slot whose proofs take 10 s each, and whose worker adds these fields to its `proof` frames in turn. */
async function benchFrames(...frames: object[]) {
	let now = 0;
	const sectorCounts = [];
	class Framed extends FakeProverSlot {
		override async prove(...order: Parameters<FakeProverSlot['prove']>): Promise<ProofOutput> {
			now += 10_000;
			const { proof } = await super.prove(...order);
			return readProof({ header: { phases: {}, ...frames.shift() }, body: proof }, { gpus: ['a card'] });
		}
	}
	const counted = (proofType, _signal, sectors) => {
		sectorCounts.push(sectors);
		return sample(proofType);
	};
	const workers = { slots: [new Framed('a')], sample: counted, verifier: new FakeVerifier() };
	const clock = { ...systemClock, now: () => now as MonoMs };
	const [result] = await benchProve(clock, options({ workers, proofTypes: [13], repetitions: 3 }));
	return { result, sectorCounts, text: renderBench(result) };
}

test('a full partition shows what it takes of the host and of the card, without the warm-up', async () => {
	const frame = (cpuMs, busyMs, peakMb) => ({ cpuMs, peakRssMb: 1500, card: { busyMs, peakMb, vectors: 3 } });
	const warmUp = frame(99_000, 100, 99_000);
	const proofs = [frame(40_000, 9000, 14_000), frame(45_000, 8000, 14_500), frame(42_000, 7000, 14_000)];
	const { result, sectorCounts, text } = await benchFrames(warmUp, ...proofs);
	assert.deepEqual(sectorCounts, [2349]);
	assert.deepEqual([result.cpuMs, result.card], [42_000, { busyMs: 8000, busyShare: 0.8, peakMb: 14_500, vectors: 3 }]);
	assert.match(text, /^Host: 42\S* ?s of CPU time per proof\. Peak memory 1500 MiB/m);
	assert.match(text, /^Card: busy for 8.* 80 % of the time\. Peak memory 14500 MiB\. 3 vectors stayed on the card/m);
});

test('figures that a prover does not report are left out', async () => {
	const external = await benchFrames();
	assert.deepEqual([external.result.cpuMs, external.result.card], [null, null]);
	assert.doesNotMatch(external.text, /Host:|Card:/);
	const bellperson = await benchFrames({}, { card: { busyMs: 5000, peakMb: null, vectors: 0 } });
	assert.match(bellperson.text, /^Card: .* 50 % of the time\. The vectors were on the host\.$/m);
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
	const device = [new FakeProverSlot('a'), new FakeProverSlot('b')];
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
	assert.equal(durations.length, 4, 'two proofs each');
	const times = await ProofTimes.load(store, log);
	assert.deepEqual(
		times.all().map(({ slot, proof, whole }) => [slot, proof, whole.proofs]),
		[
			['a', 'window 2KiB', 2],
			['b', 'window 2KiB', 2],
		],
	);
});
