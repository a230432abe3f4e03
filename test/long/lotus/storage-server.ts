/**
 * The provider adds a storage server, which runs a lotus-worker and the mesh's second node.
 *
 * lotus-miner's own prover reads only local paths (storage/sealer/manager_post.go). So it now also needs a worker for
 * each kind of PoSt, and a proof of lotus-miner that skips no sector must have come from one.
 */
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { freePort } from '../../support/free-port.ts';
import { MINER } from './chain.ts';
import { alertsConfig, log, type, untilSafe, waitFor } from './operator.ts';
import { membersOf } from './rpc.ts';
import type { Site } from './site.ts';

const DEADLINES = 48;
const DEADLINE_EPOCHS = 60;
/** Deleting the old copies and updating lotus-miner's index takes less than this. */
const DELETE_EPOCHS = 3;
/** A node probes once per epoch, and watches a worker only after it has seen it answer. */
const PROBE_EPOCHS = 3;

export const serverDisk = ({ programs }: Site): string => join(programs.folder, 'worker-disk');

export async function addStorageServer(site: Site): Promise<void> {
	const { chain, miner, storageWorker, windowWorker, winningWorker } = site;
	const disk = serverDisk(site);
	await Promise.all([storageWorker, windowWorker, winningWorker].map((worker) => worker.start()));
	await type(site, storageWorker.command(`storage attach --init --store ${disk}`));

	// The old copies stay until both lotus-miner and the mesh can read the new ones.
	const sectors = await oneSectorPerDeadline(site);
	const files = sectors.flatMap((sector) => ['sealed', 'cache'].map((kind) => `${kind}/s-${MINER.address}-${sector}`));
	for (const file of files) await cp(join(miner.disk, file), join(disk, file), { recursive: true });
	await type(site, storageWorker.command('storage redeclare --all'));
	await joinMesh(site, disk);
	await untilListed(site, disk, sectors.length);
	await untilMinerIsIdle(site);
	for (const file of files) await rm(join(miner.disk, file), { recursive: true });
	await type(site, 'lotus-miner storage redeclare --all --drop-missing');
	await untilListed(site, miner.disk, MINER.sectors - sectors.length);

	// No node has lotus-miner's admin token. `doctor` reads it, and tells the mesh of the new workers.
	await type(site, 'poster-node doctor');
	await chain.untilEpoch((await chain.height()) + PROBE_EPOCHS);
	await untilSafe(site);
}

async function oneSectorPerDeadline({ chain }: Site): Promise<number[]> {
	const sectors: number[] = [];
	for (let index = 0; index < DEADLINES; index++) {
		const [, middle] = await chain.partitions(MINER, { index });
		if (middle !== undefined) sectors.push(membersOf(middle.AllSectors)[0]);
	}
	return sectors;
}

async function joinMesh(site: Site, disk: string): Promise<void> {
	const { programs, storageNode, storageWorker } = site;
	const invitation = join(programs.folder, 'invitation');
	await type(site, `poster-node roster invite --name ${storageWorker.name} --roles storage --out ${invitation}`);
	const init = `poster-node init --join ${invitation} --storage ${disk} --listen 127.0.0.1:${await freePort()}`;
	log(site, `${storageWorker.name}$ ${init}`);
	await storageNode.type(init);
	await storageNode.addToConfig(alertsConfig(site));
	await storageNode.restartService();
}

/** lotus-miner would skip a sector whose file is gone while its index still has it. */
async function untilMinerIsIdle({ chain, judge }: Site): Promise<void> {
	const latest = await chain.deadlineAfter(MINER, (await chain.height()) + DELETE_EPOCHS - DEADLINE_EPOCHS);
	await judge.untilLanded(latest);
}

function untilListed(site: Site, disk: string, count: number): Promise<void> {
	return waitFor(site, `the mesh lists ${count} sectors on ${disk}`, async () => {
		const [{ paths }] = (await site.operator.json('poster-node sectors')).miners;
		return paths.some(({ path, sectors }) => path === disk && sectors === count);
	});
}
