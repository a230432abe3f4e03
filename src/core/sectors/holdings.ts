/**
 * Tracks which member stores which sectors. Provers ask `holdingsOf` and `holdersOf` where to fetch a vanilla proof,
 * and whose word they need before they skip a sector.
 *
 * A member publishes its holdings for a miner in one of two forms (own-holdings.ts). A HOLD statement lists all its
 * sectors. If they do not fit in one, they are split into pages, each of which is an extension statement. Whichever
 * form the member published last applies.
 */

import { intersectPages } from '../../codec/mesh/holdings-page.ts';
import type { Bitfield } from '../../domain/bitfield.ts';
import type { ActorId, NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { extensionsWith } from '../extensions/index.ts';
import { hasRole, isNewer, membersWith } from '../membership/index.ts';
import {
	del,
	derived,
	epochNow,
	grouped,
	ignore,
	isEpochReached,
	keys,
	put,
	type StatementOf,
	writeStatement,
} from '../runtime/index.ts';
import type { Uses } from './state.ts';

export type HoldingsContext = Uses<'roster' | 'extensions' | 'holdings'>;

/** Holdings may list millions of sectors, so callers only intersect them with the sectors of a partition. */
export type SectorSet = Pick<Bitfield, 'intersect'>;

/** One member's pages for one miner, by page index. */
type Pages = ReadonlyMap<number, StatementOf<'ext'>['envelope']>;

/** `holdings/miner/page index`. */
const PAGE_KEY = /^holdings\/(\d+)\/(\d+)$/;

interface PagedHoldings extends SectorSet {
	readonly pages: Pages;
	/** The HOLD that all of the pages are newer than. */
	readonly hold: StatementOf<'hold'> | undefined;
}

/** The member's sectors of the miner, or null if it has published none within `limits.holdingsEpochs`. */
export function holdingsOf(state: HoldingsContext, id: NodeId, miner: ActorId): SectorSet | null {
	if (!hasRole(state, id, 'storage', miner)) return null;
	if (id === state.config.self) return state.holdings.own.get(miner) ?? null;
	const paged = pagedHoldings(state, id, miner);
	if (paged !== null) return paged;
	const envelope = state.holdings.statements.get(`${id}/${miner}`)?.envelope;
	if (envelope === undefined) return null;
	// A statement made before its author knew the epoch ages from the first epoch known here.
	const publishedAt = envelope.epoch >= 0 ? envelope.epoch : state.holdings.datedFrom;
	const isOld = publishedAt !== null && isEpochReached(state, publishedAt + limits.holdingsEpochs + 1);
	return isOld ? null : envelope.body.sectors;
}

export interface Listing {
	readonly id: NodeId;
	/** Those of the sectors that the member's holdings list. Null if its holdings are unknown. */
	readonly listed: Bitfield | null;
}

interface Listings {
	/** Every storage member of the miner, by node id. */
	readonly all: readonly Listing[];
	/** Those that list any of the sectors. */
	readonly holders: readonly NodeId[];
}

/** A cache outside the state: the last result of `listingsOf` for these sectors, with all that it depends on. */
const listingsCache = new WeakMap<Bitfield, Listings & { readonly inputs: readonly unknown[] }>();
const byMiner = grouped(({ envelope }: StatementOf<'hold'>) => envelope.body.miner);

/**
 * Each run of the rules asks this for every partition with missing sectors. With 200 members, that would take most of a
 * node's CPU time, so the answer is cached.
 */
export function listingsOf(state: HoldingsContext, miner: ActorId, sectors: Bitfield): Listings {
	const holds = byMiner(state.holdings.statements).get(miner)?.values();
	const pages = extensionsWith(state, 'holdings/');
	// Holdings expire with the epoch.
	const inputs = [miner, holds, pages, state.holdings.own.get(miner), state.roster.roster, epochNow(state)];
	const cached = listingsCache.get(sectors);
	if (cached?.inputs.every((input, i) => input === inputs[i])) return cached;
	const all = membersWith(state, 'storage', miner).map((id) => ({
		id,
		listed: holdingsOf(state, id, miner)?.intersect(sectors) ?? null,
	}));
	const listings = { inputs, all, holders: all.filter(listsAny).map(({ id }) => id) };
	listingsCache.set(sectors, listings);
	return listings;
}

/** The storage members whose holdings list any of the sectors, by node id. */
export function holdersOf(state: HoldingsContext, miner: ActorId, sectors: Bitfield): readonly NodeId[] {
	return sectors.size === 0 ? [] : listingsOf(state, miner, sectors).holders;
}

export function listsAny({ listed }: Listing): boolean {
	return listed !== null && listed.size > 0;
}

/** A cache outside the state, keyed by all of a member's pages for one miner. */
const pagedCache = new WeakMap<Pages, PagedHoldings>();

export const pagesByMiner = derived((statements: readonly StatementOf<'ext'>[]): ReadonlyMap<number, Pages> => {
	const miners = new Map<number, Map<number, StatementOf<'ext'>['envelope']>>();
	for (const { envelope } of statements) {
		const match = PAGE_KEY.exec(envelope.body.key);
		if (match === null) continue;
		miners.getOrInsert(Number(match[1]), new Map()).set(Number(match[2]), envelope);
	}
	return miners;
});

/** Returns the pages that the member published after its last HOLD, or null if there are none. */
export function pagedHoldings(
	state: Uses<'extensions' | 'holdings'>,
	id: NodeId,
	miner: ActorId,
): PagedHoldings | null {
	const extensions = state.extensions.get(id);
	const allPages = extensions && pagesByMiner(extensions).get(miner);
	if (allPages === undefined) return null;
	const hold = state.holdings.statements.get(`${id}/${miner}`);
	let paged = pagedCache.get(allPages);
	if (paged === undefined || paged.hold !== hold) {
		const pages = new Map([...allPages].filter(([, page]) => hold === undefined || isNewer(page, hold.envelope)));
		paged = { pages, hold, intersect: cachedLookup(pages) };
		pagedCache.set(allPages, paged);
	}
	return paged.pages.size > 0 ? paged : null;
}

/** The rules look up the same manifest in every run, which would take tens of milliseconds with 100 members. */
function cachedLookup(pages: Pages): SectorSet['intersect'] {
	const results = new WeakMap<Bitfield, Bitfield>();
	const data = new Map([...pages].map(([index, { body }]) => [index, body.data]));
	return (sectors) => results.getOrInsertComputed(sectors, () => intersectPages(data, sectors));
}

/** Applies a HOLD statement. Returns true if its author gained sectors. The roster bounds the number of statements. */
export function onHoldings(state: Uses<'roster' | 'holdings'>, statement: StatementOf<'hold'>): boolean {
	const { envelope } = statement;
	const { miner } = envelope.body;
	if (!hasRole(state, envelope.from, 'storage', miner)) {
		ignore(state, 'holdings-without-role');
		return false;
	}
	const key = `${envelope.from}/${miner}`;
	const previous = state.holdings.statements.get(key);
	if (previous !== undefined && !isNewer(envelope, previous.envelope)) {
		ignore(state, 'stale-holdings');
		return false;
	}
	if (totalRunsWith(state, envelope.from, envelope.body) > limits.holdingsRuns) {
		ignore(state, 'too-many-holdings');
		return false;
	}
	state.holdings.statements.set(key, statement);
	put(state, keys.holdings(envelope.from, miner), writeStatement(statement));
	// A node that lost its store receives the statements of its previous run, which may be outdated.
	if (envelope.from === state.config.self) state.holdings.renewedAt = null;
	state.dirty = true;
	return previous === undefined || !envelope.body.sectors.isSubsetOf(previous.envelope.body.sectors);
}

/** Call after an extension was stored. Returns true if it is a holdings page, so its author may have gained sectors. */
export function onHoldingsPage(state: Uses<'holdings'>, { from, body }: StatementOf<'ext'>['envelope']): boolean {
	if (!PAGE_KEY.test(body.key)) return false;
	if (from === state.config.self) state.holdings.renewedAt = null;
	return true;
}

/** The number of bitfield runs in all of the member's HOLD statements if this one is stored. */
export function totalRunsWith(
	state: Uses<'holdings'>,
	from: NodeId,
	{ miner, sectors }: StatementOf<'hold'>['envelope']['body'],
): number {
	const stored = byAuthor(state.holdings.statements).get(from)?.values() ?? [];
	const ofOtherMiners = stored.map(({ envelope }) => envelope.body).filter((body) => body.miner !== miner);
	return ofOtherMiners.reduce((runs, body) => runs + body.sectors.runCount, sectors.runCount);
}

const byAuthor = grouped(({ envelope }: StatementOf<'hold'>) => envelope.from);

/** After a roster change, discards the holdings of members that lost the storage role for a miner. */
export function pruneHoldings(state: Uses<'roster' | 'holdings'>): void {
	state.holdings.renewedAt = null;
	for (const [key, { envelope }] of state.holdings.statements) {
		const { from, body } = envelope;
		if (hasRole(state, from, 'storage', body.miner)) continue;
		state.holdings.statements.delete(key);
		del(state, keys.holdings(from, body.miner));
	}
}
