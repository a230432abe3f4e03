/** The mesh of `--machines`: a bootstrap node, two chain nodes, three provers, and storage nodes that mirror each other. */
import { copyFile, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { Cluster } from '../../../src/cli/demo/cluster.ts';
import type { MemberPlan } from '../../../src/cli/demo/mesh-homes.ts';
import { parameterFiles } from '../../../src/domain/proofs/parameters.ts';
import { runNative } from '../../../src/io/native/worker/one-shot.ts';
import type { Tools } from '../../support/fleet.ts';
import { writeZeroSectors } from '../../support/zero-sectors.ts';
import type { Options } from './options.ts';
import { CHAIN_NODE, DEADLINE, dueMiners, EPOCH_MS, FIRST_PERIOD, NETWORK, STAND_IN, WINDOW } from './plan.ts';

export const BOOTSTRAP = 'bootstrap-1';
export const CHAIN_NODES = [CHAIN_NODE, 'chain-2'];
export const PROVERS = ['prover-1', 'prover-2', 'prover-3'];
export const WINNING_32GIB = 3;
/** One more storage node, which dies before the measurement. It has a third copy of a sector. */
export const DEAD_SERVER = 'storage-old';
/** Each miner's partition also has this many faulty sectors without files. */
export const FAULTY_SECTORS = 2;

/** Each miner has one sector per storage node, with a copy in the next rack. A rack is a quarter of the machines. */
export function racksOf({ machines, partitionSectors: length }: Options) {
	const storage = Array.from({ length }, (_, i) => `storage-${i + 1}`);
	const rack = storage.slice(0, Math.floor(machines / 4));
	return { storage, rack, holders: storage.map((name, sector) => [name, storage[(sector + rack.length) % length]]) };
}

export async function createMachines(folder: string, tools: Tools, options: Options) {
	await addWinningKey(tools);
	const { proofType, commR, sealProof } = options.shape;
	const healthy = { commR, sealProof, number: 0, count: options.partitionSectors, deadline: DEADLINE };
	const sectors = [healthy, { ...healthy, number: healthy.count, count: FAULTY_SECTORS, faulty: true }];
	const ids = dueMiners(options);
	const cluster = await Cluster.start(folder, {
		...tools,
		genesis: {
			miners: ids.map((id) => ({ id, proofType, periodOffset: 0, sectors })),
			policy: { challengeWindow: WINDOW },
		},
		network: NETWORK,
		epochMs: EPOCH_MS,
		startEpoch: FIRST_PERIOD.challenge - 360,
	});
	const { url, dir, testParameters, miners } = cluster.chain.started;
	const args = [STAND_IN, '--params', testParameters, '--delay-ms', String(options.delayMs)];
	const chain = {
		chain: { url: url.replace(/^http/, 'ws'), token_file: join(dir, 'token-write') },
		submitter: { wallets: miners.map(({ keyFile }) => keyFile) },
		winning: {},
	};
	const prover = {
		prover: { slots: 0, external: [{ bin: process.execPath, args, ready_timeout_ms: 120_000 }] },
		winning: { worker: [process.execPath, STAND_IN, '--params', testParameters] },
	};
	const members: MemberPlan[] = [
		{ name: BOOTSTRAP, example: 'bootstrap', roles: ['bootstrap'] },
		...CHAIN_NODES.map((name) => ({ name, example: 'chain-submitter', roles: ['chain', 'submitter'], config: chain })),
		...PROVERS.map((name) => ({ name, example: 'prover', roles: ['prover'], slots: 1, config: prover })),
	];
	const { storage, holders } = racksOf(options);
	holders[1].push(DEAD_SERVER);
	for (const name of [...storage, DEAD_SERVER]) {
		const held = holders.flatMap((names, sector) => (names.includes(name) ? sector : []));
		const path = join(folder, 'due', name);
		await writeZeroSectors(path, ids, held, options.rowsToDiscard);
		members.push({ name, example: 'storage', roles: ['storage'], config: { storage: { paths: [path] }, winning: {} } });
	}
	await cluster.createMesh({
		root: join(folder, 'homes'),
		network: NETWORK,
		miners: miners.map(({ sender }, i) => ({ miner: ids[i], sender })),
		config: {
			epoch_ms: EPOCH_MS,
			// At the default priority, the other nodes would starve a worker that reads for a block.
			native: { nice: 0 },
			network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
			proofs: { test_parameters: testParameters },
		},
		members,
	});
	return cluster;
}

/** The stand-in reads only the verifying key, but a prover offers WinningPoSt only if a parameter file begins with it. */
async function addWinningKey({ native, testParameters }: Tools) {
	const args = ['--dir', testParameters, '--size', '32GiB', '--kind', 'winning', '--fast', '--vk-only'];
	await runNative(native, ['params', 'generate-test', ...args], () => undefined);
	const { name, bytes } = parameterFiles([WINNING_32GIB], true).find((file) => file.name.endsWith('.params'));
	await copyFile(join(testParameters, name.replace(/params$/, 'vk')), join(testParameters, name));
	await truncate(join(testParameters, name), bytes);
}
