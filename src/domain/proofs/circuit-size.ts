/** The size of each circuit, and the GPU memory that follows from it. */
import type { PoStProofType } from './proof.ts';

/** Constraints per circuit, by proof type (proof.ts). Memory use is proportional to them. */
const CONSTRAINTS: ReadonlyMap<PoStProofType, number> = new Map([
	[0, 90_750],
	[1, 230_670],
	[2, 300_630],
	[3, 370_590],
	[4, 391_314],
	[10, 21_866],
	[11, 64_266],
	[12, 85_466],
	[13, 125_279_217],
	[14, 129_887_900],
]);
const SCALAR_BYTES = 32;
/** An allowance for one context of the driver, with the kernels' code and tables. */
export const GPU_DRIVER_BYTES = 2 ** 28;

export function constraints(type: PoStProofType | undefined): number {
	return type === undefined ? 0 : (CONSTRAINTS.get(type) ?? 0);
}

/**
 * The size of the vector that one FFT transforms: a scalar for each constraint, rounded up to a power of two. That is 4
 * GiB for a partition of 32 or 64 GiB sectors.
 */
export function vectorBytes(type: PoStProofType | undefined): number {
	if (type === undefined) return 0;
	let length = 1;
	while (length < constraints(type)) length *= 2;
	return SCALAR_BYTES * length;
}

/**
 * A proof needs the most device memory during its FFTs. sppark transforms one vector in place, and may open a context
 * beside bellperson's. bellperson's FFT holds two vectors. If they do not fit, the built-in prover computes that FFT on
 * the CPU, but rust-fil-proofs cannot prove on the card.
 */
export function gpuBytesNeeded(type: PoStProofType, engine: 'auto' | 'own' | 'stock'): number {
	if (engine === 'stock') return 2 * vectorBytes(type) + GPU_DRIVER_BYTES;
	return vectorBytes(type) + 2 * GPU_DRIVER_BYTES;
}
