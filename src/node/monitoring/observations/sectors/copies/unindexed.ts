/**
 * Finds the sectors that the mesh can read, but that the miner software will skip because it looks for them elsewhere.
 * Our own checks pass for such sectors, so they would give no warning.
 *
 * Invariant: a sector is reported only if it needs a proof and is listed on a working path. It counts once, under the
 * first such path. A path that is unavailable has its own alarm.
 *
 * Example: /disk1 has sectors 1 and 2, and /disk2 has another copy of sector 2. The operator removes /disk1 from
 * lotus-miner's storage.json. Sector 1 is now at risk on /disk1, and sector 2 is not.
 */

import { PAGE_SECTORS } from '../../../../../codec/mesh/holdings-page.ts';
import { Bitfield } from '../../../../../domain/bitfield.ts';
import { sectorsToProve } from '../../../../../domain/chain/chain.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { Clock } from '../../../../../ports/clock.ts';
import { ownTurn } from '../../../../base/runtime/own-turn.ts';
import { forEachRun, pageRange } from '../../../../proving/storage/pages.ts';
import type { MinerState, StoreIdOf } from '../api.ts';
import type { Unindexed } from '../members.ts';
import { type Copies, type Copy, copyAt } from './copies.ts';
import type { Risk } from './coverage.ts';
import { partitionsByPage } from './live-sectors.ts';

export interface UnindexedRisk extends Risk {
	/** The advice for correcting the miner software's index. Set if it has the store, and only its index is wrong. */
	readonly redeclaring: string | undefined;
	/** Set if it has the store, but ignores these files. */
	readonly ignores: Unindexed['ignores'];
}

interface Store {
	/** The miner software no longer lists the path. */
	readonly isDropped: boolean;
	readonly risk: UnindexedRisk;
}

/** The sectors in each working store, by the id in sectorstore.json. Nodes that are still listing are left out. */
export function sectorsByStore(
	{ inventories }: Copies,
	idOf: StoreIdOf = ({ id }) => id,
): ReadonlyMap<string, Bitfield> {
	const stores = new Map<string, Bitfield>();
	for (const inventory of inventories.filter(({ isListing }) => !isListing)) {
		const byPath = inventory.paths.map((): number[] => []);
		for (const page of inventory.pages()) {
			const start = page * PAGE_SECTORS;
			forEachRun(inventory.runs(page), (first, last, index) => byPath[index]?.push(start + first, start + last + 1));
		}
		for (const [index, bounds] of byPath.entries()) {
			const copy = copyAt(inventory, index) as Copy;
			const id = idOf(copy);
			if (id === null || copy.problem !== null) continue;
			// A page lists a sector's further copies at its end, so the runs of a path can be out of order. They never
			// overlap, so sorting all starts and ends together keeps each pair intact.
			const stored = Bitfield.ofBounds(bounds.sort((a, b) => a - b));
			stores.set(id, stores.get(id)?.union(stored) ?? stored);
		}
	}
	return stores;
}

/** Returns one risk for each path that has sectors which the miner software will skip. */
export async function unindexedRisks(
	clock: Clock,
	state: MinerState,
	{ inventories }: Copies,
	{ sectors: missingFromIndex, paths: droppedPaths, undeclared, ignores }: Unindexed,
): Promise<readonly UnindexedRisk[]> {
	if (droppedPaths.length === 0 && missingFromIndex.size === 0) return [];
	// A full list may lack further stores. The index is then wrong on a large scale, so any store is taken to be affected.
	const isListFull = undeclared?.stores.length === limits.riskAlarms;
	// Begin with an empty risk for each working path, by node and by path.
	const stores = inventories.map((inventory) =>
		inventory.paths.map((_, index): Store | undefined => {
			const { node, path, id, problem } = copyAt(inventory, index) as Copy;
			if (problem !== null) return undefined;
			const isDropped = droppedPaths.some((one) => one.node === node && one.path === path);
			const isUndeclared = undeclared?.stores.includes(id ?? '') || (isListFull && !isDropped);
			const redeclaring = isUndeclared ? undeclared?.advice : undefined;
			const cause = { redeclaring, ignores: isDropped ? undefined : ignores };
			return { isDropped, risk: { place: { node, path }, count: 0, first: [], deadlines: new Set(), ...cause } };
		}),
	);
	for (const [page, partitions] of partitionsByPage(state)) {
		await ownTurn(clock);
		// A page is a range of sector numbers. For each of its sectors, note the risk of its first path, and whether the
		// software still lists any of its paths.
		const riskByOffset = new Array<Risk | undefined>(PAGE_SECTORS);
		const isOnListedPath = new Uint8Array(PAGE_SECTORS);
		for (const [position, inventory] of inventories.entries()) {
			forEachRun(inventory.runs(page), (first, last, index) => {
				const store = stores[position]?.[index];
				for (let offset = first; store !== undefined && offset <= last; offset++) {
					riskByOffset[offset] ??= store.risk;
					if (!store.isDropped) isOnListedPath[offset] = 1;
				}
			});
		}
		// Add each due sector that the software will not find to that risk.
		for (const [deadline, partition] of partitions) {
			for (const sector of sectorsToProve(partition).intersect(pageRange(page))) {
				const risk = riskByOffset[sector % PAGE_SECTORS];
				if (risk === undefined) continue;
				const softwareFindsIt = isOnListedPath[sector % PAGE_SECTORS] === 1 && !missingFromIndex.has(sector);
				if (softwareFindsIt) continue;
				if (risk.count++ < limits.sectorsNamed) risk.first.push(sector);
				risk.deadlines.add(deadline);
			}
		}
	}
	return stores.flat().flatMap((store) => (store?.risk.count ? store.risk : []));
}
