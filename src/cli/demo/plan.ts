/**
 * The demo's setup: seven nodes, a miner with four partitions in one deadline, and a control miner outside the mesh.
 * The proving period is mainnet's.
 */

import { join } from 'node:path';
import { CHAIN_TIMING, PROVING_PERIOD_EPOCHS } from '../../domain/chain/chain-timing.ts';
import type { ActorId } from '../../domain/ids.ts';
import { actorId, deadlineIndex } from '../../domain/ids.ts';
import type { ChainStarted } from './devnet-client.ts';
import type { GenesisFile } from './genesis-file.ts';
import type { MemberPlan, MeshPlan } from './mesh-homes.ts';
import type { SealedSectors } from './preparation.ts';

export const NETWORK = 'poster-demo';
export const MINER = actorId(1000);
/** This miner is not in the roster. It submits only the tampered proof. */
export const CONTROL_MINER = actorId(1001);
export const DEADLINE = deadlineIndex(1);
/** The longest epoch. The demo shortens most of them, see `pace.ts`. */
export const EPOCH_MS = 10_000;
export const WINDOW_2KIB = 10;
export const OPEN = PROVING_PERIOD_EPOCHS + DEADLINE * CHAIN_TIMING.challengeWindow;
export const CLOSE = OPEN + CHAIN_TIMING.challengeWindow;
export const CHALLENGE = OPEN - CHAIN_TIMING.challengeLookback;
export const START = CHALLENGE - 2;

/** Two sectors of 2 KiB make a partition. */
export const SECTORS = { storage1: [0, 1, 2, 3, 4], storage2: [3, 4, 5, 6, 7], control: [0, 1] } as const;
export const PARTITIONS = 4;

export const BOOTSTRAP = 'bootstrap-1';
/** A relay cannot verify proofs, so its page would not show them. A killed storage node is restarted. */
export const DASHBOARD_NODE = 'storage-2';
/** Each chain node has its own full node. The demo itself uses full node 0. */
export const FULL_NODES: Readonly<Record<string, number>> = { 'chain-1': 1, 'chain-2': 2 };

export interface DemoSectors {
	readonly storage1: SealedSectors;
	readonly storage2: SealedSectors;
	readonly control: SealedSectors;
}

export function demoGenesis({ storage1, storage2, control }: DemoSectors): GenesisFile {
	const miner = (id: number, sealed: readonly SealedSectors[]): GenesisFile['miners'][number] => {
		const all = new Map(sealed.flatMap(({ sectors }) => sectors.map((sector) => [sector.number, sector])));
		return {
			id,
			proofType: WINDOW_2KIB,
			periodOffset: 0,
			sectors: [...all.values()]
				.sort((a, b) => a.number - b.number)
				.map((sector) => ({ ...sector, deadline: DEADLINE })),
		} as GenesisFile['miners'][number];
	};
	return { miners: [miner(MINER, [storage1, storage2]), miner(CONTROL_MINER, [control])] };
}

export function minerOn({ miners }: ChainStarted, id: ActorId): ChainStarted['miners'][number] {
	const found = miners.find(({ miner }) => miner === `f0${id}`);
	if (found === undefined) throw new Error(`the chain has no miner f0${id}`);
	return found;
}

export function demoMesh(root: string, chain: ChainStarted, sectors: DemoSectors): MeshPlan {
	const miner = minerOn(chain, MINER);
	const storage = (name: string, { dir }: SealedSectors): MemberPlan => ({
		name,
		example: 'storage',
		roles: ['storage'],
		config: { storage: { paths: [dir] } },
	});
	const prover = (name: string): MemberPlan => ({
		name,
		example: 'prover',
		roles: ['prover'],
		// Either prover can run the whole deadline. A prover without a free slot delays its takeovers.
		slots: PARTITIONS,
		config: { prover: { slots: PARTITIONS } },
	});
	const chainNode = (name: string, wallet: string, permission: string): MemberPlan => ({
		name,
		example: 'chain-submitter',
		roles: ['chain', 'submitter'],
		config: {
			chain: {
				url: (chain.urls[FULL_NODES[name] ?? 0] ?? chain.url).replace(/^http/, 'ws'),
				token_file: join(chain.dir, `token-${permission}`),
			},
			submitter: { miners: [{ miner: miner.miner, wallet }] },
		},
	});
	return {
		root,
		network: NETWORK,
		miners: [{ miner: MINER, sender: miner.sender }],
		config: {
			epoch_ms: EPOCH_MS,
			network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
			proofs: { test_parameters: chain.testParameters },
		},
		members: [
			{ name: BOOTSTRAP, example: 'bootstrap', roles: ['bootstrap'] },
			storage('storage-1', sectors.storage1),
			storage('storage-2', sectors.storage2),
			prover('prover-1'),
			prover('prover-2'),
			// Exercise both ways to sign: a local key file and the full node's wallet.
			chainNode('chain-1', miner.keyFile, 'write'),
			chainNode('chain-2', 'node', 'sign'),
		],
	};
}
