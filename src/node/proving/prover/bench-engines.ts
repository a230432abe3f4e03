/** Times the engines and GPU kernels that a slot does not currently use, for the comparison table of `bench prove`. */
import { isPosterError } from '../../../domain/errors.ts';
import type { GpuKernels, ProofEngine, ProofJob, ProverSlot } from '../../../ports/prover.ts';
import { kernelsInOrder } from './engine-choice.ts';
import type { Spread } from './proof-times.ts';

/** The engine that a job asks the worker for. An empty request leaves the choice to the worker. */
export type EngineRequest = Pick<ProofJob, 'stock' | 'kernels'>;

export interface EngineResult {
	readonly engine: ProofEngine;
	/** Null on a CPU. */
	readonly kernels: GpuKernels | null;
	/** The node would use this engine for real partitions. */
	readonly selected: boolean;
	/** The durations of whole proofs. Null after an error. */
	readonly whole: Spread | null;
	readonly error: string | null;
}

interface Measured {
	readonly engine: ProofEngine | null;
	readonly kernels: GpuKernels | null;
	readonly whole: Spread;
}

/** Makes a slot's first proof with the first kernels that work, as a node does. Without any, the worker chooses. */
export async function warmUp<Proof>(
	{ gpu }: ProverSlot,
	usesKernels: boolean,
	prove: (request: EngineRequest) => Promise<Proof>,
): Promise<{ readonly first: Proof; readonly request: EngineRequest }> {
	for (const kernels of usesKernels ? kernelsInOrder(gpu) : []) {
		try {
			return { first: await prove({ kernels }), request: { kernels } };
		} catch (error) {
			if (!isPosterError(error, 'prover-failed', 'prover-crashed')) throw error;
		}
	}
	return { first: await prove({}), request: {} };
}

/** Returns the selected engine first. A failure of other kernels becomes a row instead of ending the benchmark. */
export async function compareEngines(
	{ gpu }: ProverSlot,
	{ engine, kernels: selectedKernels, whole }: Measured,
	time: (request: EngineRequest) => Promise<Spread>,
): Promise<readonly EngineResult[]> {
	if (engine === null) return [];
	const rows: EngineResult[] = [{ engine, kernels: selectedKernels, selected: true, whole, error: null }];
	for (const kernels of gpu?.kernels ?? []) {
		if (engine === 'own' && kernels === selectedKernels) continue;
		const row = { engine: 'own', kernels, selected: false } as const;
		try {
			rows.push({ ...row, whole: await time({ kernels }), error: null });
		} catch (error) {
			if (!isPosterError(error, 'prover-failed', 'prover-crashed')) throw error;
			rows.push({ ...row, whole: null, error: error.message });
		}
	}
	return rows;
}

export function stockRow(isOnGpu: boolean, whole: Spread): EngineResult {
	return { engine: 'stock', kernels: isOnGpu ? 'bellperson' : null, selected: false, whole, error: null };
}
