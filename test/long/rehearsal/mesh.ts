/** Starts the rehearsal's processes, waits on them, and measures how the storage nodes index their sectors. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../../src/cli/demo/cluster.ts';
import { limits } from '../../../src/domain/limits.ts';
import { HOLDINGS_SCAN_MS } from '../../../src/node/proving/storage/holdings-watch.ts';
import { duration } from '../../../src/text/format.ts';
import { createFleet, type Tools } from '../../support/fleet.ts';
import { sectorFarm } from '../../support/sector-farm.ts';
import { writeZeroSectors } from '../../support/zero-sectors.ts';
import type { Options } from './options.ts';
import {
	CHAIN_NODE,
	DISK_NODE,
	dueSectors,
	dueSectorsOn,
	EPOCH_MS,
	FIRST_PERIOD,
	fleetLayout,
	genesis,
	lostSectors,
	MINER,
	meshPlan,
	NETWORK,
	STORAGE_NODES,
	VICTIM,
} from './plan.ts';
import { type IndexCost, note } from './report.ts';
import { Peaks, sum, usageOf } from './usage.ts';

/** Only a fault takes this long, even on an overloaded machine. */
const TIMEOUT_MS = 30 * 60_000;

/** The storage path that `--lose-disk` removes. */
export const diskPath = (folder: string) => join(folder, 'due', 'disk');

export class Mesh {
	readonly cluster: Cluster;
	readonly options: Options;
	readonly peaks = new Peaks();
	/** Nodes that should be running. */
	readonly #started = new Set<string>();

	constructor(cluster: Cluster, options: Options) {
		this.cluster = cluster;
		this.options = options;
	}

	/** Writes the sectors and homes, and starts the chain, paused before the challenge. */
	static async create(folder: string, tools: Tools, options: Options) {
		const { sectors, sectorCache = folder } = options;
		if (options.fleet) {
			note(`Preparing ${sectors} sectors of ${options.miners} miners on ${options.paths} paths.`);
			return new Mesh((await createFleet(folder, tools, fleetLayout(options), sectorCache)).cluster, options);
		}
		note(`Preparing ${sectors} indexed and ${dueSectors(options).length} due sectors.`);
		await mkdir(folder, { recursive: true });
		const farm = sectorFarm(join(sectorCache, String(sectors)), { miner: MINER, sectors, nodes: STORAGE_NODES.length });
		const paths = await Promise.all(
			farm.map(async (indexed, node) => {
				const due = join(folder, 'due', `node-${node}`);
				await writeZeroSectors(due, MINER, dueSectorsOn(node, options), options.rowsToDiscard, options.size);
				return [indexed, due];
			}),
		);
		if (options.loseDisk) {
			await writeZeroSectors(diskPath(folder), MINER, lostSectors(options).flat(), options.rowsToDiscard, options.size);
			paths[STORAGE_NODES.indexOf(DISK_NODE)]?.push(diskPath(folder));
		}
		const cluster = await Cluster.start(folder, {
			...tools,
			genesis: genesis(options),
			network: NETWORK,
			epochMs: EPOCH_MS,
			startEpoch: FIRST_PERIOD.challenge - 1,
		});
		await cluster.createMesh(meshPlan(cluster, paths, options));
		return new Mesh(cluster, options);
	}

