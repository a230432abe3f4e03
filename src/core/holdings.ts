/**
 * Tracks which member stores which sectors. A node publishes its holdings for a miner as one HOLD statement if they fit,
 * because release 0.1 reads only that form. Larger holdings are published as pages, and only changed pages are sent again.
 * Whichever form the node published last applies.
 */
import { equalBytes } from '../codec/cbor.ts';
import { encodePages, intersectPages } from '../codec/holdings-page.ts';
import { encodeBitfield } from '../codec/rle-plus.ts';
import { Bitfield } from '../domain/bitfield.ts';
import type { Extension } from '../domain/envelope.ts';
import { type ActorId, type NodeId, epoch as toEpoch } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import type { EventOf } from './api.ts';
import { derived } from './derived.ts';
import { extensionsOf, publishExtension } from './extensions.ts';
import { forgetExhausted } from './gather.ts';
import { isNewer, publish } from './identity.ts';
import { keys, writeStatement } from './keys.ts';
import { hasRole, membersWith, selfHasRole } from './members.ts';
import { alarm, clearAlarm, del, ignore, put } from './outbox.ts';
import type { SortedMap } from './sorted-map.ts';
import type { State, StatementOf } from './state.ts';
import { epochNow, isEpochReached } from './wake.ts';

export interface HoldingsSlice {
	/** Newest HOLD of each peer and miner; the key is `peer/miner`. */
	readonly statements: SortedMap<string, StatementOf<'hold'>>;
	readonly own: SortedMap<ActorId, Bitfield>;
	/** First epoch that this life knew. */
	datedFrom: number | null;
	/** Epoch in which the local holdings were last compared with the published ones. Null forces a comparison. */
	renewedAt: number | null;
}

/** Holdings may list millions of sectors, so callers only intersect them with the sectors of a partition. */
export type SectorSet = Pick<Bitfield, 'intersect'>;

/** One member's pages for one miner, by page index. */
type Pages = ReadonlyMap<number, StatementOf<'ext'>['envelope']>;

/** `holdings/miner/page index`. */
const PAGE_KEY = /^holdings\/(\d+)\/(\d+)$/;

export function isHoldingsPage({ key }: Extension): boolean {
	return PAGE_KEY.test(key);
}

interface PagedHoldings extends SectorSet {
	readonly pages: Pages;
	/** The HOLD that all of the pages are newer than. */
	readonly hold: StatementOf<'hold'> | undefined;
}

/** A cache outside the state, keyed by all of a member's pages for one miner. */
const pagedCache = new WeakMap<Pages, PagedHoldings>();

const pagesByMiner = derived((statements: readonly StatementOf<'ext'>[]): ReadonlyMap<number, Pages> => {
	const miners = new Map<number, Map<number, StatementOf<'ext'>['envelope']>>();
	for (const { envelope } of statements) {
		const match = PAGE_KEY.exec(envelope.body.key);
		if (match === null) continue;
		const miner = Number(match[1]);
		miners.set(miner, (miners.get(miner) ?? new Map()).set(Number(match[2]), envelope));
	}
	return miners;
});

/** Returns the pages that the member published after its last HOLD, or null if there are none. */
function pagedHoldings(state: State, id: NodeId, miner: ActorId): PagedHoldings | null {
	const extensions = state.extensions.get(id);
	const all = extensions && pagesByMiner(extensions).get(miner);
	if (all === undefined) return null;
	const hold = state.holdings.statements.get(`${id}/${miner}`);
	let paged = pagedCache.get(all);
	if (paged === undefined || paged.hold !== hold) {
		const pages = new Map([...all].filter(([, page]) => hold === undefined || isNewer(page, hold.envelope)));
		paged = { pages, hold, intersect: cachedLookup(pages) };
		pagedCache.set(all, paged);
	}
	return paged.pages.size > 0 ? paged : null;
}

/** The rules look up the same manifest in every round, which would take tens of milliseconds with 100 members. */
function cachedLookup(pages: Pages): SectorSet['intersect'] {
	const results = new WeakMap<Bitfield, Bitfield>();
	return (sectors) => {
		const listed = results.get(sectors) ?? intersectPages((index) => pages.get(index)?.body.data, sectors);
		results.set(sectors, listed);
		return listed;
	};
}

