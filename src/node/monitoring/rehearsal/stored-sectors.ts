/** Without a chain node, a prover learns the commitments of a few sectors from the storage node that holds them. */
import { randomInt } from 'node:crypto';
import { z } from 'zod';
import { Bitfield } from '../../../domain/bitfield.ts';
import { type ActorId, actorId, hex32, sectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { CommittedSector } from '../../../domain/manifest.ts';
import { isWindowProofType, type PoStProofType } from '../../../domain/proof.ts';
import type { VanillaResult, VanillaSource } from '../../../ports/vanilla.ts';
import { count, list, sectorId, u53 } from '../../base/messaging/bounds.ts';
import { MINER_NODES, type Query } from '../../base/messaging/queries.ts';
import type { Needs } from '../../base/node-base.ts';
import { randomChallenge } from '../health/checker.ts';

/** No sector has this commitment. It is not zero, which rust-fil-proofs refuses before it reads a file. */
export const NO_COMMITMENT = hex32('01'.padEnd(64, '0'));
/** How the worker names the commitment that a sector's files have (docs/worker-protocol.md). */
const FOUND_COMMITMENT = /comm_r ([0-9a-f]{64})/;
const ALL_SECTORS = Bitfield.ofBounds([0, Number.MAX_SAFE_INTEGER]);

const proofType = count.refine(isWindowProofType);
const Request = z.object({ miner: u53, proofTypes: list(proofType, limits.queryItems) });
const Response = z.object({
	proofType,
	sectors: list(z.object({ number: sectorId, commR: z.hex().length(64) }), limits.rehearsalPoolSectors),
});

/** Random sectors of the miner. The response is null if none can be read with one of the proof types. */
export const STORED_SECTORS: Query<z.infer<typeof Request>, z.infer<typeof Response> | null> = {
	name: 'stored-sectors',
	callers: MINER_NODES,
	request: Request,
	response: Response.nullable(),
};

export function serveStoredSectors({ core, queries }: Needs<'core' | 'queries'>, source: VanillaSource): void {
	queries.handle(STORED_SECTORS, async (request, _peer, signal) => {
		const miner = actorId(request.miner);
		const held = core.holdingsOf(core.self, miner)?.intersect(ALL_SECTORS) ?? Bitfield.empty;
		const numbers = randomSectors(held, limits.rehearsalStoredSectors);
		for (const proofType of numbers.size === 0 ? [] : request.proofTypes) {
			const sectors = await identify(source, miner, proofType, numbers, signal);
			if (sectors.length > 0) return { proofType, sectors };
		}
		return null;
	});
}

/** At most `wanted` of the sectors. */
export function randomSectors(sectors: Bitfield, wanted: number): Bitfield {
	if (sectors.size <= wanted) return sectors;
	const positions = new Set<number>();
	while (positions.size < wanted) positions.add(randomInt(sectors.size));
	return Bitfield.of([...positions].map((position) => sectorAt(sectors, position)));
}

function sectorAt({ bounds }: Bitfield, position: number): number {
	for (let i = 0, left = position; ; i += 2) {
		const [start, end] = [bounds[i] as number, bounds[i + 1] as number];
		if (left < end - start) return start + left;
		left -= end - start;
	}
}

/** Returns nothing unless one of the sectors yields a vanilla proof, which shows that the type is right. */
async function identify(
	source: VanillaSource,
	miner: ActorId,
	proofType: PoStProofType,
	numbers: Bitfield,
	signal: AbortSignal,
): Promise<readonly CommittedSector[]> {
	const read = (sectors: readonly CommittedSector[]): Promise<VanillaResult[]> =>
		Array.fromAsync(source.generate({ miner, proofType, randomness: randomChallenge(), sectors }, signal));
	const refused = await read([...numbers].map((number) => ({ number: sectorNumber(number), commR: NO_COMMITMENT })));
	const sectors = refused
		.flatMap((result) => {
			const found = 'detail' in result ? FOUND_COMMITMENT.exec(result.detail)?.[1] : undefined;
			return found === undefined ? [] : [{ number: result.sector, commR: hex32(found) }];
		})
		.sort((a, b) => a.number - b.number);
	for (const sector of sectors) {
		if ((await read([sector])).some((result) => 'proof' in result)) return sectors;
	}
	return [];
}
