/**
 * The port through which a node computes SNARKs (docs/development/slots.md).
 *
 * A slot runs one job at a time in a worker process. The worker has two engines: `own` is this project's prover, and
 * `stock` is rust-fil-proofs. A sample is a job with synthetic sectors, with which the node times or tests a slot.
 */
import type { PosterError } from '../domain/errors.ts';
import type { Spool } from './vanilla.ts';
import type { PostStatement } from './verifier.ts';

export interface ProofPhase {
	readonly phase: string;
	/**
	 * `progress`: the phase has computed or read something since the last report.
	 * `waits`: the job lost its worker. If another engine gets the job, its phases restart.
	 */
	readonly state: 'start' | 'progress' | 'end' | 'waits';
	/** Finished share of the phase, with `progress`. 0 if the worker does not know it. */
	readonly permille?: number;
	/** Milliseconds the phase took, at its end. */
	readonly ms?: number;
	/** The engine that starts the phase, if the worker reports it. */
	readonly engine?: ProofEngine;
}

export interface ProofJob {
	readonly statement: PostStatement;
	/** Holds the vanilla proofs of the statement's sectors. */
	readonly spool: Spool;
	/** Forces the rust-fil-proofs engine, because this job has crashed workers before. */
	readonly stock?: boolean;
	/** Makes the own engine of a CPU slot use the blst library instead of its vector arithmetic. */
	readonly blst?: boolean;
	/** Lets the own engine prove a partly filled partition in less time than a full one. */
	readonly mergePadding?: boolean;
	/** Forces the own engine with these kernels and without fallback. */
	readonly kernels?: GpuKernels;
	/** Whether the worker repeats the job with blst, and then with rust-fil-proofs, if the own engine fails. @default true */
	readonly fallback?: boolean;
	/** How long an attempt may take before a second one would be too late. Absent for a sample. */
	readonly spareMs?: number;
	/** How long this proof may take before it, or one that waits behind it, is too late. Absent for a sample. */
	readonly leftMs?: number;
	/** Marks a sample that tests whether an engine that has failed works again. */
	readonly isTrial?: boolean;
	/** Waits for a shared GPU instead of interrupting a sealing job. */
	readonly background?: boolean;
}

/** Whose FFTs and MSMs run on a GPU. */
export type GpuKernels = 'bellperson' | 'sppark';

export interface GpuInfo {
	readonly memoryBytes: number;
	/** The kernels that the worker can run on this device. */
	readonly kernels: readonly GpuKernels[];
	/** Absent with OpenCL. */
	readonly cuda?: CudaVersions;
}

/** CUDA writes version 12.6 as 12060. */
export interface CudaVersions {
	/** The version that built the worker. */
	readonly toolkit: number;
	/** The newest version that the driver supports. */
	readonly driver: number;
	/** The card's major compute capability, such as 8 for Ampere. */
	readonly capability: number;
}

/** The worker's codes for a failure of the GPU or its driver. */
export const DEVICE_FAULTS: ReadonlySet<unknown> = new Set(['no-gpu', 'gpu-fallback']);

/** The code in the `meta` of a slot's `lockWait`. */
export const GPU_LOCKED = 'gpu-locked';

/** The device memory for a GPU slot's largest circuit. */
export interface GpuNeed {
	readonly circuit: string;
	readonly bytes: number;
	/**
	 * How much memory must be free before a proof. This is less than `bytes` if the slot shares a GPU lock with a sealer,
	 * because the sealer then gives up its memory for the proof.
	 */
	readonly freeBytes: number;
}

/** The process behind a built-in slot. */
export interface BuiltInWorker {
	/** From its latest `ready` frame. `device` is `cpu` or the names of its GPUs. */
	readonly identity: { readonly version: string; readonly device: string } | undefined;
	readonly memory: MemoryMode | undefined;
	readonly gpu: GpuInfo | undefined;
	/** `ifma`, `avx512`, `avx2` or `blst`. Undefined on a GPU. */
	readonly arithmetic: string | undefined;
	readonly deaths: number;
}

