/** The secret that the members of a mesh share, and its public id. */
import type { Hex32 } from '../../domain/ids.ts';
import { textHash } from './work-id.ts';

export const MESH_KEY_BYTES = 32;

export interface MeshKey {
	readonly meshKey: Uint8Array;
	/** The number of the rotation that created the key. Absent for the first key of a mesh. */
	readonly keyGeneration?: number | undefined;
}

/** The id does not reveal the key. It covers the generation, so a roster that names the id fixes both. */
export function meshKeyId({ meshKey, keyGeneration = 0 }: MeshKey): Hex32 {
	return textHash(`poster-node/mesh-key/1\0${keyGeneration}\0${meshKey.toHex()}`);
}

/** Copies only the key from a home or an invitation. The result has no undefined field, so CBOR can encode it. */
export function meshKeyOf({ meshKey, keyGeneration }: MeshKey): MeshKey {
	return keyGeneration === undefined ? { meshKey } : { meshKey, keyGeneration };
}
