/** Faults whose fix depends on the full node, the caller or the setting that lists the storage paths. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { FAULTS } from '../../faults/index.ts';
import type { Layout } from '../../layout.ts';
import type { World } from '../../world.ts';
import { type Fault, simulated } from '../case.ts';
import { DISK, LEAN, MINER, watching, withoutChain } from '../layouts.ts';
import { command } from '../operator.ts';
import { dismissedSender, emptySender } from './chain.ts';

/** The answers that differ from those of Lotus, as in `test/vectors`. */
const ANSWERS = {
	venus: ({ layout }: World) => ({
		Version: { result: { Version: '1.20.0', APIVersion: 131840 } },
		StateGetNetworkParams: { result: { BlockDelaySecs: layout.epochMs / 1000 } },
	}),
	forest: ({ layout }: World) => ({
		Version: { result: { Version: '0.35.0', APIVersion: 131840, BlockDelay: layout.epochMs / 1000, Agent: 'forest' } },
	}),
};

async function restart(world: World, name: string): Promise<void> {
	await world.machine(name).restart();
	await world.untilHealthy();
}

const on = (program: keyof typeof ANSWERS, fault: Fault): Fault => ({
	...fault,
	foreign: /\blotus /,
	async prepare(world) {
		world.chain.fullNodes[0].answers = ANSWERS[program](world);
		await restart(world, 'chain-1');
	},
});

/** The cache of one sector has mode 0700 and another owner. The worker then does not list the sector. */
const cacheDenied = (layout: Layout, code: string): Fault => ({
	layout,
	codes: [code],
	names: ['storage-1', `${DISK}/cache/s-t01100-0`, /Permission denied/],
	foreign: /repair|backup/,
	async inject(world) {
		const [disk] = world.machine('storage-1').disks;
		disk.write(1100, [0], 'cache-denied');
		return (operator) => operator.told(new RegExp(`${DISK} setfacl -R `), () => disk.write(1100, [0]));
	},
});

function listPaths(world: World, paths: readonly string[]): string {
	const file = join(world.machine('storage-1').home.paths.root, 'storage.json');
	writeFileSync(file, JSON.stringify({ StoragePaths: paths.map((Path) => ({ Path })) }));
	return file;
}

/** The storage node has only `lotus_storage`. */
const withLotusStorage = (fault: Fault): Fault => ({
	...fault,
	foreign: /storage\.paths/,
	async prepare(world) {
		const storage = { lotus_storage: [listPaths(world, [DISK, '/mnt/nas'])] };
		world.machine('storage-1').editConfig((config) => Object.assign(config, { storage }));
		await restart(world, 'storage-1');
	},
});

const WALLET_LOCKED = on('venus', {
	codes: ['submitter-fails'],
	names: ['chain-1', /is locked/],
	async inject(world) {
		const { answers } = world.chain.fullNodes[0];
		// venus `pkg/wallet/dsbackend.go`
		const message = `failed to sign message: ${world.chain.senderOf(1100)} is locked`;
		answers.WalletSignMessage = { error: { code: 1, message } };
		return (operator) => operator.told(/`venus wallet unlock`/, () => delete answers.WalletSignMessage);
	},
});

const CURIO_STANDBY: Layout = {
	...LEAN,
	caller: 'curio',
	machines: LEAN.machines.with(1, watching('curio').machines[1]),
	miners: LEAN.miners.with(0, { ...LEAN.miners[0], mode: 'standby' }),
};

export const SETUP_FAULTS: Record<string, Fault> = {
	'cache-denied': cacheDenied(LEAN, 'sectors-at-risk'),
	'cache-denied-without-chain': cacheDenied(withoutChain('curio'), 'storage-unavailable'),
	'lotus-storage-disk-lost': withLotusStorage({
		codes: ['storage-unavailable'],
		names: ['storage-1', DISK],
		inject: simulated('disk-unmounted', DISK, /restore the mount.*remove .*storage\.lotus_storage/),
	}),
	'lotus-storage-path-dropped': withLotusStorage({
		codes: ['sectors-at-risk'],
		names: ['storage-1', DISK],
		async inject(world) {
			listPaths(world, ['/mnt/nas']);
			await world.machine('storage-1').cli('reload');
			return async (operator) => {
				await operator.told(/add .*storage\.lotus_storage/, () => listPaths(world, [DISK, '/mnt/nas']));
				await operator.runs('reload', 'storage-1');
			};
		},
	}),
	'venus-wallet-locked': WALLET_LOCKED,
	'venus-wallet-locked-in-watch-mode': {
		...WALLET_LOCKED,
		layout: CURIO_STANDBY,
		names: [/^\[warning\]/, /is locked/],
		isHarmless: true,
		async prepare(world) {
			await command(world, 'chain-1', 'mode', MINER, 'watch');
			await WALLET_LOCKED.prepare(world);
		},
	},
	'venus-token-changed': on('venus', {
		codes: ['chain-permission'],
		names: ['chain-1'],
		async inject(world) {
			const repair = await FAULTS['token-revoked'].inject(world, 'chain-1');
			const { tokenFile } = world.machine('chain-1');
			return (operator) => operator.told(new RegExp(`\`cat ~/.venus/token > ${tokenFile}\``), repair);
		},
	}),
	'forest-stalled': on('forest', {
		codes: ['chain-stalled'],
		names: ['chain-1'],
		inject: simulated('full-node-stalled', 'lotus-1', /`forest-cli sync status`/),
	}),
	'forest-sender-empty': on('forest', emptySender(MINER, 'forest-wallet --remote-wallet')),
	'curio-sender-dismissed': {
		...dismissedSender(`sptool --actor ${MINER}`),
		layout: CURIO_STANDBY,
		foreign: /lotus-miner/,
	},
};
