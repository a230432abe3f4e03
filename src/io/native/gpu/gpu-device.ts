/**
 * The state of one GPU, shared by the slots of its worker. Besides its main slot, a GPU can have a spare one. That
 * synthesizes the next job's circuit on the CPU while the GPU computes the current proof.
 *
 * - A crash, a missing device or a CPU fallback is a fault, which `GpuWatch` judges.
 * - Only the own engine can overlap two jobs. So the spare slot is in service only while that engine made the latest
 *   proof of every type.
 * - If the worker crashes with two jobs, either may be the cause. Each is retried once with the worker to itself, and
 *   only a job that crashes alone is reported as crashed.
 */
import { raceSignal } from 'race-signal';
import { assert, isPosterError, PosterError } from '../../../domain/errors.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import type { GpuInfo, MemoryMode, ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../../ports/prover.ts';
import { DEVICE_FAULTS } from '../../../ports/prover.ts';
import { cancelled } from '../proving/prover.ts';
import { CANCELLED } from '../worker/native-child.ts';
import { GPU_STATES } from './gpu-health.ts';
import type { GpuWatch } from './gpu-watch.ts';

/** Exit codes of a deliberate exit: a cancelled proof or a CPU fallback. */
const DELIBERATE_EXIT_CODES: ReadonlySet<unknown> = new Set([0, 3]);

type ServiceListener = Parameters<ProverSlot['watch']>[0];
/** Whether a slot is in service, and the reason if it is not. */
type ServiceState = [inService: boolean, why?: unknown];
type Prove = (signal: AbortSignal) => Promise<ProofOutput>;
type OnPhase = Parameters<ProverSlot['prove']>[1];

/** A job in the worker. */
interface Running {
	/** Another job died in the same crash and has already counted the fault. */
	diedTogether: boolean;
}

export class GpuDevice {
	/** All but the first one are spare. */
	readonly slots: readonly ProverSlot[];
	readonly #watch: GpuWatch;
	readonly #running = new Set<Running>();
	/** One job has the worker to itself. */
	#isExclusive = false;
	/** Resolves when the next job leaves the worker. */
	#jobEnded = Promise.withResolvers<void>();
	#workerState: ServiceState = [true];
	/** Whether the own engine made the latest proof of each type. */
	readonly #usedOwnEngine = new Map<PoStProofType, boolean>();
	readonly #watchers: (() => void)[] = [];

