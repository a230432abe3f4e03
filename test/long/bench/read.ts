/**
 * `npm run bench -- read [--library PROGRAM] [--only nas|disk] [--max-sectors N]`: vanilla proofs of 32 GiB sectors
 * behind a slow mount with a cold cache. It compares the worker with rust-fil-proofs at its best thread count. The
 * first run builds that reference, unless `--library` names a ready one. The last line is JSON.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { run, TARGET } from '../../../scripts/cargo.ts';
import { actorId, hex32 } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import { NativeVanillaSource } from '../../../src/io/native/storage/vanilla-source.ts';
import { NativeChild } from '../../../src/io/native/worker/native-child.ts';
import { memoryLog } from '../../support/memory-log.ts';
import { ensureNative } from '../../support/native-fixtures.ts';
import { NAS, ONE_DISK, type Profile, slowMount } from '../../support/slow-mount.ts';
import { systemClock } from '../../support/system-clock.ts';
import { writeZeroSectors, ZERO_COMM_R, zeroManifest } from '../../support/zero-sectors.ts';
import { cpuMs, peakRssMb, rounded } from './measure.ts';

const MINER = actorId(1000);
const RANDOMNESS = hex32('17'.repeat(32));
const [WINNING, WINDOW] = [3, 13] as const;

/** Per sector, except for the last two. */
type Figures = Record<'wallMs' | 'cpuMs' | 'opens' | 'reads' | 'kib' | 'peakReads' | 'peakRssMb', number>;

interface Load {
	readonly profile: Profile;
	readonly rows: number;
	readonly proofType: typeof WINNING | typeof WINDOW;
}

const text = { type: 'string' } as const;
const { values: options } = parseArgs({ options: { library: text, only: text, 'max-sectors': text } });
const capped = (sectors: number): number => Math.min(sectors, Number(options['max-sectors'] ?? sectors));
const scratch = await mkdtemp(join(tmpdir(), 'poster-bench-read-'));
const storage = (rows: number): string => join(scratch, `rows-${rows}`);

function libraryProgram(): string {
	run('cargo', 'build', '--quiet', '--release', '--locked', '--example', 'bench_library');
	return join(TARGET, 'release/examples/bench_library');
}

/** Feeds a new worker with default settings as a node does. A block has one sector, so those go one at a time. */
async function timeWorker(worker: string, { profile, rows, proofType }: Load, sectors: number): Promise<Figures> {
	await using mount = await slowMount(storage(rows), profile);
	const command = [worker, 'vanilla', '--storage', mount.path];
	const child = new NativeChild(
		{ clock: systemClock, log: memoryLog() },
		{ command, env: process.env, scratch: join(scratch, 'worker'), nice: 0 },
	);
	const source = new NativeVanillaSource(child, systemClock);
	try {
		await source.holdings(MINER);
		mount.resetCounts();
		const started = performance.now();
		const cpuBefore = cpuMs(child.pid);
		const waiting = zeroManifest(sectors).values();
		const feed = async (): Promise<void> => {
			for (const sector of waiting) {
				const request = { proofType, miner: MINER, randomness: RANDOMNESS, sectors: [sector] };
				const [result] = await Array.fromAsync(source.generate(request, new AbortController().signal));
				assert.ok(result !== undefined && 'proof' in result, JSON.stringify(result));
			}
		};
		await Promise.all(Array.from({ length: proofType === WINNING ? 1 : limits.vanillaWindow }, feed));
		const { opens, reads, bytes, peakReads } = mount.counts();
		return {
			wallMs: (performance.now() - started) / sectors,
			cpuMs: (cpuMs(child.pid) - cpuBefore) / sectors,
			opens: opens / sectors,
			reads: reads / sectors,
			kib: bytes / 1024 / sectors,
			peakReads,
			peakRssMb: peakRssMb(child.pid),
		};
	} finally {
		await source.close();
	}
}

/** The library's best wall time per sector, over pairs of thread count and sector count. */
async function timeLibrary(program: string, profile: Profile, runs: readonly (readonly [number, number])[]) {
	let best = { threads: 0, wallMs: Number.POSITIVE_INFINITY };
	for (const [threads, sectors] of runs) {
		await using mount = await slowMount(storage(2), profile);
		const args = [mount.path, ZERO_COMM_R, RANDOMNESS, '0', String(capped(sectors)), String(threads)];
		const { stdout } = await promisify(execFile)(program, args, { cwd: scratch });
		const wallMs = (JSON.parse(stdout) as { wallMs: number }).wallMs / capped(sectors);
		console.log(`  library with ${threads} threads: ${wallMs.toFixed(1)} ms`);
		if (wallMs < best.wallMs) best = { threads, wallMs };
	}
	return best;
}

const results: Record<string, unknown> = {};
const targets: Record<string, { value: number; target: number }> = {};
const aim = (name: string, value: number, target: number): void => {
	targets[name] = { value: Number(value.toPrecision(3)), target };
};

try {
	const worker = await ensureNative();
	const library = options.library ?? libraryProgram();
	const numbers = (count: number): number[] => zeroManifest(capped(count)).map(({ number }) => number);
	await writeZeroSectors(storage(2), MINER, numbers(500), 2);
	for (const rows of [1, 3]) await writeZeroSectors(storage(rows), MINER, numbers(100), rows);
	const measure = async (name: string, load: Load, sectors: number) => {
		const figures = await timeWorker(worker, load, capped(sectors));
		results[name] = rounded(figures);
		console.table({ [name]: results[name] });
		aim('peak memory (MB)', Math.max(figures.peakRssMb, targets['peak memory (MB)']?.value ?? 0), 200);
		return figures;
	};
	const window = { rows: 2, proofType: WINDOW };
	const winning = { rows: 2, proofType: WINNING };

	if (options.only !== 'disk') {
		const ours = await measure('NAS, WindowPoSt', { ...window, profile: NAS }, 500);
		const best = await timeLibrary(
			library,
			NAS,
			[16, 64, 128, 256].map((threads) => [threads, Math.max(48, threads)]),
		);
		results['NAS, library'] = rounded(best);
		aim('WindowPoSt wall time / library', ours.wallMs / best.wallMs, 0.5);
		aim('opens', ours.opens, 11);
		aim('reads', ours.reads, 45);
		aim('cores for 20 sectors per second', (20 * ours.cpuMs) / 1000, 0.2);
		await measure('NAS, WinningPoSt', { ...winning, profile: NAS }, 5);
		for (const rows of [1, 3]) await measure(`NAS, ${rows} discarded rows`, { ...window, rows, profile: NAS }, 100);
	}
	if (options.only !== 'nas') {
		await measure('one disk, WindowPoSt', { ...window, profile: ONE_DISK }, 16);
		results['one disk, library'] = rounded(
			await timeLibrary(
				library,
				ONE_DISK,
				[1, 16].map((threads) => [threads, 8]),
			),
		);
		await measure('one disk, WinningPoSt', { ...winning, profile: ONE_DISK }, 1);
	}
} finally {
	await rm(scratch, { recursive: true, force: true });
}
console.table(targets);
const ok = Object.values(targets).every(({ value, target }) => value <= target);
console.log(JSON.stringify({ ok, targets, results }));
