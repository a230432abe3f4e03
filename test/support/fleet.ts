/**
 * A fleet of miners in mixed modes, with real node processes on an embedded chain. The miners share every storage path.
 * All sectors are provable zero sectors of 32 GiB, and the provers forge only the SNARK.
 *
 * `node test/support/fleet.ts [--miners N] [--sectors N] [--paths N] …` keeps one running until it is interrupted. Each key
 * of `SMALL_FLEET` is an option. The chain is paused at first, and `--run` starts it.
 */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { Cluster } from '../../src/cli/demo/cluster.ts';
import type { GenesisFile } from '../../src/cli/demo/genesis-file.ts';
import type { MemberPlan, MeshPlan } from '../../src/cli/demo/mesh-homes.ts';
import { prepareNative } from '../../src/cli/demo/preparation.ts';
import { onEnd } from '../../src/cli/process/end-signals.ts';
import { REAL_POLICY } from '../../src/devnet/policy.ts';
import { actorId } from '../../src/domain/ids.ts';
import { sendsNothing } from '../../src/domain/modes/mode.ts';
import { withoutSender } from '../../src/domain/roster.ts';
import { defaultCacheDir } from '../../src/io/native/build/build.ts';
import { runNative } from '../../src/io/native/worker/one-shot.ts';
import { cli } from './cli.ts';
import { sharedFarm } from './sector-farm.ts';
import { until } from './until.ts';
import { ZERO_SECTORS } from './zero-sectors.ts';

export const SMALL_FLEET = {
	miners: 40,
	/** Of all miners together. Rounded up to a multiple of `miners`. */
	sectors: 320,
	/** Of all storage nodes together. */
	paths: 4,
	storageNodes: 1,
	provers: 1,
	/** Miners that have one partition in deadline 1. The other sectors are in deadlines 2 to 46. */
	partitions: 0,
	partitionSectors: 4,
	rowsToDiscard: 2,
	/** Minimum time of a proof. */
	delayMs: 0,
	/** Of the workers. At the default priority, other programs on the machine would starve them. */
	nice: 0,
	epochMs: 30_000,
	challengeWindow: REAL_POLICY.challengeWindow,
	/** The start of a proving period: 40 epochs before the challenge of deadline 1, and 100 before that of deadline 2. */
	startEpoch: 2880,
};
export type FleetLayout = typeof SMALL_FLEET;

export interface Tools {
	readonly native: string;
	readonly testParameters: string;
}

export const CHAIN_NODE = 'chain-1';
/** A standby miner's proof is confirmed before the challenge of the next deadline. */
export const STANDBY_EPOCHS = 40;
const NETWORK = 'poster-fleet';
const MODE_CYCLE = ['active', 'standby', 'active', 'shadow', 'active', 'watch', 'active', 'standby'] as const;
const LATER_DEADLINES = 45;
const STAND_IN = join(import.meta.dirname, 'fakes/trapdoor-prover.ts');
const PATIENCE_MS = 600_000;

const numbered = (prefix: string, length: number) => Array.from({ length }, (_, i) => `${prefix}-${i + 1}`);

/** The prover withholds its proofs while this file exists. */
export const holdFile = (folder: string, prover: string) => join(folder, `hold-${prover}`);

/** From f01000 on. Half are active, a quarter are in standby mode, and the others have no sender. */
export function fleetMiners({ miners, partitions }: Pick<FleetLayout, 'miners' | 'partitions'>) {
	let due = 0;
	return Array.from({ length: miners }, (_, i) => {
		const mode = MODE_CYCLE[i % MODE_CYCLE.length] ?? 'active';
		return { id: actorId(1000 + i), mode, isDue: !sendsNothing(mode) && due++ < partitions };
	});
}

/** The due miners share their proving period. Each other miner's period starts a few epochs later. */
export function fleetGenesis(layout: FleetLayout): GenesisFile {
	const { proofType, ...sector } = ZERO_SECTORS['32GiB'];
	const { partitionSectors, challengeWindow } = layout;
	const perMiner = Math.ceil(layout.sectors / layout.miners);
	const miners = fleetMiners(layout).map(({ id, isDue }, i) => ({
		id,
		proofType,
		partitionSectors,
		periodOffset: isDue ? 0 : i % challengeWindow,
		sectors: Array.from({ length: Math.ceil(perMiner / partitionSectors) }, (_, partition) => ({
			...sector,
			number: partition * partitionSectors,
			count: Math.min(partitionSectors, perMiner - partition * partitionSectors),
			deadline: isDue && partition === 0 ? 1 : 2 + ((i + partition) % LATER_DEADLINES),
		})),
	}));
	return { miners, policy: { challengeWindow } };
}

/** Writes the sectors and homes, and starts the chain paused. No node runs yet. */
export async function createFleet(folder: string, tools: Tools, layout: FleetLayout, sectorCache = folder) {
	await mkdir(folder, { recursive: true });
	const paths = await sharedFarm(sectorCache, {
		miners: fleetMiners(layout).map(({ id }) => id),
		sectorsPerMiner: Math.ceil(layout.sectors / layout.miners),
		paths: layout.paths,
		rowsToDiscard: layout.rowsToDiscard,
	});
	const { epochMs, startEpoch } = layout;
	const genesis = fleetGenesis(layout);
	const cluster = await Cluster.start(folder, { ...tools, genesis, network: NETWORK, epochMs, startEpoch });
	await cluster.createMesh(meshPlan(cluster, paths, layout));
	return { cluster, paths };
}

