/**
 * Implements `ProverSlot` with a worker process: `poster-native prove`, or an external prover with its own
 * `ProverDialect`. Each device has its own process, so a fault affects only that device's jobs.
 *
 * A job is one request. The worker answers with `phase` frames and then a `proof`. A running proof cannot be interrupted,
 * so cancelling it usually ends the process, and `NativeChild` starts a new one.
 */
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { PROOF_BYTES } from '../../../domain/proof.ts';
import type { Clock } from '../../../ports/clock.ts';
import type {
	BuiltInWorker,
	GpuInfo,
	GpuKernels,
	MemoryMode,
	ProofEngine,
	ProofJob,
	ProofOutput,
	ProofPhase,
	ProverSlot,
} from '../../../ports/prover.ts';
import {
	booleanField,
	type FrameHeader,
	frameError,
	type NativeFrame,
	numberField,
	textField,
} from '../worker/frame.ts';
import { CANCELLED, type NativeChild, type NativeJob } from '../worker/native-child.ts';
import { encodeSectorList } from '../worker/sector-list.ts';
import { lockWaitOf } from './lock-wait.ts';

/** Time for a worker to cancel a proof before it is killed. A cancel must complete within 1 s. */
const NATIVE_CANCEL_MS = 500;

/** How a prover program takes and cancels jobs. */
export interface ProverDialect {
	/** Builds the request. Rejects with `prover-failed` if that is impossible. */
	request(job: ProofJob): Promise<{ readonly header: FrameHeader; readonly body: Uint8Array }>;
	/** Which proofs the program is asked to cancel: all, those that do not hang, or none. For the others it is killed. */
	readonly cancels: 'any' | 'unhung' | 'none';
}

export class NativeProverSlot implements ProverSlot, BuiltInWorker {
	readonly name: string;
	memory: MemoryMode | undefined;
	gpu: GpuInfo | undefined;
	arithmetic: string | undefined;
	identity: BuiltInWorker['identity'];
	readonly #child: NativeChild;
	readonly #clock: Clock;
	readonly #dialect: ProverDialect;
	#busy = false;

	get program(): NativeChild {
		return this.#child;
	}

	/** Slots may share a child that takes several jobs at a time. */
	constructor(name: string, child: NativeChild, clock: Clock, dialect: ProverDialect = OWN_DIALECT) {
		this.name = name;
		this.#child = child;
		this.#clock = clock;
		this.#dialect = dialect;
	}

	async prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput> {
		if (this.#busy) throw new PosterError('prover-unavailable', `slot ${this.name} has a job already`);
		if (signal.aborted) throw cancelled(signal);
		this.#busy = true;
		try {
			return await this.#prove(job, onPhase, signal);
		} finally {
			this.#busy = false;
		}
	}

	/** Names of the worker's GPUs. Rejects if the worker fails to start or the signal aborts. */
	async gpus(signal?: AbortSignal): Promise<readonly string[]> {
		const hello = await this.#child.start(signal);
		this.#recordHello(hello);
		return readGpus(hello);
	}

	/** Keeps what the worker says about itself in `hello`, the header of its `ready` frame. */
	#recordHello(hello: FrameHeader): void {
		const { arithmetic, gpuMemory, kernels, version } = hello;
		this.arithmetic = typeof arithmetic === 'string' ? arithmetic : undefined;
		if (typeof gpuMemory === 'number' && Array.isArray(kernels)) {
			this.gpu = { memoryBytes: gpuMemory, kernels: kernels.filter(isKernels), ...readCuda(hello) };
		}
		const device = readGpus(hello).join(', ');
		// A worker that has lost its GPU lists none. The slot then keeps its identity, and does not turn into a CPU slot.
		if (device !== '' || this.gpu === undefined) this.identity = { version: String(version), device: device || 'cpu' };
	}

