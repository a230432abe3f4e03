/** Finds the sectors that the mesh can read, but that the other system will skip because it looks for them elsewhere. */

import { PAGE_SECTORS } from '../../../../codec/mesh/holdings-page.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { ownTurn } from '../../../base/runtime/own-turn.ts';
import { forEachRun, pageRange } from '../../../proving/storage/pages.ts';
import type { MinerState } from './api.ts';
import { type Copies, type Copy, copyAt } from './copies.ts';
import { partitionsByPage, type Risk } from './coverage.ts';
import type { Unindexed } from './members.ts';

export interface UnindexedRisk extends Risk {
	/** Set if the other system has the store, and only its index is wrong. */
	readonly redeclaring: string | undefined;
}

interface Store {
	/** The other system no longer lists the path. */
	readonly isDropped: boolean;
	readonly risk: UnindexedRisk;
}

export function sectorsByStore({ inventories }: Copies): ReadonlyMap<string, Bitfield> {
	const stores = new Map<string, Bitfield>();
	for (const inventory of inventories.filter(({ isListing }) => !isListing)) {
		const byPath = inventory.paths.map((): number[] => []);
		for (const page of inventory.pages()) {
			const start = page * PAGE_SECTORS;
			forEachRun(inventory.runs(page), (first, last, index) => byPath[index]?.push(start + first, start + last + 1));
		}
		for (const [index, bounds] of byPath.entries()) {
			const { id, problem } = copyAt(inventory, index) as Copy;
			if (id === null || problem !== null) continue;
			// A page lists further copies last. The runs of one path do not overlap, so their bounds can be sorted singly.
			const stored = Bitfield.ofBounds(bounds.sort((a, b) => a - b));
			stores.set(id, stores.get(id)?.union(stored) ?? stored);
		}
	}
	return stores;
}

/** A sector with two copies counts once, for the first one. A path that is unavailable has its own alarm. */
export async function unindexedRisks(
	clock: Clock,
	state: MinerState,
	{ inventories }: Copies,
	{ sectors, paths, undeclared }: Unindexed,
): Promise<readonly UnindexedRisk[]> {
	if (paths.length === 0 && sectors.size === 0) return [];
	const stores = inventories.map((inventory) =>
		inventory.paths.map((_, index): Store | undefined => {
			const { node, path, id, problem } = copyAt(inventory, index) as Copy;
			if (problem !== null) return undefined;
			const redeclaring = undeclared?.stores.includes(id ?? '') ? undeclared.advice : undefined;
			return {
				isDropped: paths.some((one) => one.node === node && one.path === path),
				risk: { place: { node, path }, count: 0, first: [], deadlines: new Set(), redeclaring },
			};
		}),
	);
	for (const [page, partitions] of partitionsByPage(state)) {
		await ownTurn(clock);
		const [risks, isKept] = [new Array<Risk | undefined>(PAGE_SECTORS), new Uint8Array(PAGE_SECTORS)];
		for (const [position, inventory] of inventories.entries()) {
			forEachRun(inventory.runs(page), (first, last, index) => {
				const store = stores[position]?.[index];
				for (let offset = first; store !== undefined && offset <= last; offset++) {
					risks[offset] ??= store.risk;
					if (!store.isDropped) isKept[offset] = 1;
				}
			});
		}
		for (const [deadline, { live, faulty, recovering }] of partitions) {
			for (const sector of live.subtract(faulty).union(recovering).intersect(pageRange(page))) {
				const risk = risks[sector % PAGE_SECTORS];
				if (risk === undefined || (isKept[sector % PAGE_SECTORS] === 1 && !sectors.has(sector))) continue;
				if (risk.count++ < limits.sectorsNamed) risk.first.push(sector);
				risk.deadlines.add(deadline);
			}
		}
	}
	return stores.flat().flatMap((store) => (store?.risk.count ? store.risk : []));
}
