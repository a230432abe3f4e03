/**
 * `npm run rehearsal -- --machines 48` runs one process per machine, with 4 miners and 30 s epochs. Every miner has
 * faulty sectors, and one further server is dead.
 *
 * - The processes are suspended after their start, and all resume at once.
 * - The idle mesh is measured, and then starved for two minutes with four busy loops per node.
 * - The bootstrap node and a quarter of the machines are killed. A WinningPoSt is requested before and after that.
 * - The provers and chain nodes get no gossiped holdings, and must prove a block and a deadline with the DHT alone.
 *
 * After each of the two overloads, the run counts the epochs until the mesh is whole: every node has caught up and sees
 * all others, and both chain nodes know a holder of every healthy sector. `recoveredEpochs` is the worse count.
 *
 * A stand-in makes each SNARK, and the storage nodes run at nice 4. The run needs `ss` and 200 MB of memory per
 * machine.
 */
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { availableParallelism, setPriority } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '../../../src/domain/limits.ts';
import { withholdOption } from '../../support/withhold-holdings.ts';
import { disputeProofs, submitProofs } from './deadline.ts';
import { HolderWatch } from './holders.ts';
import {
	BOOTSTRAP,
	CHAIN_NODES,
	createMachines,
	DEAD_SERVER,
	FAULTY_SECTORS,
	PROVERS,
	racksOf,
	WINNING_32GIB,
} from './machines-plan.ts';
import { Mesh } from './mesh.ts';
import type { Options } from './options.ts';
import { starve, untilWhole } from './overload.ts';
import { CHAIN_NODE, FIRST_PERIOD, MINER } from './plan.ts';
import { prepare } from './prepare.ts';
import { note } from './report.ts';
import { Traffic } from './traffic.ts';
import { sum, usageOf } from './usage.ts';

/** Storage nodes send fewer heartbeats from a minute after the last member's start or death. */
const SETTLE_MS = 65_000;
/** An idle connection stays open for longer, so every connection is seen. */
const SAMPLE_MS = 1_500;
/** Each poll takes CPU time from the mesh. */
const SLOW_POLL = { pollMs: 2_000 };
const STORAGE_NICE = 4;

/** A stage that was not reached leaves its figures null. */
export function emptyReport({ machines }: Options) {
	const figures = [
		'missed',
		'maxConnections',
		'storageCpuPercent',
		'chainCpuPercent',
		'storagePacketsPerSecond',
		'recoveredEpochs',
		'lookupMs',
		'completeLookups',
	];
	return { ok: false, machines, ...Object.fromEntries(figures.map((name) => [name, null])) };
}

