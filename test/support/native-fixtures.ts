/**
 * The real worker, test parameters and sealed sectors, all cached. Copy a fixture before modifying it.
 * POSTER_NATIVE selects a prebuilt worker, and POSTER_TEST_CACHE the directory of the fixtures that are kept per worker version.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cp, mkdir, mkdtemp, readFile, rename, rm } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Manifest } from '../../src/codec/mesh/manifest.ts';
import { hex32, sectorNumber } from '../../src/domain/ids.ts';
import { parameterFiles } from '../../src/domain/proofs/parameters.ts';
import { defaultCacheDir, ensureNative as findNative } from '../../src/io/native/build/build.ts';
import { NativeChild } from '../../src/io/native/worker/native-child.ts';
import { memoryLog } from './memory-log.ts';
import { systemClock } from './system-clock.ts';

const run = promisify(execFile);
/** The demo and the Rust tests use this folder too, so the library's slow setup runs only once. */
const DEMO_PARAMS = join(defaultCacheDir(process.env), 'test-params');

export interface SealedFixture {
	/** Storage folder with sealed/ and cache/. */
	readonly dir: string;
	readonly sectors: Manifest;
}

let native: Promise<string> | undefined;

/** Path of the worker; builds it when there is none yet. */
export function ensureNative(): Promise<string> {
	native ??= findNative({
		sources: resolve(import.meta.dirname, '../../native'),
		cacheDir: defaultCacheDir(process.env),
		binary: process.env['POSTER_NATIVE'],
	});
	return native;
}

/**
 * Returns the directory of 2 KiB test parameters. WinningPoSt uses a separate one from the fast setup, because the
 * library's takes a minute.
 */
export async function ensureParams(kind: 'window' | 'both' = 'window'): Promise<string> {
	// The worker skips existing files and serializes concurrent runs.
	const dir = kind === 'window' ? DEMO_PARAMS : join(await cacheDir(), 'params-both-fast');
	const setup = kind === 'window' ? [] : ['--fast'];
	await run(await ensureNative(), ['params', 'generate-test', '--dir', dir, '--kind', kind, ...setup]);
	return dir;
}

/**
 * Copies the 2 KiB WindowPoSt parameters and their key, and returns the path of the parameters. The cache also holds the
 * files of the Rust tests and benchmarks, which can fill a disk.
 */
export async function copyParams(to: string): Promise<string> {
	const from = await ensureParams();
	const names = parameterFiles([10], true).map(({ name }) => name);
	for (const name of names) await cp(join(from, name), join(to, name));
	return join(
		to,
		names.find((name) => name.endsWith('.params')),
	);
}

/** Sectors 0 to `count - 1` of the miner, of 2 KiB, the same in every run. */
export async function ensureSectors(miner: number, count: number): Promise<SealedFixture> {
	const dir = join(await cacheDir(), `sectors-${miner}-${count}`);
	const kept = await readManifest(dir);
	if (kept !== undefined) return { dir, sectors: kept };
	const fresh = await mkdtemp(`${dir}.`);
	await run(await ensureNative(), [
		...['seal', '--out', fresh, '--miner', String(miner), '--size', '2KiB'],
		...['--sectors', `0-${count - 1}`, '--seed', 'poster-test'],
	]);
	// Another process may have won the race. Its sectors are identical.
	await rename(fresh, dir).catch(() => rm(fresh, { recursive: true }));
	const made = await readManifest(dir);
	if (made === undefined) throw new Error(`no manifest in ${dir}`);
	return { dir, sectors: made };
}

async function readManifest(dir: string): Promise<Manifest | undefined> {
	const text = await readFile(join(dir, 'manifest.json'), 'utf8').catch((error: NodeJS.ErrnoException) => {
		if (error.code === 'ENOENT') return undefined;
		throw error;
	});
	if (text === undefined) return undefined;
	const { sectors } = JSON.parse(text) as { sectors: { number: number; commR: string; snap: boolean }[] };
	return sectors.map(({ number, commR, snap }) => ({
		number: sectorNumber(number),
		commR: hex32(commR),
		updated: snap,
	}));
}

async function cacheDir(): Promise<string> {
	const { stdout } = await run(await ensureNative(), ['version', '--json']);
	const version = createHash('sha256').update(stdout).digest('hex').slice(0, 12);
	const dir = join(process.env['POSTER_TEST_CACHE'] ?? join(tmpdir(), 'poster-test-cache'), version);
	await mkdir(dir, { recursive: true });
	return dir;
}

/** Starts the real worker in its own scratch directory. The caller must close it. */
export async function nativeChild(mode: 'vanilla' | 'check' | 'prove' | 'verify', ...args: readonly string[]) {
	const scratch = await mkdtemp(join(tmpdir(), `poster-${mode}-`));
	return new NativeChild(
		{ clock: systemClock, log: memoryLog() },
		{
			command: [await ensureNative(), mode, ...args, '--threads', String(availableParallelism())],
			env: process.env,
			scratch,
			nice: 0,
			isStoppable: true,
		},
	);
}

/** Starts a prover with the built-in engine. The worker's default is rust-fil-proofs, which takes ten times as long. */
export function proverChild(params: string) {
	return nativeChild('prove', '--params', params, '--test-params', '--engine', 'own');
}
