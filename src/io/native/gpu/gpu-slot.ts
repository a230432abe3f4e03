/**
 * Wraps the slot of a GPU's worker. A crash, a missing device or a CPU fallback may be the card's fault, so it goes to
 * `GpuWatch`. The slot is in service only while both the card and the worker work.
 */
import { raceSignal } from 'race-signal';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { GpuInfo, MemoryMode, ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../../ports/prover.ts';
import { DEVICE_FAULTS } from '../../../ports/prover.ts';
import { cancelled } from '../proving/prover.ts';
import { GPU_STATES } from './gpu-health.ts';
import type { GpuWatch } from './gpu-watch.ts';

/** Whether a slot is in service, and the reason if it is not. */
type ServiceState = [inService: boolean, why?: unknown];

export class GpuSlot implements ProverSlot {
	readonly name: string;
	readonly #slot: ProverSlot;
	readonly #watch: GpuWatch;
	#isBusy = false;
	#workerState: ServiceState = [true];
	/** Tells the listener, if there is one, about a new service state. */
	#reportChange = (): void => undefined;

	constructor(slot: ProverSlot, watch: GpuWatch) {
		this.name = slot.name;
		this.#slot = slot;
		this.#watch = watch;
		watch.attach({ isBusy: () => this.#isBusy, changed: () => this.#reportChange() });
		slot.watch((...state) => {
			this.#workerState = state;
			this.#reportChange();
		});
	}

	get gpu(): GpuInfo | undefined {
		return this.#slot.gpu;
	}

	get risk(): PosterError | undefined {
		const { state, why } = this.#watch.health;
		return state === 'stranded' ? why : undefined;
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

	async prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput> {
		const { state, why } = this.#watch.health;
		if (state === 'unusable' && why !== undefined)
			throw new PosterError('prover-unavailable', why.message, { cause: why, advice: why.advice });
		if (job.background === true) await raceSignal(this.#watch.untilRoom(signal), signal, { translateError: cancelled });
		this.#isBusy = true;
		try {
			const output = await this.#slot.prove(job, onPhase, signal);
			this.#watch.proved();
			return output;
		} catch (error) {
			if (!isPosterError(error) || !isDeviceFault(error)) throw error;
			// `failed` runs nvidia-smi, which can be slow. We report a wait, so that the job does not count as hung
			// meanwhile.
			onPhase({ phase: 'worker', state: 'waits' });
			throw await raceSignal(this.#watch.failed(error), signal, { translateError: () => error });
		} finally {
			this.#isBusy = false;
		}
	}

	watch(changed: Parameters<ProverSlot['watch']>[0]): void {
		let last: ServiceState = [true];
		this.#reportChange = () => {
			const { state, why } = this.#watch.health;
			const now: ServiceState = GPU_STATES[state].isInService ? this.#workerState : [false, why];
			if (now[0] === last[0] && now[1] === last[1]) return;
			last = now;
			changed(...now);
		};
		this.#reportChange();
	}

	pause(): (() => void) | undefined {
		return this.#slot.pause?.();
	}

	async close(): Promise<void> {
		this.#watch.close();
		await this.#slot.close();
	}
}

function isDeviceFault(error: PosterError): boolean {
	return error.code === 'prover-crashed' || (error.code === 'prover-failed' && DEVICE_FAULTS.has(error.meta['code']));
}