/** Sectors of the miner that the member told of within the last 7 days, null when it told nothing that counts. */
export function holdingsOf(state: State, id: NodeId, miner: ActorId): SectorSet | null {
	if (!hasRole(state, id, 'storage', miner)) return null;
	if (id === state.config.self) return state.holdings.own.get(miner) ?? null;
	const paged = pagedHoldings(state, id, miner);
	if (paged !== null) return paged;
	const envelope = state.holdings.statements.get(`${id}/${miner}`)?.envelope;
	if (envelope === undefined) return null;
	// What was said before any epoch was known ages from when one was known here.
	const told = envelope.epoch >= 0 ? envelope.epoch : state.holdings.datedFrom;
	const isOld = told !== null && isEpochReached(state, told + limits.holdingsEpochs + 1);
	return isOld ? null : envelope.body.sectors;
}

/** Storage members of the miner whose holdings list any of the sectors, ascending. */
export function holdersOf(state: State, miner: ActorId, sectors: Bitfield): readonly NodeId[] {
	return membersWith(state, 'storage', miner).filter((id) => {
		const held = holdingsOf(state, id, miner);
		return held !== null && held.intersect(sectors).size > 0;
	});
}

/** HOLD of another member: the newest replaces all older ones of the same miner. */
export function onHoldings(state: State, statement: StatementOf<'hold'>): void {
	const { envelope } = statement;
	const { miner } = envelope.body;
	if (!hasRole(state, envelope.from, 'storage', miner)) {
		ignore(state, 'holdings-without-role');
		return;
	}
	const key = `${envelope.from}/${miner}`;
	const known = state.holdings.statements.get(key);
	if (known !== undefined && !isNewer(envelope, known.envelope)) {
		ignore(state, 'stale-holdings');
		return;
	}
	const isFull = known === undefined && state.holdings.statements.size >= limits.holdingsKnown;
	if (isFull || runsWith(state, envelope.from, envelope.body) > limits.holdingsRuns) {
		ignore(state, 'too-many-holdings');
		return;
	}
	state.holdings.statements.set(key, statement);
	put(state, keys.holdings(envelope.from, miner), writeStatement(statement));
	// A node that lost its store receives the statements of its previous run, which may be outdated.
	if (envelope.from === state.config.self) state.holdings.renewedAt = null;
	if (known === undefined || !envelope.body.sectors.isSubsetOf(known.envelope.body.sectors)) {
		forgetExhausted(state, envelope.from);
	}
	state.dirty = true;
}

/** Call after a page was stored. The author may now have sectors that it could not serve before. */
export function onHoldingsPage(state: State, author: NodeId): void {
	forgetExhausted(state, author);
	if (author === state.config.self) state.holdings.renewedAt = null;
}

/** Runs in all that the member tells of its miners, once it tells this. */
function runsWith(state: State, from: NodeId, { miner, sectors }: StatementOf<'hold'>['envelope']['body']): number {
	return state.holdings.statements.values().reduce((runs, { envelope }) => {
		const isKept = envelope.from === from && envelope.body.miner !== miner;
		return isKept ? runs + envelope.body.sectors.runCount : runs;
	}, sectors.runCount);
}

/** The roster changed: what members told of miners that they have no longer to do with is forgotten. */
export function forgetHoldings(state: State): void {
	state.holdings.renewedAt = null;
	for (const [key, { envelope }] of state.holdings.statements) {
		const { from, body } = envelope;
		if (hasRole(state, from, 'storage', body.miner)) continue;
		state.holdings.statements.delete(key);
		del(state, keys.holdings(from, body.miner));
	}
}

export function onOwnHoldings(state: State, miner: ActorId, sectors: Bitfield): void {
	const before = state.holdings.own.get(miner);
	if (before === undefined || !sectors.isSubsetOf(before)) forgetExhausted(state, state.config.self);
	setOwnHoldings(state, miner, sectors);
}

