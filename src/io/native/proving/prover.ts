/**
 * Implements `ProverSlot` with a worker process: `poster-native prove`, or an external prover. Each device has its own
 * process, so a fault affects only that device's jobs. `NativeChild` starts that process, and replaces it when it exits.
 *
 * A slot proves one job at a time. A job is one request, which the worker answers with messages ("frames") that name
 * its `phase`. It then ends in one of three ways:
 *
 * - The worker sends the `proof`.
 * - The worker refuses the job, or dies. `toSlotError` says whether the job or the slot is to blame.
 * - The caller aborts. A running proof cannot be interrupted, so `#cancel` usually has to end the process.
 *
 * Invariant: a slot takes its next job only when the worker has stopped working on the last one.
 */

import { addAbortListener } from 'node:events';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import type {
	BuiltInWorker,
	GpuInfo,
	MemoryMode,
	ProofJob,
	ProofOutput,
	ProofPhase,
	ProverSlot,
} from '../../../ports/prover.ts';
import { booleanField, type FrameHeader, frameError, type NativeFrame, textField } from '../worker/frame.ts';
import { CANCELLED, type NativeChild, type NativeJob } from '../worker/native-child.ts';
import { encodeSectorList } from '../worker/sector-list.ts';
import { lockWaitOf } from './lock-wait.ts';
import { memoryFields, proveHeader, readGpuInfo, readGpus, readPhase, readProof } from './prove-frames.ts';

/** Time for a worker to cancel a proof before it is killed. A cancel must complete within 1 s. */
const NATIVE_CANCEL_MS = 500;

/** How a prover program takes and cancels jobs. Damocles's external provers have their own (damocles-prover.ts). */
export interface ProverDialect {
	/** Builds the request. Rejects with `prover-failed` if that is impossible. */
	request(job: ProofJob): Promise<{ readonly header: FrameHeader; readonly body: Uint8Array }>;
	/** Which proofs the program is asked to cancel: all, those that do not hang, or none. For the others it is killed. */
	readonly cancels: 'any' | 'unhung' | 'none';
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

export class NativeProverSlot implements ProverSlot, BuiltInWorker {
	readonly name: string;
	/** The slot's owner sets this, and each job passes it on. */
	memory: MemoryMode | undefined;
	/** This and the next two fields are what the worker said about itself at its last start. */
	gpu: GpuInfo | undefined;
	arithmetic: string | undefined;
	identity: BuiltInWorker['identity'];
	readonly #child: NativeChild;
	readonly #clock: Clock;
	readonly #dialect: ProverDialect;
	#busy = false;

	/** Equal for the slots that share one process. */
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
		const { arithmetic, version } = hello;
		this.arithmetic = typeof arithmetic === 'string' ? arithmetic : undefined;
		this.gpu = readGpuInfo(hello) ?? this.gpu;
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
		const replies = new Replies(onPhase);
		const listener = {
			frame: (frame: NativeFrame) => replies.onFrame(frame, native.hello),
			lost: (cause: PosterError) => replies.onLost(cause),
		};
		const native = await this.#open(listener, signal);
		// It resolves with undefined, so a race against it gives undefined if the signal wins.
		const aborted = Promise.withResolvers<void>();
		using _ = addAbortListener(signal, () => aborted.resolve());
		try {
			// Building the request may block on a hung mount. The worker has no job yet, so there is nothing to cancel.
			const request = await Promise.race([this.#dialect.request(job), aborted.promise]);
			if (request === undefined) throw cancelled(signal);

			const header = { ...request.header, ...memoryFields(this.memory) };
			native.send(header, request.body).catch((cause) => replies.proof.reject(toSlotError(cause)));
			const output = await Promise.race([replies.proof.promise, aborted.promise]);
			if (output !== undefined) return output;

			// The signal has aborted a job that the worker has.
			await this.#cancel(native, replies.endedWithoutExit.promise, isPosterError(signal.reason, HUNG));
			throw cancelled(signal);
		} catch (error) {
			if (isGpuFallback(error))
				await this.#awaitOrKill(native, native.exited, 'the worker did not exit after a CPU fallback');
			throw error;
		} finally {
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

/** Turns what the worker sends for one job into two promises. */
class Replies {
	readonly proof = Promise.withResolvers<ProofOutput>();
	/** Resolves if the job is over and the process stays alive. A cancel then need not wait for an exit. */
	readonly endedWithoutExit = Promise.withResolvers<void>();
	readonly #onPhase: (phase: ProofPhase) => void;

	constructor(onPhase: (phase: ProofPhase) => void) {
		this.#onPhase = onPhase;
		// It may reject before it is awaited.
		this.proof.promise.catch(() => undefined);
	}

	onFrame(frame: NativeFrame, hello: FrameHeader): void {
		const type = textField(frame.header, 'type');
		if (type === 'phase') this.#onPhase(readPhase(frame.header));
		else if (type === 'proof') this.proof.resolve(readProof(frame, hello));
		else if (type !== 'cancelled') throw frameError(`a "${type}" frame in a proof`);
		// A worker can drop a job that it has not begun, and then does not exit.
		else if (!booleanField(frame.header, 'exits')) this.endedWithoutExit.resolve();
	}

	onLost(cause: PosterError): void {
		const error = toSlotError(cause);
		this.proof.reject(error);
		// The worker has refused the job. If a cancel is on its way, that gets no response.
		if (isPosterError(error, 'prover-failed') && !isGpuFallback(error)) this.endedWithoutExit.resolve();
	}
}

/** The GPU has failed, and the library has turned to the CPU. The worker then exits, so the next job must wait for that. */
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
