/** The native worker of one machine. Its proofs are hashes that take virtual time, and it reads real parameter files. */
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../src/domain/errors.ts';
import { parameterFiles } from '../../../../src/domain/proofs/parameters.ts';
import { proofShape } from '../../../../src/domain/proofs/proof.ts';
import { GpuSlot } from '../../../../src/io/native/gpu/gpu-slot.ts';
import { GpuWatch } from '../../../../src/io/native/gpu/gpu-watch.ts';
import { type Config, provesBlocks } from '../../../../src/node/base/config/config.ts';
import { LocalSource } from '../../../../src/node/proving/storage/local-source.ts';
import { listerOf } from '../../../../src/node/proving/storage/open-source.ts';
import { probeEpochMs, slotName } from '../../../../src/node/proving/workers/builtin-provers.ts';
import { CARDS_FILE, CardNumbers } from '../../../../src/node/proving/workers/card-numbers.ts';
import type { Workers } from '../../../../src/node/proving/workers/workers.ts';
import type { Clock } from '../../../../src/ports/clock.ts';
import type { Log } from '../../../../src/ports/log.ts';
import type { ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../../../src/ports/prover.ts';
import { fakePAux, fakeVanilla } from '../../../support/fakes/fake-proofs.ts';
import { FakeChecker } from '../../../support/fakes/fake-vanilla.ts';
import { TagVerifier, tagProof } from '../../../support/fakes/tag-verifier.ts';
import { madeKey, madeParameters } from '../../../support/parameter-file.ts';
import { EVEN_CURVE, permilleAt } from '../../../support/progress-curves.ts';
import { Cards, CardWorker } from './cards.ts';
import { commROf, Disk, DiskSource, type SectorIndex, WINDOW_TYPE, WINNING_TYPE } from './disk.ts';

export type WorkerMode = 'vanilla' | 'check' | 'prove' | 'verify';

/** Gives the time of the next WindowPoSt of the process with this clock. */
export type DrawProofMs = (process: Clock) => number;

const GB = 1e9;
const WINNING_MS = 2_000;
const RESTART_MS = 5_000;
/** The content of each parameter file, by name. */
const PARAMETERS = new Map(
	parameterFiles([WINDOW_TYPE, WINNING_TYPE], true).map(({ name, proofType, part }) => [
		name,
		(part === 'key' ? madeKey(`${proofType}`) : madeParameters(`${proofType}`, 128)).bytes,
	]),
);

/** What a machine gives its workers. It outlasts their processes, and faults change it. */
export class Hardware {
	readonly #folder: string;
	/** The parameter folder. */
	readonly params: string;
	readonly index: SectorIndex = new Map();
	/** The workers that cannot allocate memory. */
	readonly starved = new Set<WorkerMode>();
	proofs: 'valid' | 'invalid' | 'endless' = 'valid';
	/** Each increase kills the running proofs. The worker is back at once. */
	crashes = 0;
	proveMs: number;
	/** If set, it replaces `proveMs`. */
	drawProofMs: DrawProofMs | undefined;
	/** The real worker reports its progress every two seconds. Fewer reports make a simulation cheaper. */
	reportsPerProof = 10;
	/** How those reports follow time. */
	curve = EVEN_CURVE;
	winningMs = WINNING_MS;
	freeBytes = 256 * GB;
	isSpoolFull = false;
	readonly cards = new Cards();
	/** If set, the GPU slots have this speed and these faults instead of the machine's. */
	gpu: Hardware | undefined;
	/** The path of the worker's program while it is not executable. The prove worker has died and cannot start again. */
	forbiddenProgram: string | undefined;
	/** The statements of the proofs that its slots have finished, including samples. */
	readonly proven: ProofJob['statement'][] = [];

	constructor(folder: string, proveMs: number) {
		this.#folder = folder;
		this.params = join(folder, 'params');
		this.proveMs = proveMs;
		mkdirSync(this.params, { recursive: true });
		this.fetchParameters();
	}

	/** Does what `poster-node params fetch` does. */
	fetchParameters(): void {
		for (const [name, bytes] of PARAMETERS) {
			if (!this.#isIntact(name)) writeFileSync(join(this.params, name), bytes);
		}
	}

	fileOf(proofType: number, part: 'key' | 'parameters'): string {
		return join(this.params, parameterFiles([proofType], true).find((file) => file.part === part).name);
	}

	hasParameters(proofType: number): boolean {
		return parameterFiles([proofType], true).every(({ name }) => this.#isIntact(name));
	}

	#isIntact(name: string): boolean {
		const path = join(this.params, name);
		return existsSync(path) && readFileSync(path).equals(PARAMETERS.get(name));
	}

	/** The error of a worker that cannot run, if any. */
	failureOf(mode: WorkerMode): PosterError | undefined {
		const path = this.forbiddenProgram;
		if (mode === 'prove' && path !== undefined) {
			const cause = Object.assign(new Error(`spawn ${path} EACCES`), { code: 'EACCES', syscall: 'spawn', path });
			const advice = 'Check that the file exists and is executable (chmod +x).';
			return new PosterError('native-spawn', `${path} could not be started`, { cause, advice });
		}
		if (!this.starved.has(mode)) return undefined;
		// The real worker says this under `ulimit -d`.
		return new PosterError('native-fatal', 'the computing threads cannot be started', {
			advice: 'raise the limits of processes and memory (ulimit -u and -v, TasksMax of a systemd unit)',
			meta: { code: 'threads' },
		});
	}

	/** The workers that the config asks for. `disks` returns those that the machine can mount. */
	workers(config: Config, disks: () => readonly Disk[], { clock, log }: { clock: Clock; log: Log }): Workers {
		const { storage, prover, chain, winning, lotusWorker } = config;
		const diskAt = (path: string): Disk =>
			disks().find((disk) => disk.path === path) ?? Object.assign(new Disk(path), { outage: 'unmounted' });
		const requireWorker = (): void => {
			if (this.starved.has('vanilla')) throw this.failureOf('vanilla');
		};
		const open = (paths) => new DiskSource({ clock, index: this.index, requireWorker }, paths.map(diskAt));
		const source = storage?.paths.length
			? new LocalSource({ open, clock, log }, [...storage.paths], listerOf(storage))
			: undefined;
		const numbers = new CardNumbers(config, this.cards.reader(clock), join(this.#folder, CARDS_FILE), log);
		const watches = new Map<string, GpuWatch>();
		const slots = (prover?.slots ?? []).map((slot, index): ProverSlot => {
			const name = slotName(slot, index);
			if (slot.kind === 'cpu') return new TimedSlot(name, this, clock);
			const worker = new CardWorker(name, slot.device ?? 0, this.cards, numbers);
			watches.set(name, new GpuWatch(name, worker.probes, clock, probeEpochMs(config)));
			return new GpuSlot(new TimedSlot(name, this.gpu ?? this, clock, worker), watches.get(name));
		});
		let samples = 0;
		return {
			verifier: new KeyedVerifier(this),
			slots,
			winning: provesBlocks(config) ? new TimedSlot('winning', this, clock) : undefined,
			builtIn: new Map(),
			sample: async (proofType) => sampleAt(join(this.#folder, `sample-${samples++}`), proofType),
			checker: [prover, chain, winning, lotusWorker, storage?.proxy].some(Boolean)
				? new SpoolChecker(this, clock)
				: undefined,
			source,
			local: source,
			files: {
				listReplicas: async ({ storage: [path], minerId }) => {
					const disk = diskAt(path);
					if (disk.outage !== undefined) return { code: 'hung', reason: `${path} cannot be listed`, path };
					return Bitfield.of(disk.sectors(minerId, 'no-replica'));
				},
				readPAuxFiles: async ({ storage: paths, minerId }, sectors) => {
					const disks = paths.map(diskAt).filter(({ outage }) => outage === undefined);
					const cached = new Set(disks.flatMap((disk) => disk.sectors(minerId, 'no-cache', 'cache-denied')));
					const readable = sectors.filter((one) => cached.has(one));
					return { files: new Map(readable.map((sector) => [sector, fakePAux(commROf(minerId, sector))])) };
				},
			},
			startProvers: async (needs) => {
				for (const [name, watch] of watches) await watch.start(needs.get(name));
			},
			requireProvers: async () => undefined,
			probes: new Map(),
			usableMemory: async () => this.freeBytes,
			setMemoryMode: () => undefined,
			close: async () => source?.close(),
		};
	}
}

function sampleAt(path: string, proofType: number): ProofJob {
	const sector = { number: 1, commR: commROf(0, 1) };
	const statement = { proofType, miner: 0, randomness: commROf(0, 0), sectors: [sector] } as ProofJob['statement'];
	writeFileSync(path, fakeVanilla(statement, statement.sectors[0]));
	return { statement, spool: { path, slotOf: () => 0 } };
}

/** It loads the keys when it starts, and keeps them. */
class KeyedVerifier extends TagVerifier {
	readonly #hardware: Hardware;
	readonly #keys;

	constructor(hardware: Hardware) {
		super();
		this.#hardware = hardware;
		this.#keys = parameterFiles([WINDOW_TYPE, WINNING_TYPE], false).flatMap(({ name, proofType }) => {
			const path = join(hardware.params, name);
			return existsSync(path) ? { name, proofType, sha256: hash('sha256', readFileSync(path)), published: false } : [];
		});
	}

	override async verifyPost(statement, proof, signal) {
		await this.keys();
		return super.verifyPost(statement, proof, signal);
	}

	override async verifySignature(...signed: Parameters<TagVerifier['verifySignature']>) {
		await this.keys();
		return super.verifySignature(...signed);
	}

	override async keys() {
		const cause = this.#hardware.failureOf('verify');
		if (cause)
			throw new PosterError('verifier-unavailable', `the verifier is unavailable: ${cause.message}`, { cause });
		await super.keys();
		return this.#keys;
	}
}

class SpoolChecker extends FakeChecker {
	readonly #hardware: Hardware;

	constructor(hardware: Hardware, clock: Clock) {
		super(clock);
		this.#hardware = hardware;
	}

	override async begin(request, path: string, createsFolder = true) {
		const cause = this.#hardware.failureOf('check');
		if (cause) throw new PosterError('check-unavailable', 'the check worker did not respond', { cause });
		if (this.#hardware.isSpoolFull) throw new PosterError('spool-io', `${path}: No space left on device (os error 28)`);
		const folder = join(path, '..');
		if (createsFolder && !existsSync(folder)) mkdirSync(folder, { recursive: true });
		return super.begin(request, path);
	}
}

export class TimedSlot implements ProverSlot {
	readonly name: string;
	readonly #hardware: Hardware;
	readonly #clock: Clock;
	readonly #gpu: CardWorker | undefined;
	#isBusy = false;
	#isClosed = false;

	constructor(name: string, hardware: Hardware, clock: Clock, gpu?: CardWorker) {
		this.#gpu = gpu;
		this.name = name;
		this.#hardware = hardware;
		this.#clock = clock;
	}

	async prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput> {
		const cause = this.#hardware.failureOf('prove');
		if (this.#isClosed || this.#isBusy || cause)
			throw new PosterError('prover-unavailable', `slot ${this.name} has no worker`, { cause });
		this.#isBusy = true;
		try {
			signal.throwIfAborted();
			return await this.#prove(job, onPhase, signal);
		} catch (error) {
			if (signal.aborted) this.#gpu?.restart();
			throw signal.aborted ? new PosterError('prover-cancelled', 'the proof was cancelled') : error;
		} finally {
			this.#isBusy = false;
		}
	}

	async #prove({ statement, spool }: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal) {
		const hardware = this.#hardware;
		const refusal = (code: string, reason: string) => new PosterError('prover-failed', reason, { meta: { code } });
		const { kind, vanillaBytes } = proofShape(statement.proofType);
		if (!hardware.hasParameters(statement.proofType)) throw refusal('bad-params', 'the parameter file is unusable');
		if (!existsSync(spool.path)) throw refusal('spool', `${spool.path} does not exist`);
		const bytes = readFileSync(spool.path);
		for (const sector of statement.sectors) {
			const at = spool.slotOf(sector.number) * vanillaBytes;
			if (!bytes.subarray(at, at + vanillaBytes).equals(fakeVanilla(statement, sector)))
				throw refusal('bad-vanilla', `the spool lacks sector ${sector.number}`);
		}
		const { crashes } = hardware;
		const drawnMs = kind === 'window' ? hardware.drawProofMs?.(this.#clock) : undefined;
		const startMs = this.#clock.now();
		onPhase({ phase: 'prove', state: 'start' });
		const steps = hardware.reportsPerProof;
		for (let step = 0; step < steps;) {
			await this.#clock.sleep((kind === 'window' ? (drawnMs ?? hardware.proveMs) : hardware.winningMs) / steps, signal);
			const cause = hardware.failureOf('prove');
			if (cause || hardware.crashes > crashes)
				throw new PosterError('prover-crashed', 'the worker died during a proof', { cause });
			if (this.#gpu) await this.#gpu.launch(step === 0);
			if (hardware.proofs !== 'endless')
				onPhase({ phase: 'prove', state: 'progress', permille: permilleAt(hardware.curve, ++step / steps) });
		}
		const ms = this.#clock.now() - startMs;
		onPhase({ phase: 'prove', state: 'end', ms });
		hardware.proven.push(statement);
		const proof = tagProof(statement).map((byte) => (hardware.proofs === 'valid' ? byte : ~byte));
		return { proof, phaseMs: { prove: ms }, device: 'cpu', engine: 'own', isSelected: true } as const;
	}

	/** A worker that cannot start is tried again and again. */
	watch(changed: (inService: boolean, why?: unknown) => void): void {
		const look = (wasInService: boolean): void => {
			const why = this.#hardware.failureOf('prove');
			if (wasInService === (why !== undefined)) changed(why === undefined, why);
			if (!this.#isClosed) this.#clock.after(RESTART_MS, () => look(why === undefined));
		};
		look(true);
	}

	async close(): Promise<void> {
		this.#isClosed = true;
	}
}
