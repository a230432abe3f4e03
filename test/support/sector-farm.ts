/**
 * Storage paths with up to millions of sectors. Every entry is a hard link, so a sector costs two directory entries and
 * no inode or data block.
 */
import { hash, randomUUID } from 'node:crypto';
import { existsSync, linkSync, mkdirSync, readFileSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { writeZeroSectors } from './zero-sectors.ts';

/** Lower numbers are free for sectors with real trees. */
export const FIRST_FARM_SECTOR = 100_000;
/** ext4 allows 65,000 links to one inode. */
const LINKS_PER_INODE = 60_000;

export interface Farm {
	readonly miner: number;
	readonly sectors: number;
	readonly nodes: number;
}

/** Returns one storage path per node, with unprovable sectors spread at random. Reuses an equal farm in `root`. */
export function sectorFarm(root: string, { miner, sectors, nodes }: Farm): string[] {
	const paths = Array.from({ length: nodes }, (_, node) => resolve(root, `node-${node}`));
	const marker = join(root, 'farm.json');
	const description = JSON.stringify({ miner, sectors, nodes });
	if (existsSync(marker) && readFileSync(marker, 'utf8') === description) return paths;
	const shared = join(root, 'shared');
	if (existsSync(shared)) throw new Error(`${root} holds a different or incomplete sector farm. Delete it first.`);
	mkdirSync(join(shared, 'cache'), { recursive: true });
	writeFileSync(join(shared, 'cache/p_aux'), new Uint8Array(64));
	for (const path of paths) for (const kind of ['sealed', 'cache']) mkdirSync(join(path, kind), { recursive: true });
	for (let from = 0; from < sectors; from += LINKS_PER_INODE) {
		const replica = join(shared, `replica-${from}`);
		const cache = join(shared, `cache-${from}`);
		writeFileSync(replica, new Uint8Array(1));
		symlinkSync('../../shared/cache', cache);
		for (let i = from; i < Math.min(sectors, from + LINKS_PER_INODE); i++) {
			const name = `s-t0${miner}-${FIRST_FARM_SECTOR + i}`;
			const path = paths[hash('sha256', name, 'buffer').readUInt32LE() % nodes];
			linkSync(replica, `${path}/sealed/${name}`);
			linkSync(cache, `${path}/cache/${name}`);
		}
	}
	writeFileSync(marker, description);
	return paths;
}

export interface SharedFarm {
	readonly miners: readonly number[];
	/** Each miner has the sector numbers below this. */
	readonly sectorsPerMiner: number;
	readonly paths: number;
	readonly rowsToDiscard: number;
}

/**
 * Returns storage paths that all miners share, with provable zero sectors of 32 GiB. Consecutive sectors are on
 * consecutive paths. Reuses an equal farm under `parent`.
 */
export async function sharedFarm(parent: string, farm: SharedFarm): Promise<string[]> {
	const { miners, sectorsPerMiner, rowsToDiscard } = farm;
	const root = resolve(parent, `farm-${hash('sha256', JSON.stringify(farm)).slice(0, 8)}`);
	const paths = Array.from({ length: farm.paths }, (_, i) => join(root, `disk-${i + 1}`));
	const marker = join(root, 'farm.json');
	if (existsSync(marker)) return paths;
	if (existsSync(root)) throw new Error(`${root} holds an incomplete sector farm. Delete it first.`);
	const shared = join(root, 'shared');
	await writeZeroSectors(shared, 0, [], rowsToDiscard);
	let links = 0;
	let replica = '';
	let cache = '';
	for (const [i, path] of paths.entries()) {
		for (const kind of ['sealed', 'cache']) mkdirSync(join(path, kind), { recursive: true });
		writeFileSync(join(path, 'sectorstore.json'), JSON.stringify({ ID: randomUUID(), Weight: 10, CanStore: true }));
		for (const miner of miners) {
			for (let sector = (i + miner) % paths.length; sector < sectorsPerMiner; sector += paths.length) {
				if (links++ % LINKS_PER_INODE === 0) {
					[replica, cache] = [join(shared, `replica-${links}`), join(shared, `cache-${links}`)];
					writeFileSync(replica, '');
					truncateSync(replica, 2 ** 35);
					symlinkSync('../../shared/zero', cache);
				}
				linkSync(replica, `${path}/sealed/s-t0${miner}-${sector}`);
				linkSync(cache, `${path}/cache/s-t0${miner}-${sector}`);
			}
		}
		// Lets an interrupt through.
		await nextTurn();
	}
	writeFileSync(marker, JSON.stringify(farm));
	return paths;
}

/** Adds one sector that is indexed but cannot be proven. */
export function addIndexedSector(path: string, miner: number, sector: number): void {
	const name = `s-t0${miner}-${sector}`;
	mkdirSync(join(path, 'sealed'), { recursive: true });
	writeFileSync(join(path, 'sealed', name), new Uint8Array(1));
	mkdirSync(join(path, 'cache', name), { recursive: true });
	writeFileSync(join(path, 'cache', name, 'p_aux'), new Uint8Array(64));
}