export async function rehearseMachines(folder: string, options: Options, report: object, signal: AbortSignal) {
	await using mesh = new Mesh(await createMachines(folder, await prepare(folder, options, signal), options), options);
	const holders = new HolderWatch(mesh);
	process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} ${withholdOption('on-signal')}`;
	await startAll(mesh);
	const resumedEpochs = await untilWhole(mesh);
	await mesh.end([DEAD_SERVER], 'kill');
	const traffic = new Traffic([...mesh.cluster.nodes.values()]);
	if (options.machines > limits.fullMeshPeers) {
		note(`Letting the mesh settle for ${SETTLE_MS / 1000} s.`);
		await sleep(SETTLE_MS);
	}
	Object.assign(report, await measureIdle(mesh, traffic));
	Object.assign(report, holders.lookups(racksOf(options).storage.length));
	Object.assign(report, { block: await proveBlock(mesh) });

	await starve(mesh);
	const starvedEpochs = await untilWhole(mesh);
	Object.assign(report, { starvedEpochs, resumedEpochs, recoveredEpochs: Math.max(starvedEpochs, resumedEpochs) });

	const { rack } = racksOf(options);
	await mesh.end([BOOTSTRAP, ...rack], 'kill');
	note(`Killed ${BOOTSTRAP} and a rack of ${rack.length} storage nodes.`);
	Object.assign(report, { killed: rack.length + 1, blockAfterLoss: await proveBlock(mesh, 0) });
	holders.withholdGossip();
	await holders.noteConnections();
	Object.assign(report, { blockByDht: await proveBlock(mesh) });
	await mesh.skipTo(FIRST_PERIOD.challenge);
	note(`Epoch ${FIRST_PERIOD.challenge}: the challenge is known.`);
	const isProven = async () => {
		const { claims } = await mesh.cluster.node(CHAIN_NODE).claims();
		return claims.filter(({ result }) => result !== null).length === options.partitions;
	};
	await mesh.until('the proofs', isProven, SLOW_POLL);
	note('All proofs are verified.');
	const streams = holders.streams();
	await submitProofs(mesh, FIRST_PERIOD);
	const isWithinLimit = async () => (await traffic.sample()) <= limits.fullMeshPeers;
	if (options.machines > limits.fullMeshPeers)
		await mesh.until('the connection limit', isWithinLimit, { timeoutMs: 60_000 });
	const chain = await disputeProofs(mesh, FAULTY_SECTORS * options.miners);
	const { missed, skipped, paidTwice, disputes } = chain;
	const isProvenOnChain = missed + skipped + paidTwice === 0 && disputes.survived === options.partitions;
	const isDhtEnough = streams.streams > 0 && streams.streamsByDht === streams.streams;
	Object.assign(report, chain, streams, { ok: isProvenOnChain && isDhtEnough });
}

/**
 * Every node has the whole roster, and only the address of the bootstrap node. A start takes seconds of CPU time, which
 * real machines do not share. So each node is suspended after its start, and all resume at once, as after a power cut.
 */
async function startAll(mesh: Mesh) {
	const { cluster, options } = mesh;
	const { storage } = racksOf(options);
	await cluster.chain.call('Devnet.Resume');
	const names = [...CHAIN_NODES, ...PROVERS, ...storage, DEAD_SERVER];
	const startSuspended = async (name: string) => {
		await mesh.start([name], BOOTSTRAP);
		// A prover times its first proofs, which must not include the suspension.
		const isWarm = async () => new Set((await cluster.node(name).status()).proofTimes.map(({ slot }) => slot)).size > 1;
		if (PROVERS.includes(name)) await mesh.until(`${name} to warm up`, isWarm);
		cluster.node(name).process.kill('SIGSTOP');
	};
	await startSuspended(BOOTSTRAP);
	for (const waiting = [...names]; waiting.length > 0;) {
		await Promise.all(waiting.splice(0, 7 * availableParallelism()).map(startSuspended));
		note(`${mesh.running.length} nodes are ready to join.`);
	}
	for (const name of storage) await lowerPriority(cluster.node(name).process.pid);
	for (const name of mesh.running) cluster.node(name).process.kill('SIGCONT');
}

/** Chain nodes and provers serve every storage node. On one shared machine, an equal share of the CPU would starve them. */
async function lowerPriority(pid: number) {
	setPriority(pid, STORAGE_NICE);
	// Each node has its own session. A kernel with autogroups weighs the sessions instead of the processes.
	await writeFile(`/proc/${pid}/autogroup`, String(STORAGE_NICE)).catch(() => undefined);
}

/** Means per role. The pre-check and the continuous rehearsal keep running, and the CPU time includes the workers. */
async function measureIdle({ cluster, options }: Mesh, traffic: Traffic) {
	const read = async () => {
		const readings = new Map<string, Record<string, number>>();
		for (const [name, node] of cluster.nodes)
			readings.set(name, { ...(await usageOf(node.process)), ...traffic.of(node), atMs: performance.now() });
		return readings;
	};
	note(`Measuring the idle mesh for ${options.idleMs / 1000} s.`);
	let maxConnections = await traffic.sample();
	const before = await read();
	for (const endMs = performance.now() + options.idleMs; performance.now() < endMs;) {
		await sleep(SAMPLE_MS);
		maxConnections = Math.max(maxConnections, await traffic.sample());
	}
	const after = await read();
	const rate = (names: readonly string[], key: string, perMs: number) => {
		const growth = (of: string) => sum(names.map((name) => after.get(name)[of] - before.get(name)[of]));
		return Number(((growth(key) / growth('atMs')) * perMs).toFixed(1));
	};
	const roles = { storage: racksOf(options).storage, chain: CHAIN_NODES, prover: PROVERS };
	const figures = Object.entries(roles).flatMap(([role, names]) => {
		const cpu = rate(names, 'cpuMs', 100);
		const workers = rate(names, 'workerCpuMs', 100);
		const kb = rate(names, 'bytes', 1);
		const packets = rate(names, 'packets', 1000);
		note(`An idle ${role} node: ${cpu} % of a core (workers ${workers} %), ${kb} KB/s, ${packets} packets/s.`);
		return [
			[`${role}CpuPercent`, cpu],
			[`${role}KbPerSecond`, kb],
			[`${role}PacketsPerSecond`, packets],
		];
	});
	note(`No idle node had more than ${maxConnections} connections.`);
	return { maxConnections, ...Object.fromEntries(figures) };
}

/** Asks once for a WinningPoSt, which the chain node verifies. By default, the sector has the fewest connected holders. */
async function proveBlock({ cluster, options }: Mesh, given?: number) {
	const node = cluster.node(CHAIN_NODE);
	const { peers } = await node.get<{ peers: { name: string; connected: boolean }[] }>('/peers');
	const counts = racksOf(options).holders.map(
		(names) => peers.filter(({ name, connected }) => connected && names.includes(name)).length,
	);
	const sector = given ?? counts.indexOf(Math.min(...counts));
	const randomness = `${randomBytes(31).toString('hex')}00`;
	const body = { miner: MINER, proofType: WINNING_32GIB, randomness, sector, commR: options.shape.commR };
	const startMs = performance.now();
	await node.control.post('/winning-post', body, 2 * limits.winningMs);
	const ms = Math.round(performance.now() - startMs);
	note(`A WinningPoSt took ${ms} ms. Connected holders of its sector: ${counts[sector]}.`);
	return { ms, connectedHolders: counts[sector] };
}