/** `own` is native/post-prover. `stock` is rust-fil-proofs. */
export type ProofEngine = 'own' | 'stock';

/**
 * How the own engine uses host memory. `resident` keeps the parameters in memory. `streaming` reads them once per proof.
 * `pinned` and `low` do the same on a machine too small for the stock engine, which is then no fallback.
 */
export type MemoryMode = 'resident' | 'streaming' | 'pinned' | 'low';

export function hasRoomForStock(mode: MemoryMode | undefined): boolean {
	return mode !== 'pinned' && mode !== 'low';
}

/** What one proof took of its card. */
export interface CardUse {
	/** The time in which the card worked. */
	readonly busyMs: number;
	/** The most memory that the proof held on the card. Null with bellperson's kernels. */
	readonly peakMb: number | null;
	/** How many of the proof's vectors stayed on the card. With 0, the host held them. */
	readonly vectors: number;
}

export interface ProofOutput {
	readonly proof: Uint8Array;
	readonly phaseMs: Readonly<Record<string, number>>;
	readonly device: string;
	/** The worker's peak memory so far, if reported. */
	readonly peakRssMb?: number;
	/** The worker's CPU time for this proof, over all its threads, if reported. */
	readonly cpuMs?: number;
	/** Set if the own engine made the proof on a GPU. */
	readonly card?: CardUse;
	/** The engine that computed the proof, if reported. */
	readonly engine?: ProofEngine;
	readonly kernels?: GpuKernels;
	/** Why the engine that got this job first has failed. With the own engine, blst has repeated the failed work. */
	readonly alarm?: string;
	/** Whether the slot gives later jobs to the same engine. A slot that sets this raises `own-prover` itself. */
	readonly isSelected?: boolean;
}

/**
 * A GPU or CPU slot that runs one job at a time. `prove` rejects with:
 * - `prover-crashed`: the worker died.
 * - `prover-failed`: the worker refused the job.
 * - `prover-cancelled`: within 1 s of an abort. If the abort reason is `prover-hung`, the worker has by then dropped
 * the job or exited, or the slot is out of service.
 * - `prover-unavailable`: the slot has no worker.
 */
export interface ProverSlot {
	readonly name: string;
	/** Identifies a shared worker: slots that share one hold the same object. Absent for a dedicated worker. */
	readonly program?: object;
	/** Set for built-in slots. */
	readonly memory?: MemoryMode | undefined;
	/** Set once a built-in worker has found its GPU. */
	readonly gpu?: GpuInfo | undefined;
	/** Calls `onPhase` only for the worker's progress frames and for `waits`. */
	prove(job: ProofJob, onPhase: (phase: ProofPhase) => void, signal: AbortSignal): Promise<ProofOutput>;
	/**
	 * Sets the single listener for service changes. A slot starts in service and leaves it when its worker crashes
	 * repeatedly or cannot use its GPU. The listener also runs when the error changes, and immediately
	 * if the slot is already out of service.
	 */
	watch(changed: (inService: boolean, why?: unknown) => void): void;
	/** Why the slot, which works now, will fail when its worker restarts. */
	readonly risk?: PosterError | undefined;
	/** Set while the worker waits for the lock of a GPU that it shares. */
	readonly lockWait?: PosterError | undefined;
	/** An opaque sample of the worker's activity, if available. Two equal samples mean that it was idle in between. */
	readonly activity?: string | undefined;
	/** How often the worker has exited, if known. An exit discards its loaded parameters. */
	readonly deaths?: number;
	/** How often the worker has crashed or was killed without a job, if known. */
	readonly idleCrashes?: number | undefined;
	/**
	 * Pauses the worker, immediately or after its current step, until the returned function is called. Absent, or returns
	 * undefined, if the worker cannot pause.
	 */
	pause?(): (() => void) | undefined;
	close(): Promise<void>;
}
