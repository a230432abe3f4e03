/**
 * `npm run rehearsal -- --fleet` runs 40 miners in all four modes, with 6.5 million sectors on 400 paths of four
 * storage nodes. Every path holds sectors of every miner. This file has the first two of its stages:
 *
 * - Four idle epochs of 30 s. The target is 60 full node calls per epoch, one of which may execute a message.
 * - Twelve reports, each as a new process. The targets are 2 s each, and 30 lines of `status`. A report without output
 *   fails the run, and `--keep` keeps their text.
 * - Eight full partitions of active and standby miners are due together, and one of two provers is killed. No sector
 *   may be skipped or missed.
 *
 * Throughout, a node that does not prove should stay within 1 GB with its workers, and a turn of an event loop within
 * 100 ms of CPU time.
 *
 * All sectors are provable, so the pre-check and the continuous rehearsal stay on. They have one discarded row, which
 * shortens the run. The miners in watch mode have no adapter. The storage nodes start with their copies of `p_aux`, so
 * the cost of first making them is not measured.
 *
 * The sectors are 13 million hard links, which take minutes to create. `--sector-cache DIR` keeps them for the next
 * run. To look at reports and the dashboard, `node test/support/fleet.ts` keeps a small fleet running.
 */
import { link, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { PAGE_SECTORS } from '../../../src/codec/mesh/holdings-page.ts';
import { cliWith } from '../../support/cli.ts';
import { fleetMiners, setModes } from '../../support/fleet.ts';
import { ZERO_P_AUX } from '../../support/zero-sectors.ts';
import type { Mesh } from './mesh.ts';
import { CHAIN_NODE, fleetLayout, proverNames } from './plan.ts';
import { note } from './report.ts';
import { sum } from './usage.ts';

const IDLE_EPOCHS = 4;
/** Calls for which Lotus executes a message. */
const EXECUTION = /^(GasEstimateMessageGas|GasEstimateGasLimit|StateCall)$/;
const CALL_COUNT = /^poster_chain_call_(?:seconds_count|failures_total)\{.*?method="(?:Filecoin\.)?(\w+)".*\} (\d+)$/gm;
const WITHOUT_METER = { NODE_OPTIONS: '' };
const REPORTS = {
	[CHAIN_NODE]: [
		...['status', 'doctor', 'plan', 'deadlines', 'sectors', 'sectors --lose storage-1'],
		...['faults', 'alerts', 'nodes', 'maintenance storage-1 --minutes 10'],
	],
	'storage-1': ['status', 'doctor'],
};

export interface IdleCalls {
	readonly perEpoch: number;
	readonly executionsPerEpoch: number;
	readonly byMethod: Readonly<Record<string, number>>;
}

export interface TimedReport {
	readonly command: string;
	readonly node: string;
	/** Includes the start of the process. */
	readonly ms: number;
	readonly lines: number;
	readonly error: string | null;
}

/** Gives the storage nodes their copies of `p_aux`, as in a fleet in service. Making them would occupy this machine. */
export async function seedPAuxCopies({ cluster, options, storageNodes }: Mesh) {
	const copies = join(cluster.folder, 'p-aux-page');
	await writeFile(copies, Buffer.alloc(PAGE_SECTORS * ZERO_P_AUX.length, ZERO_P_AUX));
	for (const name of storageNodes) {
		for (const { id } of fleetMiners(options)) {
			const folder = join(cluster.node(name).home.paths.root, 'p-aux', `f0${id}`);
			await mkdir(folder, { recursive: true, mode: 0o700 });
			for (let page = 0; page * PAGE_SECTORS < options.sectors / options.miners; page++)
				await link(copies, join(folder, String(page)));
		}
	}
}

/** Starts the provers, sets the modes, and waits until the chain node knows a holder for every sector. */
export async function settleFleet(mesh: Mesh) {
	const { cluster, options } = mesh;
	await mesh.start(proverNames(options));
	await mesh.untilConnected();
	await mesh.until('the modes', () => setModes(cluster, fleetLayout(options)));
	await mesh.until('a holder for every sector', async () => {
		const { miners } = await cluster.node(CHAIN_NODE).status();
		return miners.filter(({ noHolder }) => noHolder === 0).length === options.miners;
	});
	note(`${CHAIN_NODE} knows a holder for every sector of ${options.miners} miners.`);
}

/** Counts the chain node's calls while nothing is due. The pre-check and the continuous rehearsal keep running. */
export async function measureIdleCalls(mesh: Mesh): Promise<IdleCalls> {
	const { chain } = mesh.cluster;
	await chain.call('Devnet.Pause');
	const before = await callCounts(mesh);
	for (let i = 0; i < IDLE_EPOCHS; i++) {
		await chain.call('Devnet.Mine', [1, 0]);
		await sleep(mesh.options.idleMs / IDLE_EPOCHS);
	}
	const rates = [...(await callCounts(mesh))]
		.map(([method, count]) => [method, (count - (before.get(method) ?? 0)) / IDLE_EPOCHS] as const)
		.filter(([, rate]) => rate > 0)
		.sort(([, a], [, b]) => b - a);
	await chain.call('Devnet.Resume');
	const perEpoch = sum(rates.map(([, rate]) => rate));
	note(`Idle: ${perEpoch} full node calls per epoch. ${rates.map((rate) => rate.join(' ')).join(', ')}`);
	const executionsPerEpoch = sum(rates.flatMap(([method, rate]) => (EXECUTION.test(method) ? rate : [])));
	return { perEpoch, executionsPerEpoch, byMethod: Object.fromEntries(rates) };
}

/** Runs each report once as an operator would, and saves its output in the folder `reports`. */
export async function timeReports({ cluster }: Mesh): Promise<TimedReport[]> {
	const folder = join(cluster.folder, 'reports');
	await mkdir(folder);
	const reports: TimedReport[] = [];
	for (const [node, commands] of Object.entries(REPORTS)) {
		for (const command of commands) {
			const startMs = performance.now();
			const { stdout, stderr } = await cliWith(
				WITHOUT_METER,
				...command.split(' '),
				'--home',
				cluster.node(node).home.paths.root,
			);
			const ms = Math.round(performance.now() - startMs);
			await writeFile(join(folder, `${node} ${command}.txt`.replaceAll(/[ -]+/g, '-')), stdout + stderr);
			// A report that finds a problem exits with 1 too.
			const error = stdout === '' ? stderr.trim() : null;
			reports.push({ command, node, ms, lines: stdout.split('\n').length - 1, error });
		}
	}
	return reports;
}

async function callCounts({ cluster }: Mesh) {
	const text = await (await fetch(cluster.node(CHAIN_NODE).control.access('/metrics').url)).text();
	const counts = new Map<string, number>();
	for (const [, method = '', count] of text.matchAll(CALL_COUNT))
		counts.set(method, (counts.get(method) ?? 0) + Number(count));
	if (counts.size === 0) throw new Error(`The metrics of ${CHAIN_NODE} count no full node call.`);
	return counts;
}
