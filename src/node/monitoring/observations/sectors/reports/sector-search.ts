/**
 * Answers the queries behind `poster-node sectors`: which sectors have too few copies, and where a sector is stored.
 *
 * Invariant: the answers come from the state and inventories that the chain node already has. No disk is read.
 *
 * Example: sector 7 is on a disk of node a, which node b mounts. `locateSector` gives two holders but one copy. The
 * filters `one-holder` and `{ lose: 'a' }` select the sector. `{ lose: 'b' }` does not, because a could still serve it.
 */
import { limits } from '../../../../../domain/limits.ts';
import type { Clock } from '../../../../../ports/clock.ts';
import type { RequestOf, ResponseOf } from '../../../../base/messaging/fields.ts';
import type { Coverage, MinerState, MinerSummary } from '../api.ts';
import { type Copies, NONE, type PageCopies, SEVERAL } from '../copies/copies.ts';
import { forEachLive, type Visit } from '../copies/live-sectors.ts';
import type { LOCATE, SELECT } from '../wire.ts';
import { sectorsLostWithMachine } from './holders.ts';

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
	const countMatches = (counts: Coverage): number => {
		if (typeof filter === 'object') return sectorsLostWithMachine(counts, filter.lose);
		return filter === 'no-holder' ? counts.noHolder : counts.oneHolder;
	};
	const rows = summary.deadlines.map((deadline) => {
		const isWanted = only === undefined || only === deadline.index;
		return { deadline: deadline.index, count: isWanted ? countMatches(deadline) : 0, sectors: [] as number[] };
	});
	const { machines } = copies;
	const matches = ({ node, storage, needed }: PageCopies, offset: number): boolean => {
		if (filter === 'no-holder') return node[offset] === NONE;
		if (node[offset] === NONE) return false;
		if (filter === 'one-holder') return storage[offset] !== SEVERAL;
		return machines.namesIn(needed[offset] as number).includes(filter.lose);
	};
	let room = countsOnly ? 0 : limits.sectorsListed;
	const deadlines = state.deadlines.filter(({ index }) => rows[index]?.count !== 0);
	const visit: Visit = (sector, deadline, _partition, page, offset) => {
		if (matches(page, offset) && room-- > 0) rows[deadline]?.sectors.push(sector);
	};
	const copiesIn = (page: number): PageCopies => copies.page(page, machines);
	await forEachLive(clock, { ...state, deadlines }, copiesIn, visit, () => room <= 0);
	for (const { sectors } of rows) sectors.sort((a, b) => a - b);
	return rows.filter(({ count }) => count > 0);
}

type Location = ResponseOf<typeof LOCATE>[number];

export function locateSector({ deadlines }: MinerState, copies: Copies, sector: number): Location {
	const stored = { copies: copies.count(sector), holders: copies.of(sector) };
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
