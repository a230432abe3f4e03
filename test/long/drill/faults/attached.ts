/** Faults of meshes that prove on request for Lotus, Curio or Damocles, in watch mode or without a chain node. */
import assert from 'node:assert/strict';
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { callWorker } from '../../../support/fakes/lotus-miner.ts';
import { epochsOf } from '../../../support/mesh-bench.ts';
import { readRandomness } from '../../../support/post-randomness.ts';
import { pushPost } from '../../../support/push-post.ts';
import { paramsOf } from '../../interop/faults/lotus-caller.ts';
import { ADAPTER_NODE } from '../callers.ts';
import { DUE_SOON, type Layout, MINER, watching, withoutChain } from '../layouts.ts';
import type { Rig } from '../rig.ts';
import type { Fault } from '../trial.ts';
import { revokedToken } from './chain.ts';
import { DISK_FAULTS } from './disks.ts';
import { killed } from './machines.ts';

const WINDOW_2KIB = 10;
const WATCH = { lotus: watching('lotus'), curio: watching('curio'), damocles: watching('damocles') };
const BLIND = { lotus: withoutChain('lotus'), curio: withoutChain('curio'), damocles: withoutChain('damocles') };

function callerGone(layout: Layout, name: RegExp, fix: RegExp): Fault {
	return {
		layout,
		codes: ['adapter-disconnected'],
		names: () => [ADAPTER_NODE, name],
		async inject({ caller }) {
			caller.stop();
			return (operator) => operator.told(fix, caller.start);
		},
	};
}

/** Deletes these files of the first disk, and returns a function that restores them. */
async function remove({ disk, bench }: Rig, entries: readonly string[]): Promise<() => Promise<unknown>> {
	for (const entry of entries) await rm(join(disk, entry), { recursive: true });
	const { dir } = bench.sealedOf(MINER);
	return () => Promise.all(entries.map((entry) => cp(join(dir, entry), join(disk, entry), { recursive: true })));
}

/** Without a chain node, only the storage node knows which files it had. */
function filesGone(layout: Layout, entries: readonly string[]): Fault {
	return {
		layout,
		codes: ['storage-unavailable'],
		names: ({ disk }) => [ADAPTER_NODE, disk],
		async inject(rig) {
			const restore = await remove(rig, entries);
			return (operator) => operator.told(/restore/i, restore);
		},
	};
}

/** The deadline opens, and the caller is connected but idle. The repair has it request its proof and submit. */
function requestsMissing(layout: Layout, name: string, request: (rig: Rig, wanted) => Promise<void>): Fault {
	return {
		layout,
		codes: ['requests-missing'],
		names: () => [`f0${MINER}`, name],
		async inject(rig) {
			await rig.bench.mineTo(epochsOf(1).open);
			return (operator) =>
				operator.told(new RegExp(`${name}.* runs`, 'i'), async () => {
					const randomness = await readRandomness(rig.chain, MINER, epochsOf(1).challenge);
					const sectors = rig.bench
						.sealedOf(MINER)
						.sectors.filter(({ number }) => layout.deadlines[1].includes(number));
					await request(rig, { miner: MINER, proofType: WINDOW_2KIB, randomness, sectors });
					await pushPost(rig.chain, rig.sender);
				});
		},
	};
}

export const ATTACHED_FAULTS: Record<string, Fault> = {
	'lotus-miner-gone': callerGone(WATCH.lotus, /lotus/, /running/),
	'lotus-token-refused': {
		layout: BLIND.lotus,
		codes: ['adapter-disconnected'],
		names: () => [ADAPTER_NODE, /token/],
		async inject(rig) {
			const miner = rig.caller.server;
			const old = miner.token;
			miner.token = `${old}new`;
			miner.restart();
			return async (operator) => {
				await operator.told(/auth api-info --perm admin/, () =>
					rig.editConfig(ADAPTER_NODE, ({ lotus_worker: worker }) => {
						worker.api_info = worker.api_info.map((info) => info.replace(old, miner.token));
					}),
				);
				await operator.runs('reload', ADAPTER_NODE);
			};
		},
	},
	'lotus-cache-deleted': {
		layout: WATCH.lotus,
		codes: ['sectors-at-risk'],
		names: ({ disk }) => [ADAPTER_NODE, disk],
		async inject(rig) {
			await remove(rig, [`cache/s-t0${MINER}-1`]);
			return (operator) => operator.runs('sectors repair', ADAPTER_NODE);
		},
	},
	'lotus-cache-deleted-without-chain': filesGone(BLIND.lotus, [`cache/s-t0${MINER}-1`]),
	'lotus-requests-missing': requestsMissing(watching('lotus', DUE_SOON), 'lotus-miner', async ({ caller }, wanted) => {
		const { url } = caller.server.worker('window');
		const { PoStProofs } = await callWorker(url, 'GenerateWindowPoSt', paramsOf(wanted, 0));
		assert.ok(PoStProofs.ProofBytes);
	}),
	'curio-adapter-killed': killed(ADAPTER_NODE, BLIND.curio),
	'curio-adapter-removed': {
		layout: BLIND.curio,
		codes: ['role-missing'],
		names: () => [`f0${MINER}`, /adapter/],
		async inject(rig) {
			const configure = (edit) => rig.editConfig(ADAPTER_NODE, edit).then(() => rig.restart(ADAPTER_NODE));
			await configure((config) => delete config.curio);
			return (operator) =>
				operator.told(/Curio/, () => configure((config) => Object.assign(config, rig.caller.config)));
		},
	},
	'curio-prover-killed': killed('prover-1', WATCH.curio),
	'curio-read-token-revoked': revokedToken(WATCH.curio),
	'damocles-manager-gone': callerGone(WATCH.damocles, /damocles/i, /running/),
	'damocles-ext-prover-gone': callerGone(withoutChain('ext-prover'), /ext-prover/, /Restart `damocles-manager`/),
	'damocles-prover-killed': killed('prover-1', BLIND.damocles),
	'damocles-disk-unmounted': { ...DISK_FAULTS['disk-unmounted'], layout: WATCH.damocles },
	'damocles-sectors-vanish': filesGone(
		BLIND.damocles,
		[0, 1, 2, 3].flatMap((sector) => ['sealed', 'cache'].map((kind) => `${kind}/s-t0${MINER}-${sector}`)),
	),
	'damocles-requests-missing': requestsMissing(watching('damocles', DUE_SOON), 'Damocles', async (rig, wanted) => {
		const job = rig.caller.server.add(wanted);
		await rig.bench.waitFor('the job is finished', async () => job.state === 'finished');
		assert.equal(job.error, '');
	}),
};
