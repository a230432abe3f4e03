/** How GPU workers are started, and how two jobs share one process. */
import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { startWorkers, type Workers } from '../../../../../src/node/proving/workers/workers.ts';
import type { ProofJob, ProofPhase, ProverSlot } from '../../../../../src/ports/prover.ts';
import { installSmi } from '../../../../support/fakes/nvidia-smi.ts';
import type { Told } from '../../../../support/fakes/told-worker.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';
import { ONE_SECTOR_STATEMENT } from '../../../../support/work-items.ts';

const FAKES = resolve(import.meta.dirname, '../../../../support/fakes');
const root = temporaryFolder('poster-gpu-slots-');
const never = new AbortController().signal;
const bin = join(root, 'bin');
const { PATH } = process.env;
let homes = 0;

function workers(t: TestContext, text: string, gpuCommand: readonly string[]): Workers {
	const home = join(root, String(homes++));
	// The cards of this machine must not matter.
	process.env['PATH'] = bin;
	t.after(() => Object.assign(process.env, { PATH }));
	const started = startWorkers(
		{ clock: systemClock, log: memoryLog() },
		{
			config: parseConfig(text, join(home, 'config.toml')),
			command: ['/nowhere'],
			gpuCommand: [process.execPath, ...gpuCommand],
			scratch: join(home, 'scratch'),
		},
	);
	t.after(() => started.close());
	return started;
}

function jobOf(fate: 'quick' | 'held' | 'dies' | 'leaves'): ProofJob {
	return { statement: ONE_SECTOR_STATEMENT, spool: { path: join(root, fate), slotOf: () => 0 } };
}

test('a GPU worker gets only its device, the engine setting and an empty directory', async (t) => {
	const file = join(root, 'told');
	const slots = `[{ kind = "gpu", device = 2 }, { kind = "gpu", device = 0, lock_dir = "${root}" }]`;
	const text = `[prover]\nslots = ${slots}\n[proofs]\nengine = "own"\n`;
	await workers(t, text, [join(FAKES, 'told-worker.ts'), file]).requireProvers();
	const lines = (await readFile(file, 'utf8')).trimEnd().split('\n');
	const told = lines.map((line) => JSON.parse(line) as Told);
	assert.deepEqual(
		new Map(told.map(({ env }) => [env.devices, env.tmp === root])),
		new Map([
			['2', false],
			['0', true],
		]),
	);
	for (const { args, env, cwd } of told) {
		assert.deepEqual(args.slice(0, 4), ['prove', '--gpu', '--engine', 'own']);
		assert.deepEqual([env.order, env.noGpu, cwd], ['PCI_BUS_ID', undefined, []]);
	}
});

test('spare slots come last and do not exist with the stock engine', (t) => {
	const names = (text: string): unknown =>
		workers(t, text, [join(FAKES, 'gpu-worker.ts')]).slots.map(({ name, spareOf }) => [name, spareOf]);
	const slots = '[prover]\nslots = [{ kind = "gpu", device = 0 }, { kind = "gpu", device = 1 }]\n';
	const own = [
		['gpu-0-device-0', undefined],
		['gpu-1-device-1', undefined],
	];
	assert.deepEqual(names(slots), [...own, ...own.map(([name]) => [`${name}-ahead`, name])]);
	assert.deepEqual(names(`${slots}[proofs]\nengine = "stock"\n`), own);
	assert.deepEqual(names('[prover]\nslots = [{ kind = "gpu", worker = ["/w"] }]\n'), [['gpu-0', undefined]]);
});

/** Two slots of one device, and the processes that were there. */
function device(t: TestContext): readonly [ProverSlot, ProverSlot] {
	const [first, spare] = workers(t, '[prover]\nslots = [{ kind = "gpu" }]\n', [join(FAKES, 'gpu-worker.ts')]).slots;
	assert.ok(first !== undefined && spare !== undefined);
	return [first, spare];
}

/** Resolves with the proof and the phases that began, or with the code of what failed. */
async function outcome(slot: ProverSlot, job: ProofJob, phases: string[] = [], signal = never): Promise<unknown> {
	const heard = ({ phase, state }: ProofPhase) => state === 'start' && phases.push(phase);
	return slot.prove(job, heard, signal).then(
		({ engine, device: on }) => [engine, on],
		(error: { code: string }) => error.code,
	);
}

