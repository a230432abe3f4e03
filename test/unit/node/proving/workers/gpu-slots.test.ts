/** How GPU workers are started, cancelled and paused. */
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
import { setVariables } from '../../../../support/set-variables.ts';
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

/** Starts one GPU slot with these keys, and returns the variables that its worker got. */
async function variablesOf(t: TestContext, keys: (worker: string) => string): Promise<Told['env']> {
	const file = join(root, `told-${homes}`);
	const command = [join(FAKES, 'told-worker.ts'), file];
	const slot = `{ kind = "gpu", ${keys(JSON.stringify([process.execPath, ...command]))} }`;
	const started = workers(t, `[prover]\nslots = [${slot}]`, command);
	await started.probes.get(started.slots[0].name)();
	return JSON.parse(await readFile(file, 'utf8')).env;
}

test('the settings of Lotus’s libraries reach a third-party worker, but not ours', async (t) => {
	setVariables(t, { BELLMAN_NO_GPU: '1' });
	assert.equal((await variablesOf(t, () => 'device = 0')).noGpu, undefined);
	assert.equal((await variablesOf(t, (worker) => `worker = ${worker}`)).noGpu, '1');
});

for (const visible of ['1', 'GPU-bb']) {
	test(`a slot takes no card that CUDA_VISIBLE_DEVICES=${visible} excludes`, async (t) => {
		setVariables(t, { CUDA_VISIBLE_DEVICES: visible });
		installSmi(bin, { cards: [{ uuid: 'GPU-aa' }, { uuid: 'GPU-bb' }] });
		t.after(() => rm(bin, { recursive: true }));
		assert.equal((await variablesOf(t, () => 'device = 1')).devices, 'GPU-bb');
		for (const keys of [() => 'device = 0', (worker) => `device = 0, worker = ${worker}`])
			await assert.rejects(variablesOf(t, keys), /CUDA_VISIBLE_DEVICES excludes GPU 0/);
	});
}

function gpuSlot(t: TestContext): ProverSlot {
	const [slot, ...others] = workers(t, '[prover]\nslots = [{ kind = "gpu" }]\n', [join(FAKES, 'gpu-worker.ts')]).slots;
	assert.deepEqual(others, [], 'a card has one slot');
	return slot;
}

/** Resolves with the proof and the phases that began, or with the code of what failed. */
async function outcome(slot: ProverSlot, job: ProofJob, phases: string[] = [], signal = never): Promise<unknown> {
	const heard = ({ phase, state }: ProofPhase) => state === 'start' && phases.push(phase);
	return slot.prove(job, heard, signal).then(
		({ engine, device: on }) => [engine, on],
		(error: { code: string }) => error.code,
	);
}

test('the next job gets the device as soon as a running one is cancelled', async (t) => {
	const slot = gpuSlot(t);
	const stop = new AbortController();
	const held: string[] = [];
	const cancelled = outcome(slot, jobOf('held'), held, stop.signal);
	await until('it is on the device', () => held.includes('prove'));
	stop.abort();
	assert.equal(await cancelled, 'prover-cancelled');
	assert.deepEqual(await outcome(slot, jobOf('quick')), ['own', 'a GPU']);
});

test('pausing the slot pauses the GPU', async (t) => {
	const slot = gpuSlot(t);
	await outcome(slot, jobOf('quick'));
	const resume = slot.pause();
	const phases: string[] = [];
	const proven = outcome(slot, jobOf('quick'), phases);
	await until('it is prepared', () => phases.includes('circuit'));
	assert.ok(!phases.includes('prove'));
	resume();
	assert.deepEqual(await proven, ['own', 'a GPU']);
});

for (const [fate, code] of [
	['dies', 'prover-crashed'],
	['leaves', 'prover-failed'],
] as const) {
	test(`a job that ${fate} fails, and the next job is proven`, async (t) => {
		const slot = gpuSlot(t);
		assert.equal(await outcome(slot, jobOf(fate)), code);
		assert.deepEqual(await outcome(slot, jobOf('quick')), ['own', 'a GPU']);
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