/** Call it when all nodes are connected. The chain node's home has the operator key. */
export async function setModes(cluster: Cluster, layout: FleetLayout) {
	const home = cluster.node(CHAIN_NODE).home.paths.root;
	for (const [mode, miners] of Map.groupBy(fleetMiners(layout), (miner) => miner.mode)) {
		if (mode === 'active') continue;
		const options = mode === 'standby' ? ['--before-close', String(STANDBY_EPOCHS)] : [];
		const { code, stderr } = await cli('mode', miners.map(({ id }) => id).join(), mode, ...options, '--home', home);
		if (code !== 0) throw new Error(`Cannot set ${mode} mode: ${stderr}`);
	}
}

/** Resolves when all nodes are connected and all sectors are indexed. End it with `cluster.close()`. */
export async function startFleet(folder: string, changes: Partial<FleetLayout> = {}) {
	const layout = { ...SMALL_FLEET, ...changes };
	const native = await prepareNative(() => undefined);
	const testParameters = join(defaultCacheDir(process.env), 'test-params-fleet');
	const generate = ['params', 'generate-test', '--dir', testParameters, '--size', '32GiB', '--fast', '--vk-only'];
	await runNative(native, generate, () => undefined);
	const { cluster, paths } = await createFleet(folder, { native, testParameters }, layout);
	try {
		const names = [...cluster.nodes.keys()];
		await cluster.startNodes([CHAIN_NODE], []);
		await cluster.startNodes(names.slice(1), cluster.node(CHAIN_NODE).addresses);
		await cluster.untilConnected(names, PATIENCE_MS);
		await setModes(cluster, layout);
		const isIndexed = async () => {
			const reports = await Promise.all(names.map((name) => cluster.node(name).status()));
			return reports.reduce((sum, { sectors }) => sum + (sectors ?? 0), 0) >= layout.sectors;
		};
		await until('the sector index', isIndexed, PATIENCE_MS, 500);
	} catch (error) {
		await cluster.close();
		throw error;
	}
	return { cluster, paths, home: cluster.node(CHAIN_NODE).home.paths.root };
}

function meshPlan({ folder, chain }: Cluster, paths: readonly string[], layout: FleetLayout): MeshPlan {
	const { url, dir, testParameters, miners: keys } = chain.started;
	const miners = fleetMiners(layout).map(({ id, mode }, i) => ({ id, key: sendsNothing(mode) ? undefined : keys[i] }));
	const chainNode: MemberPlan = {
		name: CHAIN_NODE,
		example: 'chain-submitter',
		roles: ['bootstrap', 'chain', 'submitter'],
		config: {
			chain: { url: url.replace(/^http/, 'ws'), token_file: join(dir, 'token-write') },
			submitter: { wallets: miners.flatMap(({ key }) => key?.keyFile ?? []) },
		},
	};
	const storageNode = (name: string, node: number): MemberPlan => {
		const storage = { paths: paths.filter((_, i) => i % layout.storageNodes === node) };
		return { name, example: 'storage', roles: ['storage'], config: { storage } };
	};
	const prover = (name: string): MemberPlan => {
		const options = ['--params', testParameters, '--delay-ms', `${layout.delayMs}`, '--hold', holdFile(folder, name)];
		const external = [{ bin: process.execPath, args: [STAND_IN, ...options], ready_timeout_ms: PATIENCE_MS }];
		return { name, example: 'prover', roles: ['prover'], slots: 1, config: { prover: { slots: 0, external } } };
	};
	return {
		root: join(folder, 'homes'),
		network: NETWORK,
		miners: miners.map(({ id, key }) => (key === undefined ? withoutSender(id) : { miner: id, sender: key.sender })),
		config: {
			epoch_ms: layout.epochMs,
			native: { nice: layout.nice },
			network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
			proofs: { test_parameters: testParameters },
		},
		members: [
			chainNode,
			...numbered('storage', layout.storageNodes).map(storageNode),
			...numbered('prover', layout.provers).map(prover),
		],
	};
}

if (import.meta.main) {
	const numbers = Object.fromEntries(Object.keys(SMALL_FLEET).map((key) => [key, { type: 'string' } as const]));
	const { run, ...given } = parseArgs({ options: { ...numbers, run: { type: 'boolean' } } }).values;
	const folder = await mkdtemp(join(tmpdir(), 'poster-fleet-'));
	const changes = Object.fromEntries(Object.entries(given).map(([key, value]) => [key, Number(value)]));
	const { cluster, paths, home } = await startFleet(folder, changes);
	if (run) await cluster.chain.call('Devnet.Resume');
	console.log(`Ready. Use --home ${home}\nStorage paths: ${dirname(paths[0])}\nStop with: kill ${process.pid}`);
	await new Promise((ended) => onEnd(() => ended(undefined)));
	await cluster.close();
	await rm(folder, { recursive: true });
}
