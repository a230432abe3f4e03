/** Compares a miner's live sectors with their copies. Yields to the event loop after each page of sector numbers. */

import { PAGE_SECTORS } from '../../../../codec/mesh/holdings-page.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import type { PartitionState } from '../../../../domain/chain.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { RequestOf, ResponseOf } from '../../../base/messaging/fields.ts';
import { ownTurn } from '../../../base/runtime/own-turn.ts';
import { forEachRun, pageOf, pageRange } from '../../../proving/storage/pages.ts';
import type { Coverage, DeadlineSummary, MinerState, MinerSummary, PathSummary } from './api.ts';
import { type Arrivals, AWAITED_SECTORS, type DueSector } from './arrivals.ts';
import { type Copies, type Copy, copyAt, LAST_COPY, NONE, type Place, SEVERAL, storageKey } from './copies.ts';
import { LOSS_SECTORS, type Loss } from './loss-records.ts';
import type { LOCATE, SELECT } from './wire.ts';

/** Sectors that are due to be proven, have no usable copy, and were last seen in one place. */
export interface Risk {
	readonly place: Place | null;
	count: number;
	readonly first: number[];
	readonly deadlines: Set<number>;
}

export interface CoverageReport {
	readonly deadlines: readonly (Coverage & Pick<DeadlineSummary, 'unreadablePartitions'>)[];
	readonly paths: readonly PathSummary[];
	readonly risks: readonly Risk[];
	/** The sectors at risk whose last usable copy is gone or damaged. */
	readonly losses: readonly Loss[];
}

/** `node`, `storage`, `last` and `direct` are as in `PageCopies`. */
type Visit = (
	sector: number,
	deadline: number,
	node: number,
	storage: number,
	partition: PartitionState,
	last: number,
	direct: number,
) => void;

/** Groups the sectors at risk by the place of their last usable copy. */
class RiskGroups {
	readonly risks = new Map<Place | null, Risk>();
	readonly #lost = new Map<Place, number[]>();
	readonly #copies: Copies;
	readonly #down: ReadonlyMap<string, Place>;

	constructor(copies: Copies) {
		this.#copies = copies;
		const down = copies.inventories.filter(({ outage }) => outage !== null);
		this.#down = new Map(down.map(({ member }) => [member.name, { node: member.name, path: null }]));
	}

