/** One emulated GPU with a node's workers on it. `npm run gate -- gpu` builds what it needs. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { selfTest } from '../../src/adapters/native/self-test.ts';
import { prepareParameters } from '../../src/cli/demo/preparation.ts';
import { parameterFiles } from '../../src/domain/parameters.ts';
import { parseConfig } from '../../src/node/base/config/config.ts';
import { checkGpuLocks } from '../../src/node/proving/workers/gpu-locks.ts';
import { startWorkers } from '../../src/node/proving/workers/workers.ts';
import { memoryLog } from '../support/memory-log.ts';
import { PATIENCE_MS } from '../support/mesh-bench.ts';
import { ensureNative } from '../support/native-fixtures.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';
import { BUILD, LIBRARIES, WORKER } from './build.ts';

const WINDOW_2KIB = 10;
const never = new AbortController().signal;
const { POSTER_GPU_RUN: RUN = '' } = process.env;
assert.ok(RUN, 'run these tests with `npm run gate -- gpu`');
const native = await ensureNative();
const parameters = await prepareParameters(native, () => undefined);

export const eventually = (what, holds) => until(what, holds, PATIENCE_MS, 50);

/** Adds a line to the input of the run's summary. */
export function report(facts: object) {
	appendFileSync(join(RUN, 'report'), `${JSON.stringify(facts)}\n`);
}

export class EmulatedGpu {
	/** Holds the control files and the lock files. */
	readonly folder = mkdtempSync(join(RUN, 'gpu-'));
	readonly command: string[];
	#parameters = parameters;

	constructor(backend: string) {
		const device = {
			opencl: [`LD_PRELOAD=${join(LIBRARIES, 'pocl-as-gpu.so')}`, 'OCL_ICD_VENDORS=pocl.icd'],
			cuda: ['EMULATED_GPUS=1'],
		}[backend];
		// HOME keeps the compiled OpenCL program. The folder has no vendor file, which hides real OpenCL devices.
		const common = [
			`HOME=${BUILD}`,
			`LD_LIBRARY_PATH=${LIBRARIES}`,
			`OCL_ICD_VENDORS=${this.folder}`,
			'OMP_WAIT_POLICY=passive',
		];
		this.command = ['env', `EMULATION_CONTROL=${this.folder}`, ...common, ...(device ?? []), WORKER];
		this.set('launches');
	}

	get launches() {
		return readFileSync(join(this.folder, 'launches'), 'utf8').split('\n').length - 1;
	}

	/** Sets a flag of the emulators, and returns a function that clears it. */
	set(flag: string) {
		writeFileSync(join(this.folder, flag), '');
		return () => rmSync(join(this.folder, flag));
	}

	/** Calls `start`, and resolves when its first kernel is running. That kernel ends only after `release`. */
	async hold<T>(start: () => T) {
		const [release, before] = [this.set('hold'), this.launches];
		const result = start();
		await eventually('a kernel runs', () => this.launches > before);
		return { release, result };
	}

	/** Gives later workers a copy of the parameters that no other test uses. Returns the WindowPoSt file. */
	copyParameters() {
		this.#parameters = join(this.folder, 'params');
		cpSync(parameters, this.#parameters, { recursive: true });
		const [{ name }] = parameterFiles([WINDOW_2KIB], true).filter(({ part }) => part !== 'key');
		return join(this.#parameters, name);
	}

	isLocked(lock: 'gpu' | 'priority') {
		return spawnSync('flock', ['-n', `bellman.${lock}.lock`, 'true'], { cwd: this.folder }).status !== 0;
	}

	/** Takes both locks as a PoSt of Lotus does. Resolves when it has the priority lock. */
	async lotusPost(t: TestContext) {
		const script = 'echo; flock bellman.gpu.lock sh -c "echo >&2; cat"';
		const child = spawn('flock', ['bellman.priority.lock', 'sh', '-c', script], { cwd: this.folder });
		const end = () => void child.stdin.end();
		t.after(end);
		const hasGpu = once(child.stderr, 'data');
		await once(child.stdout, 'data');
		return { hasGpu, end };
	}

	selfTest() {
		const { command, folder } = this;
		const keys = ['--params', parameters, '--test-params'];
		return selfTest(
			{ command, keys, decoded: folder, proofType: WINDOW_2KIB, gpu: true, env: {}, scratch: folder },
			never,
		);
	}

	/** With `need`, it starts as a node does: even without a GPU, and with epochs of 2 s. */
	async start(t: TestContext, { engine = 'auto', memory = 'streaming', others = '', need, clock = systemClock } = {}) {
		const { folder } = this;
		const proofs = `[proofs]\nengine = "${engine}"\ntest_parameters = ${JSON.stringify(this.#parameters)}`;
		const config = parseConfig(
			`epoch_ms = ${need ? 2000 : 30_000}\n[prover]\nslots = [{ kind = "gpu", lock_dir = "." }, ${others}]\n${proofs}`,
			join(folder, 'config.toml'),
		);
		await checkGpuLocks(config);
		const workers = startWorkers(
			{ clock, log: memoryLog() },
			{ config, command: [native], gpuCommand: this.command, scratch: join(folder, 'scratch'), decoded: folder },
		);
		t.after(() => workers.close());
		await (need ? workers.startProvers(new Map([['gpu-0', need]])) : workers.requireProvers());
		workers.setMemoryMode(memory);
		const { slots } = workers;
		const [first, spare] = [slots[0], slots.at(-1)];
		const job = await workers.sample(WINDOW_2KIB, never);
		const steps: string[] = [];
		/** Proves a half-full partition and verifies the proof. */
		const prove = async ({ slot = first, signal = never, ...fields } = {}) => {
			const onPhase = ({ phase, state }) => steps.push(`${slot.name} ${phase} ${state}`);
			const made = await slot.prove({ ...job, mergePadding: true, ...fields }, onPhase, signal);
			if (slot === first || slot === spare) report({ device: made.device });
			assert.deepEqual(await workers.verifier.verifyPost(job.statement, made.proof), { ok: true });
			return made;
		};
		return { first, spare, slots, steps, prove };
	}
}