	/** Takes the main slot and, optionally, the spare slot of one worker. */
	constructor(slots: readonly [ProverSlot, ...ProverSlot[]], watch: GpuWatch) {
		const [first] = slots;
		this.#watch = watch;
		watch.attach({ isBusy: () => this.#running.size > 0, changed: () => this.#notifyWatchers() });
		this.slots = slots.map((slot) => new GpuSlot(this, slot, slot === first ? undefined : first.name));
		first.watch((...state) => {
			this.#workerState = state;
			this.#notifyWatchers();
		});
	}

	/** Rejects like a slot. */
	async prove(job: ProofJob, prove: Prove, onPhase: OnPhase, signal: AbortSignal): Promise<ProofOutput> {
		const { state, why } = this.#watch.health;
		if (state === 'unusable' && why !== undefined)
			throw new PosterError('prover-unavailable', why.message, { cause: why, advice: why.advice });
		if (job.background === true) await raceSignal(this.#watch.untilRoom(signal), signal, { translateError: cancelled });
		const reportWait = (): void => onPhase({ phase: 'worker', state: 'waits' });
		let output = await this.#attempt(prove, reportWait, signal, { mustRunAlone: false });
		output ??= await this.#attempt(prove, reportWait, signal, { mustRunAlone: true });
		assert(output !== undefined, 'a job that runs alone is not retried');
		this.#usedOwnEngine.set(job.statement.proofType, output.engine === 'own');
		this.#watch.proved();
		return output;
	}

	/** Calls `changed` at each change that may matter to a slot, until the device is closed. */
	watch(changed: () => void): void {
		this.#watchers.push(changed);
	}

	/** A slot's service state. A spare slot has no reason attached, so one card raises one alarm. */
	state(isSpare: boolean): ServiceState {
		const { state, why } = this.#watch.health;
		const main: ServiceState = GPU_STATES[state].isInService ? this.#workerState : [false, why];
		if (!isSpare) return main;
		const [isMainInService] = main;
		const canOverlap = this.#usedOwnEngine.size > 0 && this.#usedOwnEngine.values().every(Boolean);
		return [isMainInService && canOverlap];
	}

	get risk(): PosterError | undefined {
		const { state, why } = this.#watch.health;
		return state === 'stranded' ? why : undefined;
	}

	close(): void {
		this.#watch.close();
	}

	/** Returns undefined if another job may have caused the worker's exit. */
	async #attempt(
		prove: Prove,
		reportWait: () => void,
		signal: AbortSignal,
		{ mustRunAlone }: { readonly mustRunAlone: boolean },
	): Promise<ProofOutput | undefined> {
		if (mustRunAlone || this.#isExclusive) reportWait();
		while (this.#isExclusive || (mustRunAlone && this.#running.size > 0)) await this.#untilJobEnds(signal);
		const running: Running = { diedTogether: false };
		this.#running.add(running);
		this.#isExclusive = mustRunAlone;
		try {
			return await prove(signal);
		} catch (error) {
			const isWorkerLost = isPosterError(error, 'prover-crashed', 'prover-unavailable');
			const mayBlameOtherJob = !mustRunAlone && this.slots.length > 1 && isWorkerLost;
			if (mayBlameOtherJob && exitedDeliberately(error)) return undefined;
			const hadOtherJob = running.diedTogether || this.#running.size > 1;
			if (mayBlameOtherJob && hadOtherJob) {
				// One crash is one fault, so only the first job that notices it reports it.
				if (!running.diedTogether) void this.#watch.failed(error);
				for (const other of this.#running) other.diedTogether = true;
				return undefined;
			}
			if (!isPosterError(error) || !isDeviceFault(error)) throw error;
			// `failed` runs nvidia-smi, which can be slow. We report a wait, so that the job does not count as hung
			// meanwhile.
			reportWait();
			throw await raceSignal(this.#watch.failed(error), signal, { translateError: () => error });
		} finally {
			this.#running.delete(running);
			if (mustRunAlone) this.#isExclusive = false;
			this.#jobEnded.resolve();
			this.#jobEnded = Promise.withResolvers();
		}
	}

	async #untilJobEnds(signal: AbortSignal): Promise<void> {
		await raceSignal(this.#jobEnded.promise, signal, { translateError: cancelled });
		if (signal.aborted) throw cancelled(signal);
	}

	#notifyWatchers(): void {
		for (const changed of this.#watchers) changed();
	}
}

/** Wraps a worker's slot, so that its jobs and its service state go through the device. */
class GpuSlot implements ProverSlot {
	readonly name: string;
	readonly spareOf: string | undefined;
	readonly #device: GpuDevice;
	readonly #slot: ProverSlot;

	constructor(device: GpuDevice, slot: ProverSlot, spareOf: string | undefined) {
		this.name = slot.name;
		this.spareOf = spareOf;
		this.#device = device;
		this.#slot = slot;
	}

	get gpu(): GpuInfo | undefined {
		return this.#slot.gpu;
	}

	get risk(): PosterError | undefined {
		return this.#device.risk;
	}

	get memory(): MemoryMode | undefined {
		return this.#slot.memory;
	}

	get lockWait(): ProverSlot['lockWait'] {
		return this.#slot.lockWait;
	}

	get idleCrashes(): number | undefined {
		return this.#slot.idleCrashes;
	}

	prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput> {
		return this.#device.prove(job, (until) => this.#slot.prove(job, onPhase, until), onPhase, signal);
	}

	watch(changed: ServiceListener): void {
		let last: ServiceState = [true];
		const reportChange = (): void => {
			const now = this.#device.state(this.spareOf !== undefined);
			if (now[0] === last[0] && now[1] === last[1]) return;
			last = now;
			changed(...now);
		};
		this.#device.watch(reportChange);
		reportChange();
	}

	pause(): (() => void) | undefined {
		return this.#slot.pause?.();
	}

	async close(): Promise<void> {
		this.#device.close();
		await this.#slot.close();
	}
}

/** Whether the worker exited deliberately. The job that caused the exit gets its own error. */
function exitedDeliberately({ cause }: PosterError): boolean {
	return isPosterError(cause, CANCELLED) || (isPosterError(cause) && DELIBERATE_EXIT_CODES.has(cause.meta['exitCode']));
}

function isDeviceFault(error: unknown): boolean {
	if (isPosterError(error, 'prover-crashed')) return true;
	return isPosterError(error, 'prover-failed') && DEVICE_FAULTS.has(error.meta['code']);
}
