/**
 * Builds and caches what a devnet needs: the native worker, test parameters and sealed sectors. Parameters and sectors
 * are derived from seeds, so cached copies stay valid.
 */
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { z } from 'zod';
import type { GenesisSector } from '../../devnet/genesis.ts';
import { hex32, sectorNumber } from '../../domain/ids.ts';
import { defaultCacheDir, ensureNative } from '../../io/native/build/build.ts';
import { runNative } from '../../io/native/worker/one-shot.ts';
import { makeFolder, unlessMissing } from '../../node/entry/home.ts';
import type { ProvenSector } from '../../ports/verifier.ts';

const NATIVE_SOURCES = resolve(import.meta.dirname, '../../../native');
const SEED = 'poster-devnet';
/** Sectors per call of the worker. The progress is reported between calls. */
const CHUNK = 2;

/** `share` runs from 0 to 1. Unknown values are undefined. */
export interface PreparationProgress {
	readonly what: 'native worker' | 'test parameters' | 'sectors';
	readonly share: number | undefined;
	readonly leftMs: number | undefined;
}

export type OnProgress = (progress: PreparationProgress) => void;

export interface SealedSectors {
	/** Storage folder with sealed/ and cache/. */
	readonly dir: string;
	readonly sectors: readonly GenesisSector[];
}

/** Converts sealed sectors to the form used in a PoSt statement. */
export function provenSectors(sectors: SealedSectors['sectors']): readonly ProvenSector[] {
	return sectors.map(({ number, commR }) => ({ number: sectorNumber(number), commR: hex32(commR ?? '') }));
}

/** Returns the worker's path, building it if needed. Rejects with `native-…` or the signal's reason. */
export async function prepareNative(onProgress: OnProgress, signal?: AbortSignal): Promise<string> {
	const cacheDir = defaultCacheDir(process.env);
	const binary = process.env['POSTER_NATIVE'];
	if (binary === undefined) await makeFolder(cacheDir);
	return ensureNative({
		sources: NATIVE_SOURCES,
		cacheDir,
		binary,
		onProgress: ({ share, leftMs }) => onProgress({ what: 'native worker', share, leftMs }),
		signal,
	});
}

/** Returns the folder with the 2 KiB WindowPoSt test parameters. Rejects with `native-command`. */
export async function prepareParameters(native: string, onProgress: OnProgress, signal?: AbortSignal): Promise<string> {
	const dir = join(defaultCacheDir(process.env), 'test-params');
	// The generator reports no progress. It checks and keeps existing files.
	const report = (line: Readonly<Record<string, unknown>>): void => {
		if (line['event'] === 'start') onProgress({ what: 'test parameters', share: undefined, leftMs: PARAMETERS_MS });
	};
	await runNative(native, ['params', 'generate-test', '--dir', dir], report, signal);
	return dir;
}

/** Estimated time to generate the 2 KiB parameters on one core. */
const PARAMETERS_MS = 10_000;

/** Seals any of these 2 KiB sectors that are missing. Rejects with `native-command`. */
export async function prepareSectors(
	native: string,
	options: { readonly dir: string; readonly miner: number; readonly numbers: readonly number[] },
	onProgress: OnProgress,
	signal?: AbortSignal,
): Promise<SealedSectors> {
	const { dir, miner, numbers } = options;
	const known = await readManifest(dir);
	const missing = numbers.filter((number) => !known.some((sector) => sector.number === number));
	const startedMs = performance.now();
	for (let done = 0; done < missing.length; done += CHUNK) {
		const elapsed = performance.now() - startedMs;
		const leftMs = done === 0 ? undefined : (elapsed / done) * (missing.length - done);
		onProgress({ what: 'sectors', share: done / missing.length, leftMs });
		const list = missing.slice(done, done + CHUNK).join(',');
		await makeFolder(dir);
		const seal = ['seal', '--out', dir, '--miner', String(miner), '--size', '2KiB', '--sectors', list, '--seed', SEED];
		await runNative(native, seal, () => undefined, signal);
	}
	const sectors = (await readManifest(dir)).filter(({ number }) => numbers.includes(number));
	return { dir, sectors };
}

const ManifestShape = z.object({
	sectors: z.array(z.object({ number: z.int(), commR: z.string(), sealProof: z.int(), snap: z.boolean() })),
});

async function readManifest(dir: string): Promise<readonly GenesisSector[]> {
	const content = await unlessMissing(readFile(join(dir, 'manifest.json'), 'utf8'), dir);
	if (content === undefined) return [];
	return ManifestShape.parse(JSON.parse(content)).sectors.map(({ number, commR, sealProof, snap }) => ({
		number,
		commR: hex32(commR),
		sealProof,
		updated: snap,
	}));
}
