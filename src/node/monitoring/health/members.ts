/** What this folder needs to know about the mesh. */
import type { Bitfield } from '../../../domain/bitfield.ts';
import { isPosterError, type PosterError } from '../../../domain/errors.ts';
import type { ActorId, NodeId } from '../../../domain/ids.ts';

export interface StorageMember {
	readonly id: NodeId;
	readonly name: string;
	readonly reachable: boolean;
	/** The holdings that the member has published. The object keeps its identity until they change. */
	readonly listed: Pick<Bitfield, 'intersect'> | null;
}

export interface Members {
	readonly self: NodeId;
	/** All miners in the roster. */
	miners(): readonly ActorId[];
	storage(miner: ActorId): readonly StorageMember[];
	/** The other reachable chain nodes, highest epoch first. */
	chain(miner: ActorId): readonly NodeId[];
	epochMs(): number;
}

/** For `catch`: returns an expected error and rethrows a bug. */
export function expected(error: unknown): PosterError {
	if (isPosterError(error)) return error;
	throw error;
}
