/** Proves a Damocles request, which lists the sectors of several partitions without their boundaries. */
import type { ManifestSector } from '../../../../codec/mesh/manifest.ts';
import type { SectorChallenge } from '../../../../codec/mesh/vanilla.ts';
import { proofShape } from '../../../../domain/proofs/proof.ts';
import { invalidRequest } from '../../../../miner-protocols/input.ts';
import type { ProofService, WindowProof } from '../../../../ports/proof-service.ts';

/**
 * The most partitions that we accept in one request. That is more than a message can hold: the chain allows three, and
 * allowed ten before network version 21.
 */
const DAMOCLES_PARTITIONS = 16;

export interface WindowBatch extends SectorChallenge {
	readonly sectors: readonly ManifestSector[];
}

/**
 * Groups the sectors as the verifier does: each once, ascending, in full partitions. A request can repeat a sector,
 * because Damocles puts a good one in the place of each faulty one.
 */
export function splitPartitions({ proofType, sectors }: WindowBatch): ManifestSector[][] {
	const unique = [...new Map(sectors.map((sector) => [sector.number, sector])).values()];
	unique.sort((a, b) => a.number - b.number);
	const size = proofShape(proofType).partitionSectors;
	const most = size * DAMOCLES_PARTITIONS;
	if (unique.length === 0 || unique.length > most) throw invalidRequest(`expected 1 to ${most} sectors`);
	return [...Map.groupBy(unique, (_, index) => Math.floor(index / size)).values()];
}

/**
 * Proves the partitions in parallel and concatenates their proofs, because a message holds exactly one `PoStProof`.
 *
 * If a sector is skipped, Damocles regroups the remaining sectors and asks again, so the other proofs would be wasted.
 * After the first skip, each other partition therefore runs only until its vanilla proofs are gathered. That finds the
 * skips of all partitions, so that one more request suffices.
 */
export async function proveBatch(service: ProofService, batch: WindowBatch, signal: AbortSignal): Promise<WindowProof> {
	const anySkip = Promise.withResolvers<void>();
	const batchEnded = new AbortController();
	const prove = async (sectors: readonly ManifestSector[]): Promise<WindowProof> => {
		const gathered = Promise.withResolvers<void>();
		const partitionEnded = new AbortController();
		const proving = service.proveWindow(
			{ ...batch, source: 'damocles', sectors },
			AbortSignal.any([signal, batchEnded.signal, partitionEnded.signal]),
			(progress) => progress === 'gathered' && gathered.resolve(),
		);
		const abandoned = Promise.all([anySkip.promise, gathered.promise]).then(() => ({ proof: null, skipped: [] }));
		const result = await Promise.race([proving, abandoned]);
		partitionEnded.abort();
		if (result.skipped.length > 0) anySkip.resolve();
		return result;
	};
	try {
		const results = await Promise.all(splitPartitions(batch).map(prove));
		const skipped = results.flatMap((result) => result.skipped);
		return { proof: skipped.length > 0 ? null : Buffer.concat(results.flatMap(({ proof }) => proof ?? [])), skipped };
	} finally {
		batchEnded.abort();
	}
}
