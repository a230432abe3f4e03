/**
 * Runs the demo: starts a chain and seven nodes, kills a node during a deadline, disputes every proof and summarizes.
 * All processes are stopped even on failure.
 */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { raceSignal } from 'race-signal';
import { isPosterError } from '../../domain/errors.ts';
import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { createClock } from '../../io/observe/clock.ts';
import type { ClaimsReport } from '../../node/entry/reports.ts';
import { openScratch } from '../process/scratch.ts';
import { Cluster } from './cluster.ts';
import { submitTampered } from './control-experiment.ts';
import type { Disputes, Receipt } from './devnet-client.ts';
import { judge, measure } from './judge.ts';
import { keepRunning } from './keep-running.ts';
import { listenToKeys } from './keyboard.ts';
import { Observer } from './observer.ts';
import { epochsToMine } from './pace.ts';
import type { DemoSectors } from './plan.ts';
import {
	BOOTSTRAP,
	CLOSE,
	CONTROL_MINER,
	DASHBOARD_NODE,
	DEADLINE,
	demoGenesis,
	demoMesh,
	EPOCH_MS,
	FULL_NODES,
	MINER,
	NETWORK,
	OPEN,
	START,
} from './plan.ts';
import { type Prepared, prepareDemo } from './prepare-demo.ts';
import type { Screen } from './screen.ts';
import type { DemoSummary } from './summary.ts';
import { type VictimKind, victimOfKey } from './victim-kinds.ts';
import { Victims } from './victims.ts';

/** Time for seven nodes to connect when they start together on two busy cores. */
const DEMO_CONNECT_MS = 300_000;

export interface DemoOptions {
	/** Leave the mesh running, with its logs and homes. */
	readonly keep: boolean;
	/** The kind of node to kill, unless a key press selects another. */
	readonly victim: VictimKind;
	readonly screen: Screen;
	/** Stops the demo gracefully. `runDemo` then rejects with the signal's reason. */
	readonly signal: AbortSignal;
	readonly interrupt: () => void;
}

/** Epochs after the close until the API shows the deadline's outcome. */
const SETTLE_EPOCHS = 2;

export async function runDemo(options: DemoOptions): Promise<DemoSummary> {
	const startedMs = performance.now();
	const { screen } = options;
	const prepared = await prepareDemo((progress) => screen.progress(progress), options.signal);
	const scratch = await openScratch('poster-demo-');
	const folder = scratch.path;
	screen.note(`Files of this run: ${folder}`);
	// Keep the logs after a failure, but not after success or an interrupt.
	let keep = true;
	try {
		const summary = await runIn(folder, options, prepared, startedMs);
		keep = options.keep || !summary.ok;
		return keep ? { ...summary, folder } : summary;
	} catch (error) {
		keep = options.keep || !isPosterError(error, 'demo-interrupted');
		throw error;
	} finally {
		await (keep ? scratch.keep() : scratch.remove());
	}
}

async function runIn(
	folder: string,
	options: DemoOptions,
	prepared: Prepared,
	startedMs: number,
): Promise<DemoSummary> {
	const cluster = await Cluster.start(folder, {
		genesis: demoGenesis(prepared.sectors),
		network: NETWORK,
		epochMs: EPOCH_MS,
		startEpoch: START,
		fullNodes: 1 + Object.keys(FULL_NODES).length,
		testParameters: prepared.testParameters,
		native: prepared.native,
	});
	try {
		const run = new DemoRun(options, prepared.sectors, cluster);
		const summary = await raceSignal(run.play(startedMs), options.signal);
		return options.keep ? { ...summary, running: await keepRunning(cluster) } : summary;
	} finally {
		options.screen.done();
		await cluster.close();
	}
}

class DemoRun {
	readonly #options: DemoOptions;
	readonly #sectors: DemoSectors;
	readonly #cluster: Cluster;
	readonly #observer = new Observer();
	readonly #victims: Victims;
	/** The last report that had claims. Nodes stop listing them after the close. */
	#lastReport: ClaimsReport | undefined;
	/** True once the tampered proof is on chain. */
	#tampered = false;

	constructor(options: DemoOptions, sectors: DemoSectors, cluster: Cluster) {
		this.#options = options;
		this.#sectors = sectors;
		this.#cluster = cluster;
		const { victim: first, screen, signal } = options;
		const note = (text: string): void => screen.note(text);
		this.#victims = new Victims(cluster, this.#observer, { first, clock: createClock(), note, signal });
	}