export function onOwnHoldingsChanged(state: State, { miner, added, removed }: EventOf<'holdings-changed'>): void {
	const before = state.holdings.own.get(miner) ?? Bitfield.empty;
	if (added.size > 0) forgetExhausted(state, state.config.self);
	setOwnHoldings(state, miner, before.subtract(removed).union(added));
}

function setOwnHoldings(state: State, miner: ActorId, sectors: Bitfield): void {
	state.holdings.own.set(miner, sectors);
	state.dirty = true;
	if (selfHasRole(state, 'storage', miner)) publishHoldings(state, miner, sectors);
	else ignore(state, 'holdings-without-role');
}

/** Holdings may stay unchanged for months, so they are published again halfway to their expiry. */
export function renewHoldings(state: State): void {
	const epoch = epochNow(state);
	if (epoch >= 0) state.holdings.datedFrom ??= epoch;
	if (state.holdings.renewedAt === epoch) return;
	state.holdings.renewedAt = epoch;
	for (const [miner, sectors] of state.holdings.own) {
		if (selfHasRole(state, 'storage', miner)) publishHoldings(state, miner, sectors);
	}
}

function publishHoldings(state: State, miner: ActorId, sectors: Bitfield): void {
	if (publishHold(state, miner, sectors) || publishPages(state, miner, sectors)) {
		clearAlarm(state, 'holdings-too-large', String(miner));
	} else {
		alarm(state, 'holdings-too-large', String(miner), { sectors: sectors.size, maxPages: limits.holdingsPages });
	}
}

function isFresh(publishedAt: number, epoch: number): boolean {
	return publishedAt < 0 ? epoch < 0 : (epoch - publishedAt) * 2 < limits.holdingsEpochs;
}

/** Publishes a HOLD unless the last one is up to date. Returns false if the sectors do not fit in one. */
function publishHold(state: State, miner: ActorId, sectors: Bitfield): boolean {
	const { self } = state.config;
	const key = `${self}/${miner}`;
	const known = pagedHoldings(state, self, miner) === null ? state.holdings.statements.get(key)?.envelope : undefined;
	if (known !== undefined && isFresh(known.epoch, epochNow(state)) && known.body.sectors.equals(sectors)) return true;
	const fits =
		sectors.size <= limits.bitfieldMembers &&
		sectors.runCount <= limits.bitfieldRuns &&
		runsWith(state, self, { miner, sectors }) <= limits.holdingsRuns &&
		encodeBitfield(sectors).length <= limits.bitfieldBytes;
	if (!fits) return false;
	const statement = { envelope: publish(state, { kind: 'hold', body: { miner, sectors } }), raw: null };
	state.holdings.statements.set(key, statement);
	put(state, keys.holdings(self, miner), writeStatement(statement));
	return true;
}

/** Publishes the pages that changed or are due for renewal. Returns false if this node would have too many. */
function publishPages(state: State, miner: ActorId, sectors: Bitfield): boolean {
	const { self } = state.config;
	let room: number = limits.holdingsPages;
	for (const [other, { size }] of pagesByMiner(extensionsOf(state, self))) if (other !== miner) room -= size;
	const pages = encodePages(sectors, room);
	if (pages === null) return false;
	const epoch = epochNow(state);
	// A page needs an expiry epoch. `renewHoldings` publishes it once the epoch is known.
	if (epoch < 0) return true;
	const published = pagedHoldings(state, self, miner)?.pages;
	// A page that lost its last sector is published empty once and then expires.
	for (const [index, { body }] of published ?? []) {
		if (!pages.has(index) && body.data.length > 0) pages.set(index, new Uint8Array());
	}
	for (const [index, data] of pages) {
		const known = published?.get(index);
		if (known !== undefined && isFresh(known.epoch, epoch) && equalBytes(known.body.data, data)) continue;
		publishExtension(state, {
			key: `holdings/${miner}/${index}`,
			expires: toEpoch(epoch + limits.holdingsEpochs + 1),
			data,
		});
	}
	return true;
}
