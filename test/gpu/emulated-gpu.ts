/** One emulated GPU with a node's workers on it. `npm run gate -- gpu` builds what it needs. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { prepareParameters } from '../../src/cli/demo/preparation.ts';
import { parameterFiles } from '../../src/domain/proofs/parameters.ts';
import { selfTest } from '../../src/io/native/worker/self-test.ts';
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

/** A card that is too old for sppark. Tests of the driver use it, because bellperson's kernels need no interpreter. */
export const PASCAL = { capability: 6 };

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

	/** `card` has the numbers that libcuda.c and cudart/card.h list. */
	constructor(backend: string, card: Record<string, number> = {}) {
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
		for (const log of ['launches', 'faults', 'memory-used']) this.set(log);
		for (const [name, value] of Object.entries(card)) writeFileSync(join(this.folder, name), String(value));
	}

	lines(log: 'launches' | 'faults' | 'memory-used') {
		return readFileSync(join(this.folder, log), 'utf8').split('\n').slice(0, -1);
	}

	get launches() {
		return this.lines('launches').length;
	}

	/** The memory that sppark holds now. */
	get usedBytes() {
		return Number(this.lines('memory-used').at(-1) ?? 0);
	}

	/** Switches to a copy of the worker, in whose PTX the first `intact` of a kernel has become `damaged`. */
	damageKernel(name: string, intact: string, damaged: string) {
		assert.ok(damaged.length <= intact.length);
		const binary = readFileSync(WORKER);
		const start = binary.indexOf(`.entry _Z${name.length}${name}`);
		const position = binary.indexOf(intact, start);
		assert.ok(start > 0 && position > start && position < binary.indexOf('.entry', start + 1), `${name} has ${intact}`);
		binary.write(damaged.padEnd(intact.length), position);
		const copy = join(this.folder, 'damaged-worker');
		writeFileSync(copy, binary, { mode: 0o755 });
		this.command.splice(-1, 1, copy);
	}

	/** Sets a flag of the emulators, and returns a function that clears it. */
	set(flag: string) {
		writeFileSync(join(this.folder, flag), '');
		return () => rmSync(join(this.folder, flag));
	}

	/** Calls `start`, and resolves when its first kernel is running. That kernel ends only after `release`. */
	async hold<T>(start: () => T) {
		const release = this.set('hold');
		const before = this.launches;
		const result = start();
		await eventually('a kernel runs', () => this.launches > before);
		return { release, result };
	}

	/** An interpreted proof can outlast the usual patience on a busy machine, so each launch renews it. */
	async worksUntil(what: string, holds: () => Promise<boolean>) {
		while (!(await holds())) {
			const before = this.launches;
			await until(what, async () => this.launches > before || holds(), PATIENCE_MS, 1000);
		}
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
		return selfTest({ command, keys, proofType: WINDOW_2KIB, gpu: true, env: {}, scratch: folder }, never);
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
			{ config, command: [native], gpuCommand: this.command, scratch: join(folder, 'scratch') },
		);
		t.after(() => workers.close());
		await (need ? workers.startProvers(new Map([['gpu-0', need]])) : workers.requireProvers());
		workers.setMemoryMode(memory);
		const { slots } = workers;
		const first = slots[0];
		const job = await workers.sample(WINDOW_2KIB, never);
		const steps: string[] = [];
		/** Proves a half-full partition and verifies the proof. */
		const prove = async ({ slot = first, signal = never, ...fields } = {}) => {
			const onPhase = ({ phase, state }) => steps.push(`${slot.name} ${phase} ${state}`);
			const made = await slot.prove({ ...job, mergePadding: true, ...fields }, onPhase, signal);
			if (slot === first) report({ device: made.device });
			assert.deepEqual(await workers.verifier.verifyPost(job.statement, made.proof), { ok: true });
			return made;
		};
		return { first, slots, steps, prove };
	}
}