	get lockWait(): ProverSlot['lockWait'] {
		return this.gpu && lockWaitOf(this.#child.pid);
	}

	get activity(): string | undefined {
		return this.#child.activity;
	}

	get deaths(): number {
		return this.#child.deaths;
	}

	get idleCrashes(): number {
		return this.#child.idleCrashes;
	}

	watch(changed: Parameters<ProverSlot['watch']>[0]): void {
		this.#child.watch(changed);
	}

	pause(): (() => void) | undefined {
		return this.#child.pause();
	}

	close(): Promise<void> {
		return this.#child.close();
	}

	async #prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput> {
		const answer = Promise.withResolvers<ProofOutput>();
		/** Resolves if the worker stays alive after a cancel, because the job was not running. */
		const endedWithoutExit = Promise.withResolvers<void>();
		// It may reject before it is awaited.
		answer.promise.catch(() => undefined);
		const onFrame = (frame: NativeFrame): void => {
			const type = textField(frame.header, 'type');
			if (type === 'phase') onPhase(readPhase(frame.header));
			else if (type === 'proof') answer.resolve(readProof(frame, native.hello));
			else if (type === 'cancelled') {
				if (!booleanField(frame.header, 'exits')) endedWithoutExit.resolve();
			} else throw frameError(`a "${type}" frame in a proof`);
		};
		const onLost = (cause: PosterError): void => {
			const error = toSlotError(cause);
			answer.reject(error);
			// The job failed before the cancel arrived, so the cancel gets no response.
			if (isPosterError(error, 'prover-failed') && !isGpuFallback(error)) endedWithoutExit.resolve();
		};
		const native = await this.#open({ frame: onFrame, lost: onLost }, signal);
		const whenAborted = Promise.withResolvers<void>();
		const abort = (): void => whenAborted.resolve();
		signal.addEventListener('abort', abort, { once: true });
		try {
			if (signal.aborted) abort();
			// Building the request may block on a hung mount.
			const request = await Promise.race([this.#dialect.request(job), whenAborted.promise]);
			if (request === undefined) throw cancelled(signal);
			const header = { ...request.header, ...(this.memory !== undefined && { memory: this.memory }) };
			native.send(header, request.body).catch((cause) => answer.reject(toSlotError(cause)));
			const output = await Promise.race([answer.promise, whenAborted.promise]);
			if (output !== undefined) return output;
			await this.#cancel(native, endedWithoutExit.promise, isPosterError(signal.reason, HUNG));
			throw cancelled(signal);
		} catch (error) {
			if (isGpuFallback(error))
				await this.#awaitOrKill(native, native.exited, 'the worker did not exit after a CPU fallback');
			throw error;
		} finally {
			signal.removeEventListener('abort', abort);
			native.close();
		}
	}

	async #open(listener: Parameters<NativeChild['open']>[0], signal: AbortSignal): Promise<NativeJob> {
		try {
			const native = await this.#child.open(listener, signal);
			this.#recordHello(native.hello);
			return native;
		} catch (cause) {
			if (signal.aborted) throw cancelled(signal);
			throw new PosterError('prover-unavailable', `slot ${this.name} has no worker`, {
				cause,
				advice: isPosterError(cause) ? cause.advice : undefined,
			});
		}
	}

	/**
	 * Cancels a job. The worker exits, because a running proof cannot be interrupted, and is killed if it does not. The
	 * slot stays busy until the process is gone, so that two never share a device. A hung built-in worker is killed at
	 * once: it might acknowledge the cancel while its proving thread stays stuck.
	 */
	async #cancel(native: NativeJob, endedWithoutExit: Promise<void>, isHung: boolean): Promise<void> {
		const why = isHung ? 'the proof hangs' : 'the worker ignored a cancel';
		const { cancels } = this.#dialect;
		const asksFirst = cancels === 'any' || (cancels === 'unhung' && !isHung);
		// A failed write means that the process is gone, as wanted.
		if (asksFirst) native.send({ type: 'cancel' }).catch(() => undefined);
		else native.kill(new PosterError(CANCELLED, why));
		await this.#awaitOrKill(native, Promise.race([native.exited, endedWithoutExit]), why);
	}

	/** Kills the worker unless `ended` resolves in time. The kill counts as a cancel, not as a crash. */
	async #awaitOrKill(native: NativeJob, ended: Promise<unknown>, why: string): Promise<void> {
		const stopKill = this.#clock.after(NATIVE_CANCEL_MS, () => native.kill(new PosterError(CANCELLED, why)));
		await ended;
		stopKill();
	}
}

/** Abort code for a hung proof. */
const HUNG = 'prover-hung';

/** The frame protocol of docs/development/worker-protocol.md. Vanilla proofs are passed in a spool file. */
const OWN_DIALECT: ProverDialect = {
	request: async (job) => ({ header: proveHeader(job), body: encodeSectorList(job.statement.sectors) }),
	cancels: 'unhung',
};

