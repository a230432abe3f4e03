/** Compares a miner's live sectors with their copies. Yields to the event loop after each page of sector numbers. */
import { PAGE_SECTORS } from '../../../../codec/holdings-page.ts';
import type { PartitionState } from '../../../../domain/chain.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { RequestOf, ResponseOf } from '../../../base/messaging/fields.ts';
import { forEachRun, pageOf, pageRange } from '../../../proving/storage/pages.ts';
import type { Coverage, MinerState, MinerSummary, PathSummary } from './api.ts';
import { type Copies, type Copy, copyAt, NONE, type Place, SEVERAL, storageKey } from './copies.ts';
import type { LOCATE, SELECT } from './wire.ts';

/** Sectors that are due to be proven, have no usable copy, and were last seen in one place. */
export interface Risk {
	readonly place: Place | null;
	count: number;
	readonly first: number[];
	readonly deadlines: Set<number>;
}

export interface CoverageReport {
	readonly deadlines: readonly Coverage[];
	readonly paths: readonly PathSummary[];
	readonly risks: readonly Risk[];
}

/** `node` and `storage` are as in `PageCopies`. */
type Visit = (sector: number, deadline: number, node: number, storage: number, partition: PartitionState) => void;

const lastTurns = new WeakMap<Clock, Promise<void>>();

/** A storage node's outage has every miner measured again. In shared turns, a fleet would block the event loop for seconds. */
function ownTurn(clock: Clock): Promise<void> {
	const turn = Promise.resolve(lastTurns.get(clock)).then(() => clock.nextTurn());
	lastTurns.set(clock, turn);
	return turn;
}

export async function measureCoverage(clock: Clock, state: MinerState, copies: Copies): Promise<CoverageReport> {
	const { inventories } = copies;
	const tallies = state.deadlines.map(() => ({ noHolder: 0, oneHolder: 0, atRisk: 0, sole: inventories.map(() => 0) }));
	const risks = new Map<Place | null, Risk>();
	// A node that is down is one risk, however many paths it has.
	const down = new Map(
		inventories
			.filter(({ outage }) => outage !== null)
			.map(({ member }) => [member.name, { node: member.name, path: null }]),
	);
	const noteRisk = (sector: number, deadline: number): void => {
		const seen = copies.lastSeen(sector);
		const place = seen && (down.get(seen.node) ?? seen);
		const risk: Risk = risks.get(place) ?? { place, count: 0, first: [], deadlines: new Set() };
		if (risk.count++ < limits.sectorsNamed) risk.first.push(sector);
		risk.deadlines.add(deadline);
		risks.set(place, risk);
	};
	const pages = await forEachLive(clock, state, copies, (sector, deadline, node, storage, { faulty, recovering }) => {
		const tally = tallies[deadline] as (typeof tallies)[number];
		if (node !== NONE) {
			if (storage !== SEVERAL) tally.oneHolder++;
			if (node !== SEVERAL) tally.sole[node - 1] = (tally.sole[node - 1] as number) + 1;
			return;
		}
		tally.noHolder++;
		// Without storage nodes, another system reads the sectors, or `role-missing` is raised.
		if (inventories.length === 0 || (faulty.has(sector) && !recovering.has(sector))) return;
		tally.atRisk++;
		noteRisk(sector, deadline);
	});
	const deadlines = tallies.map(({ sole, ...counts }) => ({
		...counts,
		lostWith: Object.fromEntries(
			inventories.flatMap(({ member }, i) => (sole[i] ? [[member.name, sole[i]] as const] : [])),
		),
	}));
	return { deadlines, paths: await countPaths(clock, copies, pages), risks: [...risks.values()] };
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
	{ deadlines }: MinerState,
	copies: Copies,
	visit: Visit,
	isDone?: () => boolean,
): Promise<readonly number[]> {
	const byPage = new Map<number, [number, PartitionState][]>();
	for (const { index, partitions } of deadlines) {
		for (const partition of partitions) {
			for (const page of pagesOf(partition)) {
				if (!byPage.has(page)) byPage.set(page, []);
				byPage.get(page)?.push([index, partition]);
			}
		}
	}
	for (const [page, partitions] of [...byPage].sort(([a], [b]) => a - b)) {
		if (isDone?.()) break;
		await ownTurn(clock);
		const { node, storage } = copies.page(page);
		const range = pageRange(page);
		for (const [deadline, partition] of partitions) {
			const { bounds } = partition.live.intersect(range);
			for (let i = 0; i < bounds.length; i += 2) {
				for (let sector = bounds[i] as number; sector < (bounds[i + 1] as number); sector++) {
					const offset = sector - page * PAGE_SECTORS;
					visit(sector, deadline, node[offset] as number, storage[offset] as number, partition);
				}
			}
		}
	}
	return [...byPage.keys()];
}

export function pagesOf({ live: { bounds } }: PartitionState): readonly number[] {
	const pages: number[] = [];
	for (let i = 0, next = 0; i < bounds.length; i += 2) {
		next = Math.max(next, pageOf(bounds[i] as number));
		while (next * PAGE_SECTORS < (bounds[i + 1] as number)) pages.push(next++);
	}
	return pages;
}
