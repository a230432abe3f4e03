/** Finds the miners and sector sizes in storage paths. */

import { SECTOR_SIZES } from '../../../domain/proofs/parameters.ts';
import { parseMiner, parseSize } from '../../../input/values.ts';
import { probeStorage } from '../../../io/native/storage/probe-storage.ts';
import type { Findings, Source } from './findings.ts';

/** Sealed files per storage path that `init` lists to find sector sizes and further miners. */
const DISCOVERY_SECTORS = 10_000;
/** Time to list a whole storage path, if only the sector files name the miners. */
const DISCOVERY_LISTING_MS = 90_000;
export const SECTOR_FILES = 'the sector files';

/** Lists the paths in full, so that a miner with few sectors is found too. */
export function listSectorMiners(paths: readonly string[], findings: Findings): Promise<Source> {
	return readSectorFiles(paths, findings, Number.MAX_SAFE_INTEGER, DISCOVERY_LISTING_MS);
}

/** A sealed file is named after its miner and is as long as its sector. A path that cannot be read becomes a note. */
export async function readSectorFiles(
	paths: readonly string[],
	findings: Findings,
	entries: number = DISCOVERY_SECTORS,
	timeoutMs?: number,
): Promise<Source> {
	// One sample for each path, or null if the path did not answer in time.
	const samples = await probeStorage('sample', [paths, entries], timeoutMs);
	for (const [i, sample] of samples.entries()) {
		const problem = sample === null ? 'it does not answer' : sample.failure?.message;
		if (problem !== undefined) findings.notes.push(`Skipped the sector files of ${paths[i]}: ${problem}`);
	}
	const files = samples.flatMap((sample) => sample?.sizes ?? []);
	const sectorSizes = SECTOR_SIZES.filter((name) => files.some(({ size }) => size === parseSize(name)));
	const miners = [...new Set(files.map(({ miner }) => parseMiner(miner)))].sort((a, b) => a - b);
	return { origin: SECTOR_FILES, miners, sectorSizes };
}