/** An external prover's process may hold other jobs, so it is always asked to cancel first. */
export const FOREIGN_DIALECT: ProverDialect = { ...OWN_DIALECT, cancels: 'any' };

function proveHeader(job: ProofJob): FrameHeader {
	const { statement, spool, stock, blst, mergePadding, kernels, fallback, background } = job;
	return {
		type: 'prove',
		proofType: statement.proofType,
		minerId: statement.miner,
		randomness: statement.randomness,
		spool: spool.path,
		slots: statement.sectors.map((sector) => spool.slotOf(sector.number)),
		progress: true,
		...(stock === true && { stock }),
		...(blst === true && { blst }),
		...(mergePadding === true && { mergePadding }),
		...(kernels !== undefined && { kernels }),
		...(fallback === false && { fallback }),
		...(background === true && { background }),
	};
}

function readPhase(header: FrameHeader): ProofPhase {
	const phase = textField(header, 'phase');
	const state = textField(header, 'state');
	if (state === 'start') return { phase, state, ...readEngine(header) };
	if (state === 'progress') return { phase, state, permille: numberField(header, 'permille') };
	if (state === 'end') return { phase, state, ms: numberField(header, 'ms') };
	throw frameError(`a phase in the state "${state}"`);
}

function readProof({ header, body }: NativeFrame, hello: FrameHeader): ProofOutput {
	if (body.length !== PROOF_BYTES) throw frameError(`a proof of ${body.length} bytes`);
	const phases = header['phases'];
	if (typeof phases !== 'object' || phases === null) throw frameError('a proof without phases');
	const gpus = readGpus(hello);
	const { kernels } = header;
	// Timings are kept by device, and those of sppark do not apply to other kernels.
	const suffix = kernels === 'sppark' ? ' (sppark)' : '';
	return {
		proof: new Uint8Array(body),
		phaseMs: Object.fromEntries(Object.keys(phases).map((name) => [name, numberField(phases as FrameHeader, name)])),
		...(typeof header['peakRssMb'] === 'number' && { peakRssMb: header['peakRssMb'] }),
		// A GPU worker reports `gpu: false` after a CPU fallback.
		device: gpus.length > 0 && header['gpu'] !== false ? gpus.join(', ') + suffix : 'cpu',
		...(isKernels(kernels) && { kernels }),
		...readEngine(header),
		...(typeof header['alarm'] === 'string' && { alarm: header['alarm'].slice(0, limits.errorChars) }),
	};
}

function readEngine({ engine }: FrameHeader): { readonly engine?: ProofEngine } {
	return engine === 'own' || engine === 'stock' ? { engine } : {};
}

function readCuda({ cuda }: FrameHeader): Pick<GpuInfo, 'cuda'> {
	const { toolkit, driver, capability } = (cuda ?? {}) as Record<string, unknown>;
	if (typeof toolkit !== 'number' || typeof driver !== 'number' || typeof capability !== 'number') return {};
	return { cuda: { toolkit, driver, capability } };
}

function isKernels(name: unknown): name is GpuKernels {
	return name === 'bellperson' || name === 'sppark';
}

function readGpus(hello: FrameHeader): string[] {
	const gpus = hello['gpus'];
	return Array.isArray(gpus) ? gpus.map(String) : [];
}

/** The worker exits after this error, so the next job must wait for a new process. */
function isGpuFallback(error: unknown): boolean {
	return isPosterError(error, 'prover-failed') && error.meta['code'] === 'gpu-fallback';
}

export function cancelled(signal: AbortSignal): PosterError {
	return new PosterError('prover-cancelled', 'the proof was cancelled', { cause: signal.reason });
}

/** Maps the loss of a job to a slot error. Only a `failed` frame blames the job itself. */
function toSlotError(cause: PosterError): PosterError {
	// A deliberate exit was caused by another job.
	const isDeliberate = cause.code === CANCELLED || cause.meta['exitCode'] === 0;
	const init = { cause, advice: cause.advice };
	if (isPosterError(cause, 'native-failed')) {
		return new PosterError('prover-failed', cause.message, { ...init, meta: cause.meta });
	}
	if (isDeliberate) {
		return new PosterError('prover-unavailable', 'the proving worker exited because of another job', init);
	}
	return new PosterError('prover-crashed', 'the proving worker died', init);
}
