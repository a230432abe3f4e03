/** Faults of meshes that prove on request for Lotus, Curio or Damocles, in watch mode or without a chain node. */

import { minerOf } from '../../faults/fault.ts';
import { FAULTS } from '../../faults/index.ts';
import type { CallerKind, Layout } from '../../layout.ts';
import type { LotusMiner } from '../../programs/lotus.ts';
import { type Fault, simulated } from '../case.ts';
import { ADAPTER, DISK, DUE_SOON, MINER, watching, withoutChain } from '../layouts.ts';
import { badToken } from './chain.ts';
import { DISK_FAULTS } from './disks.ts';
import { killed } from './machines.ts';

const callerGone = (layout: Layout, name: RegExp, advice: RegExp): Fault => ({
	layout,
	codes: ['adapter-disconnected'],
	names: [ADAPTER, name],
	inject: simulated('caller-killed', MINER, advice),
});

/** Without a chain node, only the storage node knows which files it had. */
const filesGone = (caller: CallerKind, kind: string): Fault => ({
	layout: withoutChain(caller),
	codes: ['storage-unavailable'],
	names: [ADAPTER, DISK],
	inject: simulated(kind, `${DISK} ${MINER}`, /restore/i),
});

/** The deadline opens, and the caller is connected but idle. After the repair it requests its proof and submits it. */
const requestsMissing = (caller: CallerKind, name: string): Fault => ({
	layout: watching(caller, DUE_SOON),
	codes: ['requests-missing'],
	names: [MINER, name],
	async inject(world) {
		const repair = await simulated('caller-idle', MINER, new RegExp(`${name}.* runs`, 'i'))(world);
		await world.skipTo(world.chain.deadline(minerOf(MINER), 1).open - 1);
		return repair;
	},
});

export const ATTACHED_FAULTS: Record<string, Fault> = {
	'lotus-miner-gone': callerGone(watching('lotus'), /lotus/, /running/),
	'lotus-token-refused': {
		layout: withoutChain('lotus'),
		codes: ['adapter-disconnected'],
		names: [ADAPTER, /token/],
		async inject(world) {
			await FAULTS['lotus-token-changed'].inject(world, MINER);
			const { token, server } = world.callers[0] as LotusMiner;
			return async (operator) => {
				await operator.told(/auth api-info --perm admin/, () =>
					world.machine(ADAPTER).editConfig(({ lotus_worker: worker }) => {
						worker.api_info = worker.api_info.map((info) => info.replace(token, server.token));
					}),
				);
				await operator.runs('reload', ADAPTER);
			};
		},
	},
	// A fake disk has no replica to read, so the simulator's repair stands in for the command.
	'lotus-cache-deleted': {
		layout: watching('lotus'),
		codes: ['sectors-at-risk'],
		names: [ADAPTER, DISK],
		inject: simulated('cache-deleted', `${DISK} ${MINER}`, /`poster-node sectors repair/),
	},
	'lotus-cache-deleted-without-chain': filesGone('lotus', 'cache-deleted'),
	'lotus-requests-missing': requestsMissing('lotus', 'lotus-miner'),
	'curio-adapter-killed': killed('storage', withoutChain('curio')),
	'curio-adapter-removed': {
		layout: withoutChain('curio'),
		codes: ['role-missing'],
		names: [MINER, /adapter/],
		async inject({ callers }) {
			const [curio] = callers;
			const configure = (edit): Promise<void> => {
				curio.adapter.editConfig(edit);
				return curio.adapter.restart();
			};
			await configure((config) => delete config.curio);
			return (operator) =>
				operator.told(/restore the adapter .* in the config/, () =>
					configure((config) => Object.assign(config, curio.adapterConfig(callers))),
				);
		},
	},
	'curio-prover-killed': killed('prover', watching('curio')),
	'curio-read-token-revoked': badToken('token-revoked', watching('curio')),
	'damocles-manager-gone': callerGone(watching('damocles'), /damocles/i, /running/),
	// An ext-prover counts as stopped after 30 s, which is one epoch on mainnet. With the drill's usual epochs, it would be ten.
	'damocles-ext-prover-gone': callerGone(
		{ ...withoutChain('ext-prover'), epochMs: 30_000 },
		/ext-prover/,
		/Restart `damocles-manager`/,
	),
	'damocles-prover-killed': killed('prover', withoutChain('damocles')),
	'damocles-disk-unmounted': { ...DISK_FAULTS['disk-unmounted'], layout: watching('damocles') },
	'damocles-sectors-vanish': filesGone('damocles', 'disk-emptied'),
	'damocles-requests-missing': requestsMissing('damocles', 'Damocles'),
};