	async play(startedMs: number): Promise<DemoSummary> {
		const { screen, interrupt } = this.#options;
		const { chain } = this.#cluster;
		await this.#startNodes();
		const stopKeys = listenToKeys((key) => {
			const kind = victimOfKey(key);
			if (kind !== undefined) this.#victims.press(kind);
		}, interrupt);
		try {
			screen.note('All nodes are connected. The chain slows down while they have work to finish.');
			await chain.call('Devnet.Resume');
			const control = this.#tamper();
			// Awaited below. Avoid an unhandled rejection until then.
			control.catch(() => undefined);
			await this.#watch();
			await this.#victims.settled();
			screen.done();
			screen.note('The deadline is closed. Disputing every accepted proof.');
			const faults = await chain.faults(MINER);
			const tampered = await control;
			const honest = await this.#dispute(MINER);
			const disputedControl = await this.#dispute(CONTROL_MINER);
			return judge({
				stats: await chain.stats(),
				faults: faults.size,
				kills: this.#victims.kills,
				abandoned: this.#victims.abandoned(),
				tampered,
				honest,
				control: disputedControl,
				holders: this.#observer.holders(this.#cluster.nodes.values()),
				stageMs: await measure(this.#cluster, this.#observer, this.#lastReport),
				died: this.#died(),
				wallMs: Math.round(performance.now() - startedMs),
			});
		} finally {
			stopKeys();
		}
	}

	async #startNodes(): Promise<void> {
		const { screen } = this.#options;
		const cluster = this.#cluster;
		const mesh = demoMesh(join(cluster.folder, 'homes'), cluster.chain.started, this.#sectors);
		await cluster.createMesh(mesh);
		for (const node of cluster.nodes.values()) {
			node.onEvent((event, from) => {
				this.#observer.take(event, from);
				this.#victims.onEvent(event, from);
			});
		}
		const names = mesh.members.map(({ name }) => name);
		screen.note(`Starting ${names.length} nodes:\n  ${names.join(', ')}`);
		await cluster.startNodes([BOOTSTRAP], []);
		const others = names.filter((name) => name !== BOOTSTRAP);
		await cluster.startNodes(others, cluster.node(BOOTSTRAP).addresses);
		await cluster.untilConnected(names, DEMO_CONNECT_MS);
		const { url } = await cluster.node(DASHBOARD_NODE).get('/dashboard');
		screen.note(`Dashboard: ${url}`);
	}

	/** Submits the control miner's tampered proof. */
	async #tamper(): Promise<Receipt> {
		// Wait until the head is inside the open deadline.
		await this.#cluster.chain.until(OPEN + 1, this.#options.signal);
		const receipt = await submitTampered(this.#cluster, this.#sectors.control);
		this.#tampered = true;
		return receipt;
	}

	/** Shows progress and hurries the chain until the deadline has closed. */
	async #watch(): Promise<void> {
		const { screen, signal } = this.#options;
		const { chain } = this.#cluster;
		for (let height = await chain.height(); height < CLOSE + SETTLE_EPOCHS; height = await chain.height()) {
			const report = await this.#readClaims();
			this.#victims.printTakeovers();
			if (report !== undefined) screen.table(report, this.#victims.hint());
			const epochs = epochsToMine({ height, report, isIdle: this.#tampered && this.#victims.idle });
			if (epochs > 1) screen.note(`All messages have landed by epoch ${height}. Fast-forwarding to the close.`);
			if (epochs > 0) await chain.call('Devnet.Mine', [epochs, 0]);
			await sleep(limits.watchMs, undefined, { signal });
		}
	}

	/** Mines epochs until the disputes have receipts. */
	async #dispute(miner: ActorId): Promise<Disputes> {
		const { chain } = this.#cluster;
		const disputes = chain.disputeAll(miner, DEADLINE);
		while ((await Promise.race([disputes, sleep(limits.watchMs)])) === undefined) {
			await chain.call('Devnet.Mine', [1, 0]);
		}
		return disputes;
	}

	/** Returns undefined if no chain node responds. Unexpected exits are reported at the end. */
	async #readClaims(): Promise<ClaimsReport | undefined> {
		try {
			const read = await this.#victims.witness()?.claims();
			const report = read && this.#observer.withoutGaps(read, this.#lastReport);
			if (report !== undefined && report.claims.length > 0) this.#lastReport = report;
			return report;
		} catch (error) {
			if (isPosterError(error, 'node-not-running')) return undefined;
			throw error;
		}
	}

	/** Nodes that exited unexpectedly. */
	#died(): readonly string[] {
		return [...this.#cluster.nodes.values()].flatMap(({ name, died }) =>
			died === undefined ? [] : [`${name}: ${died}`],
		);
	}
}
