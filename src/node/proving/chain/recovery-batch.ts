/**
 * Chooses the declarations of one DeclareFaultsRecovered message, for submitter.ts. After a long outage, a deadline can
 * have more repaired sectors than fit in a message. `nextBatch` takes as many as fit, and `acceptedPart` narrows those
 * down to a part that the miner actor accepts.
 */
import { encodeBitfield } from '../../../codec/chain/rle-plus.ts';
import { Bitfield, unionOf } from '../../../domain/bitfield.ts';
import type { PartitionState, SectorOnChain } from '../../../domain/chain/chain.ts';
import { proofGas, shapeOf, storedRuns } from '../../../domain/chain/gas.ts';
import type { SectorDeclaration } from '../../../domain/chain/message.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { type DeadlineIndex, partitionIndex } from '../../../domain/ids.ts';
import { actorRefusal, isOutOfGas } from '../../../io/chain/rpc/actor-refusal.ts';

/** Parameters of a recovery message. With its other fields it fits `limits.submissionBytes`. */
export const RECOVERY_BYTES = 30 * 1024;

export interface BatchLimits {
	readonly maxPartitions: number;
	readonly maxSectors: number;
}

/** The CBOR of a declaration without its bitfield. */
const DECLARATION_BYTES = 10;
/** The most gas estimates for one batch. One refused partition costs at most three: the batch and its two halves. */
const MAX_ESTIMATES = 15;

/** Faulty sectors that nobody has declared recovered. */
export function undeclared(partitions: readonly PartitionState[]): Bitfield {
	return unionOf(partitions.map(({ faulty, recovering }) => faulty.subtract(recovering)));
}

/**
 * Predicts the gas limit of the partition's next proof if `declared` is declared recovered. `listed` has the chain's
 * records of all sectors that are then recovering, and `runs` is the partition's `storedRuns`.
 */
export function recoveringProofGas(
	{ all, live, faulty, recovering }: Omit<PartitionState, 'active'>,
	declared: Bitfield,
	listed: readonly SectorOnChain[],
	runs: number = 0,
): number {
	const recovered = recovering.union(declared);
	const proven = live.subtract(faulty).union(recovered);
	const shape = { ...shapeOf(all.size, listed, recovered), runs };
	return proofGas(proven, shape, { recovered });
}

/**
 * Predicts the gas limit of a declaration. For each partition, the actor loads the declared sectors and rewrites its
 * bitfields. A proof that retracts the same declaration does that and more (docs/development/benchmarks.md).
 */
export function declarationGas(partitions: readonly PartitionState[], batch: readonly SectorDeclaration[]): number {
	const gasOf = ({ partition, sectors }: SectorDeclaration): number => {
		const runs = storedRuns(partitions, partition) + sectors.runCount;
		return proofGas(sectors, { size: sectors.size, expiryDays: 0, runs }, { retracted: sectors });
	};
	return batch.reduce((sum, declaration) => sum + gasOf(declaration), 0);
}

/** The undeclared sectors among `wanted`, in partition order, as far as they fit in one message. */
export function nextBatch(
	deadline: DeadlineIndex,
	partitions: readonly PartitionState[],
	wanted: Bitfield,
	{ maxPartitions, maxSectors }: BatchLimits,
): readonly SectorDeclaration[] {
	const batch: SectorDeclaration[] = [];
	let sectorsLeft = maxSectors;
	let bytes = 0;
	for (const [index, partition] of partitions.entries()) {
		if (sectorsLeft === 0 || batch.length === maxPartitions) break;
		const sectors = Bitfield.of(Iterator.from(undeclared([partition]).intersect(wanted)).take(sectorsLeft));
		if (sectors.size === 0) continue;
		bytes += DECLARATION_BYTES + encodeBitfield(sectors).length;
		if (bytes > RECOVERY_BYTES) break;
		batch.push({ deadline, partition: partitionIndex(index), sectors });
		sectorsLeft -= sectors.size;
	}
	return batch;
}

/**
 * Estimates the batch's gas. If the actor refuses the batch, tries its halves, so that one partition does not hold up
 * the others. If it refuses them all, the error names a partition in `meta`.
 */
export async function acceptedPart<Priced>(
	batch: readonly SectorDeclaration[],
	estimate: (declarations: readonly SectorDeclaration[]) => Promise<Priced>,
): Promise<Priced & { readonly declarations: readonly SectorDeclaration[] }> {
	const untried = [batch];
	for (let tries = 1; ; tries++) {
		const declarations = untried.shift() ?? [];
		try {
			return { ...(await estimate(declarations)), declarations };
		} catch (error) {
			if (!isPosterError(error) || actorRefusal(error) === undefined || isOutOfGas(error)) throw error;
			const half = Math.floor(declarations.length / 2);
			if (half > 0) untried.push(declarations.slice(0, half), declarations.slice(half));
			if (untried.length > 0 && tries < MAX_ESTIMATES) continue;
			const meta = { ...error.meta, partition: declarations[0]?.partition ?? null };
			throw new PosterError(error.code, error.message, { meta });
		}
	}
}
