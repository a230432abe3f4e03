/**
 * `npm run bench -- streams`: sends one partition of vanilla proofs (58.6 MB) between two processes over plain HTTP and over
 * the mesh, alternately. CPU time covers the sender, the receiver and the check worker, and depends less on other load than
 * wall time does. The last line is JSON.
 */
import '../../../src/cli/process/young-generation.ts';
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { parseArgs } from 'node:util';
import { NativeChecker } from '../../../src/io/native/proving/checker.ts';
import type { BulkReader } from '../../../src/ports/streams.ts';
import { nativeChild } from '../../support/native-fixtures.ts';
import { systemClock } from '../../support/system-clock.ts';
import { until } from '../../support/until.ts';
import { gatherAll, structural } from './gather.ts';
import { cpuMs, median, rounded } from './measure.ts';

export const BULK_PROTOCOL = '/poster/bench/1';
export const FRAMES = 2_349;
export const FRAME_BYTES = 24_947;
/** The sender reuses this many prebuilt frames. */
export const FRAME_KINDS = 16;
const TOTAL_BYTES = FRAMES * FRAME_BYTES;
const WARM_UPS = 2;
const MB = 1e6;

export type ServerMessage =
	| { readonly kind: 'ready'; readonly addresses: readonly string[]; readonly port: number }
	| { readonly kind: 'rss'; readonly bytes: number };

async function main(): Promise<void> {
	const { values } = parseArgs({ options: { repetitions: { type: 'string', default: '9' } } });
	const { createNode, idOf } = await import('../../support/libp2p-nodes.ts');
	const client = await createNode(1, { dht: false });
	const serverId = await idOf(2);
	const child = fork(new URL('streams-server.ts', import.meta.url), [client.id]);
	const worker = await nativeChild('check');
	const checker = new NativeChecker(worker, systemClock);
	const folder = await mkdtemp(join(tmpdir(), 'poster-bench-'));
	try {
		const ready = await message(child, 'ready');
		await client.start();
		client.mesh.setMembers([{ id: serverId, addresses: ready.addresses }]);
		await until('connected', () => client.mesh.peers().length === 1);
		const open = () =>
			client.streams.pull(serverId, BULK_PROTOCOL, Uint8Array.of(1), {
				timeoutMs: 30_000,
				maxResponseBytes: TOTAL_BYTES,
			});
		const pull = async (): Promise<void> => {
			const reader = await open();
			let bytes = 0;
			for (let frame = await reader.read(); frame !== undefined; frame = await reader.read()) {
				assert.equal(frame.byteLength, FRAME_BYTES);
				bytes += frame.byteLength;
			}
			assert.equal(bytes, TOTAL_BYTES);
		};

		// Measured first, before any transfer has grown the heap.
		await paused(child, open);
		await worker.start();
		const pids = [child.pid, process.pid, worker.pid];
		const transfers = {
			http: () => overHttp(ready.port),
			unchecked: pull,
			'structural check': () => structural(client, serverId, checker, join(folder, 'structural')),
		};
		const samples: Record<string, Sample[]> = {};
		for (let round = -WARM_UPS; round < Number(values.repetitions); round++) {
			for (const [name, transfer] of Object.entries(transfers)) {
				const taken = await sample(pids, transfer);
				if (round >= 0) samples[name] = [...(samples[name] ?? []), taken];
			}
		}
		samples['Merkle check'] = [await sample(pids, () => gatherAll(client, serverId, checker, join(folder, 'spool')))];
		report(samples);
	} finally {
		child.disconnect();
		await Promise.all([client.stop(), checker.close()]);
		await rm(folder, { recursive: true });
	}
}

/** Measures both processes' memory while the reader of a partition stalls after ten frames. */
async function paused(child: ChildProcess, open: () => Promise<BulkReader>): Promise<void> {
	const memory = async (): Promise<number[]> => [process.memoryUsage.rss(), await rss(child)];
	const before = await memory();
	const reader = await open();
	for (let taken = 0; taken < 10; taken += 1) await reader.read();
	let peak = before;
	const settled = performance.now() + 2_000;
	await until('two seconds of pause', async () => {
		const now = await memory();
		peak = peak.map((value, index) => Math.max(value, now[index] ?? 0));
		return performance.now() > settled;
	});
	reader.abort(new Error('measured'));
	const grown = peak.map((value, index) => ((value - (before[index] ?? 0)) / MB).toFixed(1));
	console.log(`memory growth, paused       receiver ${grown[0]} MB, sender ${grown[1]} MB   (target <= 100 MB)`);
}

