/** Finds the sectors that the mesh can read, but that the other system will skip because it looks for them elsewhere. */
import { PAGE_SECTORS } from '../../../../codec/holdings-page.ts';
import { Bitfield, type Run } from '../../../../domain/bitfield.ts';
import { limits } from '../../../../domain/limits.ts';
import { forEachRun } from '../../../proving/storage/pages.ts';
import type { MinerState } from './api.ts';
import { type Copies, copyAt, type Place } from './copies.ts';
import { pagesOf, type Risk } from './coverage.ts';
import type { Inventory } from './inventory.ts';
import type { Unindexed } from './members.ts';

export interface UnindexedRisk extends Risk {
	/** Set if the other system has the store, and only its index is wrong. */
	readonly redeclaring: string | undefined;
}

export function sectorsByStore({ inventories }: Copies): ReadonlyMap<string, Bitfield> {
	const listed = inventories.filter(({ isListing }) => !isListing);
	const stores = new Map<string, Bitfield>();
	for (const { id, stored } of readablePlaces(
		listed,
		listed.flatMap((one) => one.pages()),
	))
		if (id !== null) stores.set(id, stores.get(id)?.union(stored) ?? stored);
	return stores;
}

export function unindexedRisks(
	{ deadlines }: MinerState,
	copies: Copies,
	{ sectors, paths, undeclared }: Unindexed,
): UnindexedRisk[] {
	const partitions = deadlines.flatMap(({ index, partitions: all }) => all.map((sets) => ({ ...sets, index })));
	if (paths.length === 0 && partitions.every(({ live }) => live.intersect(sectors).size === 0)) return [];
	const places = readablePlaces(copies.inventories, partitions.flatMap(pagesOf));
	const isDropped = (place: Place): boolean =>
		paths.some(({ node, path }) => node === place.node && path === place.path);
	const storedOn = (dropped: boolean): Bitfield =>
		places.reduce((all, one) => (isDropped(one.place) === dropped ? all.union(one.stored) : all), Bitfield.empty);
	const lacking = sectors.union(storedOn(true).subtract(storedOn(false)));
	const due = partitions
		.map(({ index, live, faulty, recovering }) => ({
			index,
			left: live.subtract(faulty).union(recovering).intersect(lacking),
		}))
		.filter(({ left }) => left.size > 0);
	return places.flatMap(({ place, id, stored }) => {
		const risk: Risk = { place, count: 0, first: [], deadlines: new Set() };
		for (const partition of due) {
			const found = partition.left.intersect(stored);
			if (found.size === 0) continue;
			// A sector with two copies counts once.
			partition.left = partition.left.subtract(found);
			risk.count += found.size;
			risk.first.push(...Iterator.from(found).take(limits.sectorsNamed - risk.first.length));
			risk.deadlines.add(partition.index);
		}
		const redeclaring = undeclared?.stores.includes(id ?? '') ? undeclared.advice : undefined;
		return risk.count > 0 ? { ...risk, redeclaring } : [];
	});
}

/** A path that is unavailable has its own alarm. */
function readablePlaces(
	inventories: readonly Inventory[],
	wanted: readonly number[],
): { place: Place; id: string | null; stored: Bitfield }[] {
	const pages = [...new Set(wanted)].sort((a, b) => a - b);
	return inventories.flatMap((inventory) => {
		const byPath = inventory.paths.map((): Run[] => []);
		for (const page of pages) {
			const start = page * PAGE_SECTORS;
			forEachRun(inventory.runs(page), (first, last, index) =>
				byPath[index]?.push({ start: start + first, end: start + last + 1 }),
			);
		}
		return byPath.flatMap((runs, index) => {
			const copy = copyAt(inventory, index);
			return copy?.problem === null
				? { place: { node: copy.node, path: copy.path }, id: copy.id, stored: Bitfield.ofRuns(runs) }
				: [];
		});
	});
}