	get running() {
		return [...this.#started];
	}

	get storageNodes() {
		return STORAGE_NODES.filter((name) => this.cluster.nodes.has(name));
	}

	async start(names: readonly string[], bootstrap = CHAIN_NODE) {
		await this.cluster.startNodes(names, this.cluster.node(bootstrap).addresses);
		for (const name of names) {
			this.#started.add(name);
			if (this.options.machines > 0) continue;
			// Reset the event loop histogram. Loading modules blocks the loop, but the node has no peers or leases then.
			await (await fetch(this.cluster.node(name).control.access('/metrics').url)).text();
		}
	}

	async end(names: readonly string[], how: 'stop' | 'kill') {
		const live = names.filter((name) => this.#started.delete(name));
		if (this.options.machines === 0) await this.sample(live);
		await Promise.all(live.map((name) => this.cluster.node(name)[how]()));
	}

	async sample(names = this.running) {
		for (const node of names.map((name) => this.cluster.node(name))) {
			await this.peaks.readMemory(node.process);
			await this.peaks.scrape(node).catch((error) => note(`Could not scrape ${node.name}: ${error}`));
		}
	}

	/**
	 * Polls until `probe` returns a result. A failed request is retried, because an overloaded node can miss a timeout.
	 * Rejects if one of the `needed` nodes exits.
	 */
	async until<T>(
		what: string,
		probe: () => Promise<T | false>,
		{ pollMs = 500, timeoutMs = TIMEOUT_MS, needed = this.running } = {},
	): Promise<T> {
		const endMs = performance.now() + timeoutMs;
		while (performance.now() < endMs) {
			const dead = needed.map((name) => this.cluster.node(name).process).find(({ running }) => !running);
			if (dead !== undefined) throw new Error(`${dead.name} exited unexpectedly. See ${dead.logFile}.`);
			try {
				const result = await probe();
				if (result !== false) return result;
			} catch (error) {
				note(`Still waiting for ${what}: ${String(error)}`);
			}
			await sleep(pollMs);
		}
		throw new Error(`Timed out after ${duration(timeoutMs)} waiting for ${what}.`);
	}

	/** Mines a tipset at `epoch`, after null rounds. Does nothing if the chain is there already. */
	async skipTo(epoch: number) {
		const { chain } = this.cluster;
		for (let height = await chain.height(); height < epoch; height = await chain.height()) {
			await chain.call('Devnet.Mine', [1, Math.min(epoch - height, limits.devnetEpochsPerCall) - 1]);
		}
	}

	async untilConnected() {
		await this.until('the nodes to connect', async () => {
			const reports = await this.#statuses(this.running);
			return reports.every(({ synced, connected }) => synced && connected >= reports.length - 1);
		});
	}

	/** Starts the chain node and the storage nodes on empty homes. */
	async index(): Promise<IndexCost> {
		await this.start([CHAIN_NODE]);
		const startMs = performance.now();
		await this.start(this.storageNodes);
		const sectors = await this.#untilIndexed();
		const ms = Math.round(performance.now() - startMs);
		note(`${this.storageNodes.length} storage nodes indexed ${sectors} sectors in ${duration(ms)}.`);
		await this.untilConnected();
		const idleRescanCpuMs = this.options.benchmarks ? await this.#idleRescan() : null;
		await this.sample();
		const peakRssMb = Math.max(...this.storageNodes.map((name) => this.peaks.rssMb[name] ?? 0));
		return { sectors, ms, peakRssMb, idleRescanCpuMs };
	}

	/** Returns the time from the restart until the node is connected and lists all its sectors. */
	async warmRestart(name: string) {
		await this.end([name], 'stop');
		const startMs = performance.now();
		await this.start([name]);
		await this.#untilIndexed();
		await this.until(`${name} to reconnect`, async () => (await this.cluster.node(name).status()).connected > 0);
		return Math.round(performance.now() - startMs);
	}

	[Symbol.asyncDispose]() {
		return this.cluster.close();
	}

	/** Returns the number of distinct sectors that the storage nodes report. */
	#untilIndexed() {
		const { fleet, sectors } = this.options;
		const expected = fleet ? sectors : sectors + dueSectors(this.options).length;
		const copies = fleet ? 0 : dueSectorsOn(STORAGE_NODES.indexOf(VICTIM), this.options).length;
		return this.until('the sector index', async () => {
			const indexed = sum((await this.#statuses(this.storageNodes)).map(({ sectors }) => sectors ?? 0)) - copies;
			return indexed >= expected && indexed;
		});
	}

	/** CPU time of all storage workers during one rescan interval in which no file changes. */
	async #idleRescan() {
		const read = async () => {
			const usages = await Promise.all(STORAGE_NODES.map((name) => usageOf(this.cluster.node(name).process)));
			return new Map(usages.flatMap(({ cpuMsByWorker }) => [...cpuMsByWorker]));
		};
		note('Measuring an idle rescan.');
		// The second scan lists every directory again before it trusts their timestamps.
		await sleep(2 * HOLDINGS_SCAN_MS);
		const before = await read();
		await sleep(HOLDINGS_SCAN_MS + 5_000);
		// The workers that copy `p_aux` files come and go, and are no part of a rescan.
		return sum([...(await read())].map(([pid, ms]) => Math.max(0, ms - (before.get(pid) ?? ms))));
	}

	#statuses(names: readonly string[]) {
		return Promise.all(names.map((name) => this.cluster.node(name).status()));
	}
}