	add({ sector, deadline }: DueSector, last: number): void {
		const seen = this.#copies.lastSeen(sector);
		// A node that is down is one risk, however many paths it has. What a path had lost before stays a risk of its own.
		const place = seen && (last === LAST_COPY.sound || seen.path === null) ? (this.#down.get(seen.node) ?? seen) : seen;
		const risk: Risk = this.risks.get(place) ?? { place, count: 0, first: [], deadlines: new Set() };
		if (risk.count++ < limits.sectorsNamed) risk.first.push(sector);
		risk.deadlines.add(deadline);
		this.risks.set(place, risk);
		if (seen === null || last !== LAST_COPY.lost) return;
		const lost = this.#lost.get(seen) ?? [];
		if (lost.length < LOSS_SECTORS) lost.push(sector);
		this.#lost.set(seen, lost);
	}

	losses(): readonly Loss[] {
		return [...this.#lost].map(([place, sectors]) => ({ ...place, sectors: Bitfield.of(sectors) }));
	}
}

export async function measureCoverage(
	clock: Clock,
	state: MinerState,
	copies: Copies,
	arrivals: Arrivals,
): Promise<CoverageReport> {
	const { inventories } = copies;
	const tallies = state.deadlines.map(() => ({
		noHolder: 0,
		oneHolder: 0,
		due: 0,
		onlyProxied: 0,
		sole: inventories.map(() => 0),
	}));
	const groups = new RiskGroups(copies);
	/** The sectors whose files may be on their way. New sectors have high numbers, so the last ones are kept. */
	const candidates: DueSector[] = [];
	const unusable = new Map<PartitionState, number>();
	const pages = await forEachLive(clock, state, copies, (sector, deadline, node, storage, partition, last, direct) => {
		const tally = tallies[deadline] as (typeof tallies)[number];
		if (node !== NONE) {
			arrivals.noteUsable(state, sector);
			// The index of the miner software also lists lost sectors. One that stays faulty needs no proof.
			if (direct === 0 && isDue(partition, sector)) tally.onlyProxied++;
			if (storage !== SEVERAL) tally.oneHolder++;
			if (node !== SEVERAL) tally.sole[node - 1] = (tally.sole[node - 1] as number) + 1;
			return;
		}
		tally.noHolder++;
		// Without storage nodes, another system reads the sectors, or `role-missing` is raised.
		if (inventories.length === 0) return;
		unusable.set(partition, (unusable.get(partition) ?? 0) + 1);
		if (!isDue(partition, sector)) return;
		tally.due++;
		if (last !== LAST_COPY.lost || !arrivals.isCandidate(sector)) groups.add({ sector, deadline }, last);
		else if (candidates.push({ sector, deadline }) > AWAITED_SECTORS)
			groups.add(candidates.shift() as DueSector, LAST_COPY.lost);
	});
	const awaited = await arrivals.awaited(state, candidates);
	const arriving: number[] = [];
	for (const one of candidates) {
		if (awaited.has(one.sector)) arriving[one.deadline] = (arriving[one.deadline] ?? 0) + 1;
		else groups.add(one, LAST_COPY.lost);
	}
	const deadlines = tallies.map(({ sole, due, onlyProxied, ...counts }, index) => ({
		...counts,
		...(onlyProxied > 0 && { onlyProxied }),
		atRisk: due - (arriving[index] ?? 0),
		...(arriving[index] !== undefined && { arriving: arriving[index] }),
		...unreadableIn(state.deadlines[index]?.partitions ?? [], unusable),
		lostWith: Object.fromEntries(
			inventories.flatMap(({ member }, i) => (sole[i] ? [[member.name, sole[i]] as const] : [])),
		),
	}));
	return {
		deadlines,
		paths: await countPaths(clock, copies, pages),
		risks: [...groups.risks.values()],
		losses: groups.losses(),
	};
}

function isDue({ faulty, recovering }: PartitionState, sector: number): boolean {
	return !faulty.has(sector) || recovering.has(sector);
}

/** `unusable` counts each partition's live sectors without a usable copy. */
function unreadableIn(
	partitions: readonly PartitionState[],
	unusable: ReadonlyMap<PartitionState, number>,
): Pick<DeadlineSummary, 'unreadablePartitions'> {
	const indexes = partitions.flatMap((one, index) => (unusable.get(one) === one.live.size ? index : []));
	return indexes.length === 0 ? {} : { unreadablePartitions: indexes.slice(0, limits.queryItems) };
}

/** The paths that have sectors of the miner, and the broken ones that have nobody's and so may have its own. */
async function countPaths(
	clock: Clock,
	{ inventories }: Copies,
	pages: readonly number[],
): Promise<readonly PathSummary[]> {
	const all: PathSummary[] = [];
	for (const inventory of inventories) {
		const counts = new Uint32Array(inventory.paths.length);
		for (const page of pages) {
			forEachRun(inventory.runs(page), (first, last, index) => {
				counts[index] = (counts[index] ?? 0) + last - first + 1;
			});
		}
		inventory.paths.forEach(({ path, problem, inUse }, index) => {
			const sectors = counts[index] as number;
			const isShown = sectors > 0 || (problem !== null && !inUse) || (path === null && counts.length === 1);
			if (isShown) all.push({ ...(copyAt(inventory, index) as Copy), sectors });
		});
		await ownTurn(clock);
	}
	return all;
}

/** The counts come from the summary, so the search ends when the list is full. */
export async function selectSectors(
	clock: Clock,
	{ state, summary }: { readonly state: MinerState; readonly summary: MinerSummary },
	copies: Copies,
	{ filter, deadline: only, countsOnly }: Omit<RequestOf<typeof SELECT>, 'miner'>,
): Promise<ResponseOf<typeof SELECT>> {
	const rows = summary.deadlines.map(({ index, noHolder, oneHolder, lostWith }) => {
		const count = typeof filter === 'object' ? lostWith[filter.lose] : filter === 'no-holder' ? noHolder : oneHolder;
		return { deadline: index, count: ((only ?? index) === index && count) || 0, sectors: [] as number[] };
	});
	const matches = (node: number, storage: number): boolean => {
		if (filter === 'no-holder' || node === NONE) return filter === 'no-holder' && node === NONE;
		return filter === 'one-holder' ? storage !== SEVERAL : copies.inventories[node - 1]?.member.name === filter.lose;
	};
	let room = countsOnly ? 0 : limits.sectorsListed;
	const deadlines = state.deadlines.filter(({ index }) => rows[index]?.count !== 0);
	const visit: Visit = (sector, deadline, node, storage) => {
		if (matches(node, storage) && room-- > 0) rows[deadline]?.sectors.push(sector);
	};
	await forEachLive(clock, { ...state, deadlines }, copies, visit, () => room <= 0);
	for (const { sectors } of rows) sectors.sort((a, b) => a - b);
	return rows.filter(({ count }) => count > 0);
}

type Location = ResponseOf<typeof LOCATE>[number];

export function locateSector({ deadlines }: MinerState, copies: Copies, sector: number): Location {
	const holders = copies.of(sector);
	const stored = { copies: new Set(holders.filter(({ problem }) => problem === null).map(storageKey)).size, holders };
	for (const { index, partitions } of deadlines) {
		const partition = partitions.findIndex(({ all }) => all.has(sector));
		const sets = partitions[partition];
		if (sets === undefined) continue;
		const named = (['recovering', 'faulty', 'active'] as const).find((name) => sets[name].has(sector));
		const state = named ?? (sets.live.has(sector) ? 'unproven' : 'terminated');
		return { sector, state, deadline: index, partition, ...stored };
	}
	return { sector, state: 'unknown', deadline: null, partition: null, ...stored };
}

/** Returns the pages that have live sectors. */
async function forEachLive(
	clock: Clock,
	state: MinerState,
	copies: Copies,
	visit: Visit,
	isDone?: () => boolean,
): Promise<readonly number[]> {
	const byPage = partitionsByPage(state);
	for (const [page, partitions] of byPage) {
		if (isDone?.()) break;
		await ownTurn(clock);
		const { node, storage, last, direct } = copies.page(page);
		const range = pageRange(page);
		for (const [deadline, partition] of partitions) {
			const { bounds } = partition.live.intersect(range);
			for (let i = 0; i < bounds.length; i += 2) {
				for (let sector = bounds[i] as number; sector < (bounds[i + 1] as number); sector++) {
					const offset = sector - page * PAGE_SECTORS;
					visit(
						sector,
						deadline,
						node[offset] as number,
						storage[offset] as number,
						partition,
						last[offset] as number,
						direct[offset] as number,
					);
				}
			}
		}
	}
	return [...byPage.keys()];
}

/** The partitions that have live sectors in each page, with their deadlines. The pages ascend. */
export function partitionsByPage({ deadlines }: MinerState): ReadonlyMap<number, readonly [number, PartitionState][]> {
	const byPage = new Map<number, [number, PartitionState][]>();
	for (const { index, partitions } of deadlines) {
		for (const partition of partitions) {
			for (const page of pagesOf(partition)) {
				if (!byPage.has(page)) byPage.set(page, []);
				byPage.get(page)?.push([index, partition]);
			}
		}
	}
	return new Map([...byPage].sort(([a], [b]) => a - b));
}

function pagesOf({ live: { bounds } }: PartitionState): readonly number[] {
	const pages: number[] = [];
	for (let i = 0, next = 0; i < bounds.length; i += 2) {
		next = Math.max(next, pageOf(bounds[i] as number));
		while (next * PAGE_SECTORS < (bounds[i + 1] as number)) pages.push(next++);
	}
	return pages;
}
