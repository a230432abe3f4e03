/**
 * `npm run bench -- storage [--sectors N] [DIR]`: the sector index of one storage node with 1.3 million sectors
 * on four paths, and with a tenth of them. The sector files are kept in DIR for the next run. The last line is JSON.
 */
import '../../../src/cli/process/young-generation.ts';
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { actorId, hex32 } from '../../../src/domain/ids.ts';
import { SectorIndex } from '../../../src/io/native/storage/sector-index.ts';
import { NativeVanillaSource } from '../../../src/io/native/storage/vanilla-source.ts';
import { ensureNative, nativeChild } from '../../support/native-fixtures.ts';
import { addIndexedSector, sectorFarm } from '../../support/sector-farm.ts';
import { systemClock } from '../../support/system-clock.ts';
import { cpuMs, peakRssMb, rounded } from './measure.ts';

const MINER = actorId(1000);
const IDLE_SCANS = 200;
/** Real sealed sectors of miner 1001. */
const SEALED = join(import.meta.dirname, '../../vectors/native/storage');

async function startWorker(paths: readonly string[], index: string) {
	const child = await nativeChild('vanilla', ...paths.flatMap((path) => ['--storage', path]));
	const source = new NativeVanillaSource(child, systemClock, index);
	const cpu = () => cpuMs(process.pid) + (child.pid === undefined ? 0 : cpuMs(child.pid));
	const count = async () => (await source.holdings(MINER)).pages.values().reduce((sum, { size }) => sum + size, 0);
	/** Scans until the index has this many sectors and the worker is idle. Returns the CPU time of both processes. */
	const scan = async (sectors: number, times = 1) => {
		const before = cpu();
		for (let i = 0; i < times; i++) while ((await count()) !== sectors) await sleep(100);
		for (let last = -1; last !== cpuMs(child.pid); await sleep(2_500)) last = cpuMs(child.pid);
		return (cpu() - before) / times;
	};
	return { child, source, cpu, count, scan };
}

async function measureIndex(farms: string, scratch: string, sectors: number): Promise<Record<string, number>> {
	const extra = join(scratch, `extra-${sectors}`);
	const index = join(scratch, `index-${sectors}`);
	const paths = [...sectorFarm(join(farms, String(sectors)), { miner: MINER, sectors, nodes: 4 }), SEALED, extra];
	const cold = await startWorker(paths, index);
	const firstScanCpuMs = await cold.scan(sectors);
	// The second scan lists every directory again, as a scan does after a change in each of them.
	const relistCpuMs = await cold.scan(sectors);
	const idleRescanCpuMs = await cold.scan(sectors, IDLE_SCANS);
	addIndexedSector(extra, MINER, 1);
	const updateCpuMs = await cold.scan(sectors + 1);
	const memory = { workerPeakRssMb: peakRssMb(cold.child.pid), nodePeakRssMb: peakRssMb(process.pid) };
	await cold.source.close();

	const started = performance.now();
	const before = cpuMs(process.pid);
	const warm = await startWorker(paths, index);
	assert.equal(await warm.count(), sectors + 1);
	await serveOneProof(warm.source);
	const restart = { warmRestartCpuMs: warm.cpu() - before, warmRestartWallMs: performance.now() - started };
	await warm.source.close();
	return rounded({ sectors, firstScanCpuMs, relistCpuMs, idleRescanCpuMs, updateCpuMs, ...memory, ...restart });
}

async function serveOneProof(source: NativeVanillaSource): Promise<void> {
	const sectors = JSON.parse(readFileSync(join(SEALED, 'manifest.json'), 'utf8')).sectors.slice(0, 1);
	const request = { proofType: 10, miner: actorId(1001), randomness: hex32('11'.repeat(32)), sectors } as const;
	const [served] = await Array.fromAsync(source.generate(request, new AbortController().signal));
	assert.ok(served && 'proof' in served);
}

/** The longest stretch of main-thread CPU time between two turns of the event loop while `run` works. */
async function longestBlockMs(run: () => unknown): Promise<number> {
	const state = { done: false };
	const running = nextTurn()
		.then(run)
		.finally(() => Object.assign(state, { done: true }));
	let longest = 0;
	while (!state.done) {
		const before = process.threadCpuUsage();
		await nextTurn();
		const { user, system } = process.threadCpuUsage(before);
		longest = Math.max(longest, (user + system) / 1000);
	}
	await running;
	return longest;
}

/** Five million sectors in 2.5 million runs, which is what a random half of ten million numbers gives. */
async function measureBlocks(): Promise<Record<string, number>> {
	const runs = Array.from({ length: 2 ** 14 }, (_, i) => [4 * i, 4 * i + 1, 0]).flat();
	const pages = Array.from({ length: 153 }, (_, page) => Uint16Array.from([page, 0, 0, 0, 2 ** 14, 0, ...runs]));
	const body = Buffer.concat(pages.map(({ buffer }) => Buffer.from(buffer)));
	const index = new SectorIndex();
	const partition = Bitfield.of(Array.from({ length: 2_349 }, (_, i) => i * 4_001));
	let all = Bitfield.empty;
	return rounded({
		decode: await longestBlockMs(() => index.apply({ header: { folders: 1, version: 1 }, body })),
		joinPages: await longestBlockMs(() => {
			all = Bitfield.concat(index.holdings.pages.values());
		}),
		addSector: await longestBlockMs(() => all.union(Bitfield.of([5_000_002]))),
		intersectPartition: await longestBlockMs(() => all.intersect(partition)),
	});
}

const { values, positionals } = parseArgs({
	allowPositionals: true,
	options: { sectors: { type: 'string', default: '1300000' } },
});
await ensureNative();
const scratch = mkdtempSync(join(tmpdir(), 'poster-bench-'));
try {
	const [farms = scratch] = positionals;
	const small = await measureIndex(farms, scratch, Math.ceil(Number(values.sectors) / 10));
	const large = await measureIndex(farms, scratch, Number(values.sectors));
	const rows = Object.entries(small).map(([name, value]) => {
		const grown = large[name] ?? Number.NaN;
		return [name, rounded({ small: value, large: grown, ratio: grown / value })];
	});
	console.table(Object.fromEntries(rows));
	console.log('Targets: every ratio at most 10, the idle rescan near 1, a warm restart under 10,000 ms.');
	const longestBlockCpuMs = await measureBlocks();
	console.log('Longest event loop block with 5 million scattered sectors, in CPU ms:', longestBlockCpuMs);
	console.log(JSON.stringify({ ...Object.fromEntries(rows), longestBlockCpuMs }));
} finally {
	rmSync(scratch, { recursive: true });
}
