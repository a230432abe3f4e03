/**
 * A manifest lists a partition's sectors. 2,349 sectors take about 94 KB, which is too large for gossip. Announcements
 * therefore carry only its hash (the root), and nodes fetch the list over a stream.
 */
import type { Hex32, SectorNumber } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import * as wire from './wire.ts';
import { sha256Hex } from './work-id.ts';

/** A sector and the commitment against which its proof is verified. */
export type CommittedSector = wire.Values<typeof SECTOR_FIELDS>;
export const SECTOR_FIELDS = {
	number: wire.sector,
	/** Replica commitment: the last 32 bytes of the on-chain SealedCID. */
	commR: wire.hash,
};

export type ManifestSector = wire.Value<typeof SECTOR>;
const SECTOR = wire.tuple({
	...SECTOR_FIELDS,
	/** True for a snap-upgraded sector (SectorKeyCID is set). Its replica is stored in `update`, not `sealed`. */
	updated: wire.boolean,
});

/** The writer does not sort, because a proof depends on the position of each sector. */
export type Manifest = wire.Value<typeof MANIFEST>;
const MANIFEST = wire.ascending(SECTOR, limits.manifestSectors, ({ number }) => number);

/** Both throw `bad-cbor`. Compare `manifestRoot(bytes)` with the announced root before decoding. */
export const { encode: encodeManifest, decode: decodeManifest } = wire.message(
	'manifest',
	limits.manifestBytes,
	MANIFEST,
);

/** SHA-256 of the manifest's bytes. */
export function manifestRoot(bytes: Uint8Array): Hex32 {
	return sha256Hex(bytes);
}

/** Returns the sector's position in the manifest, or -1 if it is absent. */
export function manifestIndex(manifest: Manifest, number: SectorNumber): number {
	let low = 0;
	let high = manifest.length - 1;
	while (low <= high) {
		const middle = (low + high) >>> 1;
		const found = (manifest[middle] as ManifestSector).number;
		if (found === number) return middle;
		if (found < number) low = middle + 1;
		else high = middle - 1;
	}
	return -1;
}
