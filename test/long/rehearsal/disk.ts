/**
 * `npm run rehearsal -- --lose-disk` unmounts a disk before the challenge. It holds the only copy of scattered runs of
 * sectors, about a tenth of each partition. Every partition must land with exactly those skips and survive a dispute.
 * The disk then returns, the mesh declares the recovery, and the deadline's next proof must restore the starting power.
 * Filecoin's Rust libraries decode every message, so the run needs cargo. At least one skip list and one recovery list
 * are sets whose encodings for the mesh and for the chain differ.
 *
 * This mode kills no node and skips the benchmarks. Sectors that are not due are indexed but not on the chain, because
 * the run crosses their deadlines.
 * `recovered` counts the sectors whose power returned. The JSON also has `"powerBytes":{"atStart","afterLoss","atEnd"}`
 * and `"messages":{"decoded","trimmedSkips","trimmedRecoveries","mismatches"}`.
 */
import { mkdir, rename } from 'node:fs/promises';
import { minerAddress } from '../../../src/codec/chain/address.ts';
import { bitfieldFromJson } from '../../../src/codec/chain/rle-plus.ts';
import { limits } from '../../../src/domain/limits.ts';
import { cli } from '../../support/cli.ts';
import { closeDeadline, submitProofs } from './deadline.ts';
import { diskPath, type Mesh } from './mesh.ts';
import { CHAIN_NODE, DEADLINE, DISK_NODE, EPOCH_MS, lostSectors, MINER, NEXT_PERIOD } from './plan.ts';
import { note } from './report.ts';

const ADDRESS = minerAddress(MINER);

/** Leaves an empty mount point, and waits until another node tells the operator. */
export async function loseDisk(mesh: Mesh) {
	const disk = diskPath(mesh.cluster.folder);
	await rename(disk, `${disk}-removed`);
	await mkdir(disk);
	const lost = lostSectors(mesh.options).flat().length;
	await untilReported(mesh, lost);
	note(`${DISK_NODE} lost a disk. The mesh reports ${lost} sectors without a copy.`);
}

/** Returns the disk, and mines until the mesh has declared all faulty sectors recovered by itself. */
export async function restoreDisk(mesh: Mesh) {
	const { chain, folder } = mesh.cluster;
	// Automatic recovery begins at `start`. The skip outlasts the published holdings, so first wait for new ones.
	const { faultCutoff, open, close } = NEXT_PERIOD;
	const start = faultCutoff - limits.recoveryLeadWindows * (close - open);
	await mesh.until('the next proving period', () => mesh.skipTo(start - 1));
	await rename(`${diskPath(folder)}-removed`, diskPath(folder));
	await untilReported(mesh, 0);
	const home = mesh.cluster.node(CHAIN_NODE).home.paths.root;
	const check = ['check', '--home', home, '--deadline', String(DEADLINE), '--faulty', '--strict'];
	await mesh.until('the faulty sectors to pass a check', async () => (await cli(...check)).code === 0);
	note(`Epoch ${start}: the disk is back, and its sectors pass a check.`);
	await mesh.until('the start of the recovery', () => mesh.skipTo(start));
	await chain.call('Devnet.Resume');
	const faults = await chain.faults(MINER);
	await mesh.until('the recovery to be declared', async () => {
		const recovering = bitfieldFromJson(await chain.call('Filecoin.StateMinerRecoveries', [ADDRESS, null]));
		if (recovering.equals(faults)) return true;
		const pending = await chain.call<unknown[] | null>('Filecoin.MpoolPending', [null]);
		// The second tipset shows the state after the message.
		if (pending?.length) await chain.call('Devnet.Mine', [2, 0]);
		return false;
	});
	note(`${faults.size} sectors are declared recovered.`);
}

/** Lands the deadline again. The chain verifies these proofs at once, because they recover power. */
export async function proveAgain(mesh: Mesh) {
	const { cluster, options } = mesh;
	const { challenge, close } = NEXT_PERIOD;
	const faults = await cluster.chain.faults(MINER);
	note(`Epoch ${challenge}: the next challenge is known.`);
	await mesh.until('the challenge', () => mesh.skipTo(challenge));
	await mesh.until(
		'the proofs',
		async () => {
			const { claims } = await cluster.node(CHAIN_NODE).claims();
			return claims.filter(({ result }) => result !== null).length === options.partitions;
		},
		{ timeoutMs: (close - challenge) * EPOCH_MS },
	);
	await submitProofs(mesh, NEXT_PERIOD);
	await mesh.end(mesh.running, 'stop');
	await closeDeadline(mesh, NEXT_PERIOD);
	const { missedPartitions, paidTwice } = await cluster.chain.stats();
	return { recovered: faults.subtract(await cluster.chain.faults(MINER)).size, missed: missedPartitions, paidTwice };
}

export async function powerOf({ cluster }: Mesh) {
	type Power = { MinerPower: { RawBytePower: string } };
	return Number((await cluster.chain.call<Power>('Filecoin.StateMinerPower', [ADDRESS, null])).MinerPower.RawBytePower);
}

/** Waits until the chain node counts `lost` sectors without a copy, and shows the disk's alarm only if there are any. */
function untilReported(mesh: Mesh, lost: number) {
	return mesh.until(`the report of ${lost} sectors without a copy`, async () => {
		const { miners, meshAlarms } = await mesh.cluster.node(CHAIN_NODE).status();
		const hasAlarm = meshAlarms.some(({ code }) => code === 'storage-unavailable');
		return miners[0]?.noHolder === lost && hasAlarm === lost > 0;
	});
}
