/** The miner, chain and mesh of the rehearsal. */
import { join, resolve } from 'node:path';
import type { Cluster } from '../../../src/cli/demo/cluster.ts';
import type { GenesisFile } from '../../../src/cli/demo/genesis-file.ts';
import type { MemberPlan, MeshPlan } from '../../../src/cli/demo/mesh-homes.ts';
import { provingPeriod, REAL_POLICY } from '../../../src/devnet/policy.ts';
import { actorId, deadlineIndex } from '../../../src/domain/ids.ts';
import { CHAIN_NODE, type FleetLayout, fleetMiners } from '../../support/fleet.ts';
import { FIRST_FARM_SECTOR } from '../../support/sector-farm.ts';
import { scatteredRuns } from './lost-sectors.ts';
import type { Options } from './options.ts';

export const NETWORK = 'poster-rehearsal';
export const MINER = actorId(1000);
export const DEADLINE = deadlineIndex(1);
export const EPOCH_MS = 30_000;
/**
 * The deadline stays open for 7.5 hours instead of 30 minutes, so a slow machine only takes longer. Pausing the chain
 * would not do: nodes extrapolate the epoch and cancel their proofs at the expected close.
 */
export const WINDOW = 900;

/** The deadline's epochs in one proving period. */
function epochsIn(period: number) {
	const open = period * provingPeriod({ ...REAL_POLICY, challengeWindow: WINDOW }) + DEADLINE * WINDOW;
	const { challengeLookback, faultDeclarationCutoff } = REAL_POLICY;
	return {
		faultCutoff: open - faultDeclarationCutoff,
		challenge: open - challengeLookback,
		open,
		close: open + WINDOW,
	};
}

export type Epochs = ReturnType<typeof epochsIn>;
export const FIRST_PERIOD = epochsIn(0);
export const NEXT_PERIOD = epochsIn(1);

export { CHAIN_NODE };
export const VICTIM = 'storage-4';
export const STORAGE_NODES = ['storage-1', 'storage-2', 'storage-3', VICTIM];
/** The storage node whose disk `--lose-disk` removes. */
export const DISK_NODE = 'storage-2';

export const STAND_IN = resolve(import.meta.dirname, '../../support/fakes/trapdoor-prover.ts');

/** A single partition gets a single prover: an idle second one would start a backup copy of a slow proof. */
export function proverNames({ partitions }: Options) {
	return partitions === 1 ? ['prover-1'] : ['prover-1', 'prover-2'];
}

/**
 * The numbers have gaps, so a partition's bitfield has one run per sector. With `--lose-disk` they come in runs of 32,
 * so that the lost sectors form runs too.
 */
export function dueSectors({ partitions, partitionSectors, loseDisk }: Options) {
	const length = partitions * partitionSectors;
	const run = loseDisk ? 32 : 1;
	return Array.from({ length }, (_, i) => Math.floor(((i - (i % run)) * FIRST_FARM_SECTOR) / length) + (i % run));
}

/** For each partition, the sectors whose only copy is on the disk that `--lose-disk` removes. */
export function lostSectors(options: Options): number[][] {
	const { partitions, partitionSectors: size, loseDisk } = options;
	const due = dueSectors(options);
	const all = Array.from({ length: partitions }, (_, i) => due.slice(i * size, (i + 1) * size));
	return loseDisk ? scatteredRuns(all) : all.map(() => []);
}

/** Every partition spans all storage nodes. Each due sector of the victim has a copy on one other node. */
export function dueSectorsOn(node: number, options: Options) {
	const victim = STORAGE_NODES.length - 1;
	const lost = new Set(lostSectors(options).flat());
	return dueSectors(options).filter((sector, i) => {
		if (lost.has(sector)) return false;
		const holder = i % STORAGE_NODES.length;
		return holder === node || (holder === victim && i % victim === node);
	});
}

/**
 * Sectors that are not due fill the later deadlines. Deadline 0 is open at the challenge and stays empty.
 * `--lose-disk` crosses those deadlines, so it leaves their unprovable sectors off the chain.
 */
export function genesis(options: Options): GenesisFile {
	const { commR, sealProof, proofType } = options.shape;
	const sector = { commR, sealProof };
	const due = dueSectors(options).map((number) => ({ ...sector, number, deadline: DEADLINE }));
	const length = options.loseDisk ? 0 : REAL_POLICY.periodDeadlines - DEADLINE - 1;
	const first = (i: number) => FIRST_FARM_SECTOR + Math.floor((i * options.sectors) / length);
	const later = Array.from({ length }, (_, i) => ({
		...sector,
		number: first(i),
		count: first(i + 1) - first(i),
		deadline: DEADLINE + 1 + i,
	}));
	const { partitionSectors } = options;
	return {
		miners: [{ id: MINER, proofType, periodOffset: 0, partitionSectors, sectors: [...due, ...later] }],
		policy: { challengeWindow: WINDOW },
	};
}

/** The chain of a fleet runs from the start, and reaches the challenge only when the rehearsal skips to it. */
export function fleetLayout(options: Options): FleetLayout {
	return {
		...options,
		storageNodes: Math.min(STORAGE_NODES.length, Math.ceil(options.paths / 100)),
		provers: proverNames(options).length,
		// A scan runs a thread per path, and together they would starve an event loop.
		nice: 19,
		epochMs: EPOCH_MS,
		challengeWindow: WINDOW,
		startEpoch: FIRST_PERIOD.challenge - 360,
	};
}

export function dueMiners(options: Options) {
	if (options.fleet) return fleetMiners(options).flatMap(({ id, isDue }) => (isDue ? [id] : []));
	return Array.from({ length: options.miners }, (_, i) => actorId(MINER + i));
}

/** `paths` holds the storage paths of each storage node. */
export function meshPlan({ folder, chain }: Cluster, paths: string[][], options: Options): MeshPlan {
	const { url, dir, testParameters, miners } = chain.started;
	const args = [STAND_IN, '--params', testParameters, '--delay-ms', String(options.delayMs)];
	const proverConfig =
		options.snark === 'real'
			? { prover: { slots: 1 }, proofs: { engine: 'own' }, native: { nice: 0 } }
			: { prover: { slots: 0, external: [{ bin: process.execPath, args, ready_timeout_ms: 120_000 }] } };
	return {
		root: join(folder, 'homes'),
		network: NETWORK,
		miners: miners.map(({ sender }) => ({ miner: MINER, sender })),
		config: {
			epoch_ms: EPOCH_MS,
			// The sectors that are not due are placeholders, which a pre-check would report as damaged.
			precheck: { sectors_per_minute: 0 },
			// The workers of all nodes share this machine, and together they would outweigh an event loop.
			native: { nice: 19 },
			network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
			proofs: { test_parameters: testParameters },
		},
		members: [
			{
				name: CHAIN_NODE,
				example: 'chain-submitter',
				roles: ['bootstrap', 'chain', 'submitter'],
				config: {
					chain: { url: url.replace(/^http/, 'ws'), token_file: join(dir, 'token-write') },
					submitter: { miners: miners.map(({ miner, keyFile }) => ({ miner, wallet: keyFile })) },
				},
			},
			...STORAGE_NODES.map(
				(name, i): MemberPlan => ({
					name,
					example: 'storage',
					roles: ['storage'],
					config: { storage: { paths: paths[i] ?? [] } },
				}),
			),
			...proverNames(options).map(
				(name): MemberPlan => ({ name, example: 'prover', roles: ['prover'], slots: 1, config: proverConfig }),
			),
		],
	};
}
