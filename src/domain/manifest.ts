/** A manifest lists the sectors to prove in one partition, ascending by sector number. */
import type { Hex32, SectorNumber } from './ids.ts';

/** A sector and the commitment against which its proof is verified. */
export interface CommittedSector {
	readonly number: SectorNumber;
	/** Replica commitment: the last 32 bytes of the on-chain SealedCID. */
	readonly commR: Hex32;
}

export interface ManifestSector extends CommittedSector {
	/** True for a snap-upgraded sector (SectorKeyCID is set). Its replica is stored in `update`, not `sealed`. */
	readonly updated: boolean;
}

export type Manifest = readonly ManifestSector[];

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
