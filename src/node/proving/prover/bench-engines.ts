/** Times the engines and GPU kernels that a slot does not currently use, for the comparison table of `bench prove`. */
import { isPosterError } from '../../../domain/errors.ts';
import type { GpuKernels, ProofEngine, ProofJob, ProverSlot } from '../../../ports/prover.ts';
import type { Spread } from './proof-times.ts';

export type EngineChoice = Pick<ProofJob, 'stock' | 'kernels'>;

export interface EngineResult {
	readonly engine: ProofEngine;
	/** Null on a CPU. */
	readonly kernels: GpuKernels | null;
	/** The slot uses this engine for real partitions. */
	readonly selected: boolean;
	/** Null after an error. */
	readonly whole: Spread | null;
	readonly error: string | null;
}

interface Measured {
	readonly engine: ProofEngine | null;
	readonly kernels: GpuKernels | null;
	readonly whole: Spread;
	/** The stock engine's timings, if it ran for comparison. */
	readonly stock: Spread | undefined;
}

/** A failure of kernels that the slot does not use becomes a row instead of ending the benchmark. */
export async function compareEngines(
	{ gpu }: ProverSlot,
	{ engine, kernels: used, whole, stock }: Measured,
	time: (choice: EngineChoice) => Promise<Spread>,
): Promise<readonly EngineResult[]> {
	if (engine === null) return [];
	const rows: EngineResult[] = [{ engine, kernels: used, selected: true, whole, error: null }];
	for (const kernels of gpu?.kernels ?? []) {
		if (engine === 'own' && kernels === used) continue;
		const row = { engine: 'own', kernels, selected: false } as const;
		try {
			rows.push({ ...row, whole: await time({ kernels }), error: null });
		} catch (error) {
			if (!isPosterError(error, 'prover-failed', 'prover-crashed')) throw error;
			rows.push({ ...row, whole: null, error: error.message });
		}
	}
	if (stock === undefined) return rows;
	return [...rows, { engine: 'stock', kernels: used && 'bellperson', selected: false, whole: stock, error: null }];
}