test('the next job is prepared while one is on the device, and goes there when that one is cancelled', async (t) => {
	const [first, spare] = device(t);
	const inService: boolean[] = [];
	spare.watch((is) => inService.push(is));
	await outcome(first, jobOf('quick'));
	assert.deepEqual(inService, [false, true], 'our prover made a proof');
	const stop = new AbortController();
	const [held, next]: [string[], string[]] = [[], []];
	const cancelled = outcome(first, jobOf('held'), held, stop.signal);
	await until('it is on the device', () => held.includes('prove'));
	const proven = outcome(spare, jobOf('quick'), next);
	await until('the next one is prepared', () => next.includes('synthesis'));
	assert.ok(!next.includes('prove'), 'the device is busy');
	stop.abort();
	assert.equal(await cancelled, 'prover-cancelled');
	assert.deepEqual(await proven, ['own', 'a GPU']);
	assert.deepEqual(next, ['synthesis', 'synthesis', 'prove'], 'the process of the cancelled one has ended');
});

test('a job that is cancelled while it waits for the device costs the other one nothing', async (t) => {
	const [first, spare] = device(t);
	const stopFirst = new AbortController();
	const stopNext = new AbortController();
	const [held, next]: [string[], string[]] = [[], []];
	const stays = outcome(first, jobOf('held'), held, stopFirst.signal);
	await until('it is on the device', () => held.includes('prove'));
	const waits = outcome(spare, jobOf('quick'), next, stopNext.signal);
	await until('the next one is prepared', () => next.includes('synthesis'));
	stopNext.abort();
	assert.equal(await waits, 'prover-cancelled');
	stopFirst.abort();
	assert.equal(await stays, 'prover-cancelled');
	assert.deepEqual(held, ['synthesis', 'prove'], 'in the same process');
});

test('pausing either slot pauses the GPU', async (t) => {
	const [first, spare] = device(t);
	await outcome(first, jobOf('quick'));
	const resumeFirst = first.pause?.();
	const resumeSpare = spare.pause?.();
	const phases: string[] = [];
	const proven = outcome(first, jobOf('quick'), phases);
	resumeFirst?.();
	await until('it is prepared', () => phases.includes('synthesis'));
	assert.ok(!phases.includes('prove'));
	resumeSpare?.();
	assert.deepEqual(await proven, ['own', 'a GPU']);
});

for (const [fate, code] of [
	['dies', 'prover-crashed'],
	['leaves', 'prover-failed'],
] as const) {
	test(`a job that ${fate} fails alone, and the other job is proven`, async (t) => {
		const [first, spare] = device(t);
		const stop = new AbortController();
		const phases: string[] = [];
		const front = outcome(spare, jobOf('held'), phases, stop.signal);
		await until('it is on the device', () => phases.includes('prove'));
		const [bad, held]: [string[], string[]] = [[], []];
		const told = outcome(first, jobOf(fate), bad);
		await until('it is prepared', () => bad.includes('synthesis'));
		stop.abort();
		assert.equal(await front, 'prover-cancelled');
		const beside = outcome(spare, jobOf('quick'), held);
		assert.equal(await told, code);
		assert.deepEqual(await beside, ['own', 'a GPU']);
	});
}

test('real processes: a slot follows its card through a broken driver, shifted numbers and its loss', async (t) => {
	process.env['FAKE_DRIVER'] = join(bin, 'nvidia-smi.json');
	t.after(() => {
		delete process.env['FAKE_DRIVER'];
		return rm(bin, { recursive: true });
	});
	const [a, b, c] = ['GPU-aa', 'GPU-bb', 'GPU-cc'].map((uuid) => ({ uuid }));
	installSmi(bin, { cards: [a, b, c], fault: 'mismatch' });
	const text = 'epoch_ms = 2000\n[prover]\nslots = [{ kind = "gpu", device = 1 }]\n';
	const started = workers(t, text, [join(FAKES, 'gpu-worker.ts')]);
	await started.startProvers(new Map());
	const [slot] = started.slots;
	let state = '';
	slot.watch((inService, why) => {
		state = inService ? 'in service' : String(why);
	});
	const reaches = (wanted: RegExp) => until(String(wanted), () => wanted.test(state));
	const prove = (fate) => slot.prove(jobOf(fate), () => undefined, new AbortController().signal);
	await reaches(/CUDA error 803.*version mismatch/);
	installSmi(bin, { cards: [a, b, c] });
	await reaches(/^in service/);
	installSmi(bin, { cards: [b, c] });
	await assert.rejects(prove('leaves'), /nvidia-smi: GPU 0 .* free/);
	assert.equal((await prove('quick')).device, 'GPU-bb');
	installSmi(bin, { cards: [{ ...b, isLost: true }, c] });
	await reaches(/CUDA error 100.*Unable to determine the device handle/);
});
