/**
 * Answers the queries behind `poster-node sectors`: which sectors have too few copies, and where a sector is stored.
 *
 * Invariant: the answers come from the state and inventories that the chain node already has. No disk is read.
 *
 * Example: nodes a and b both mount the one store that has sector 7. `locateSector` gives two holders but one copy.
 * The filter `one-holder` selects the sector. The filter `{ lose: 'a' }` does not, because b could still serve it.
 */
import { limits } from '../../../../domain/limits.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { RequestOf, ResponseOf } from '../../../base/messaging/fields.ts';
import type { Coverage, MinerState, MinerSummary } from './api.ts';
import { type Copies, NONE, SEVERAL, storageKey } from './copies.ts';
import { forEachLive, type Visit } from './live-sectors.ts';
import type { LOCATE, SELECT } from './wire.ts';

/**
 * Lists the live sectors that match the filter, by deadline. The counts come from the summary, so the search can stop
 * as soon as it has found `limits.sectorsListed` sectors.
 */
export async function selectSectors(
	clock: Clock,
	{ state, summary }: { readonly state: MinerState; readonly summary: MinerSummary },
	copies: Copies,
	{ filter, deadline: only, countsOnly }: Omit<RequestOf<typeof SELECT>, 'miner'>,
): Promise<ResponseOf<typeof SELECT>> {
	const countMatches = ({ noHolder, oneHolder, lostWith }: Coverage): number => {
		if (typeof filter === 'object') return lostWith[filter.lose] ?? 0;
		return filter === 'no-holder' ? noHolder : oneHolder;
	};
	const rows = summary.deadlines.map((deadline) => {
		const isWanted = only === undefined || only === deadline.index;
		return { deadline: deadline.index, count: isWanted ? countMatches(deadline) : 0, sectors: [] as number[] };
	});
	const matches = (node: number, storage: number): boolean => {
		if (filter === 'no-holder') return node === NONE;
		if (node === NONE) return false;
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