async function overHttp(port: number): Promise<void> {
	const { promise, resolve, reject } = Promise.withResolvers<number>();
	const request = get({ port, host: '127.0.0.1', agent: false }, (response) => {
		let bytes = 0;
		response.on('data', (chunk: Buffer) => {
			bytes += chunk.byteLength;
		});
		response.on('end', () => resolve(bytes));
		response.on('error', reject);
	});
	request.on('error', reject);
	assert.equal(await promise, TOTAL_BYTES);
}

interface Sample {
	readonly wallMs: number;
	/** Sender, receiver, check worker. */
	readonly cpu: readonly number[];
	readonly loopP99Ms: number;
}

async function sample(pids: readonly (number | undefined)[], transfer: () => Promise<void>): Promise<Sample> {
	const delay = monitorEventLoopDelay({ resolution: 5 });
	delay.enable();
	const before = pids.map(cpuMs);
	const started = performance.now();
	await transfer();
	const wallMs = performance.now() - started;
	delay.disable();
	return { wallMs, cpu: pids.map((pid, i) => cpuMs(pid) - (before[i] ?? 0)), loopP99Ms: delay.percentile(99) / 1e6 };
}

function report(samples: Readonly<Record<string, readonly Sample[]>>): void {
	const wall = (name: string) => median((samples[name] ?? []).map(({ wallMs }) => wallMs));
	const cpu = (name: string, side: number) =>
		(samples[name] ?? []).reduce((mean, taken, _, all) => mean + (taken.cpu[side] ?? 0) / all.length, 0);
	const total = (name: string) => cpu(name, 0) + cpu(name, 1) + cpu(name, 2);
	const byWall = (name: string) => (100 * wall('http')) / wall(name);
	const byCpu = (name: string) => (100 * total('http')) / total(name);
	const rows = Object.entries(samples).map(([name, taken]) => [
		name,
		rounded({
			'MB/s': TOTAL_BYTES / 1000 / wall(name),
			'% of HTTP': byWall(name),
			'% by CPU': byCpu(name),
			'sender ms': cpu(name, 0),
			'receiver ms': cpu(name, 1),
			'worker ms': cpu(name, 2),
			'loop p99 ms': median(taken.map(({ loopP99Ms }) => loopP99Ms)),
		}),
	]);
	console.table(Object.fromEntries(rows));
	console.log('Targets: the structural check at 15 % of HTTP or more, event loop p99 at most 20 ms.');
	const summary = {
		checkedPercentOfHttp: byWall('structural check'),
		checkedPercentOfHttpByCpu: byCpu('structural check'),
		merkleCheckedPercentOfHttp: byWall('Merkle check'),
		merkleSectorsPerCpuSecond: (1000 * FRAMES) / cpu('Merkle check', 2),
	};
	console.log(JSON.stringify(rounded(summary)));
}

async function rss(child: ChildProcess): Promise<number> {
	const answer = message(child, 'rss');
	child.send('rss');
	return (await answer).bytes;
}

async function message<K extends ServerMessage['kind']>(
	child: ChildProcess,
	kind: K,
): Promise<Extract<ServerMessage, { kind: K }>> {
	const { promise, resolve, reject } = Promise.withResolvers<Extract<ServerMessage, { kind: K }>>();
	const onMessage = (value: unknown): void => {
		const found = value as ServerMessage;
		if (found.kind === kind) resolve(found as Extract<ServerMessage, { kind: K }>);
	};
	const onExit = (): void => reject(new Error('the sending process ended'));
	child.on('message', onMessage);
	child.on('exit', onExit);
	try {
		return await promise;
	} finally {
		child.off('message', onMessage);
		child.off('exit', onExit);
	}
}

if (import.meta.main) await main();
