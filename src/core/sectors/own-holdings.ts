/**
 * Tells the mesh which sectors this node stores, so that provers know whom to ask. These holdings are published for
 * each miner when they change, and again before they expire. holdings.ts reads those of the peers.
 *
 * They go out as one HOLD statement if they fit. Larger holdings are split into pages, and only changed pages are sent
 * again.
 */

import { equalBytes } from '../../codec/cbor.ts';
import { minerAddress } from '../../codec/chain/address.ts';
import { encodeMeshBitfield } from '../../codec/chain/rle-plus.ts';
import { encodePages } from '../../codec/mesh/holdings-page.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import { type ActorId, epoch as toEpoch } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { EventOf } from '../api.ts';
import { extensionsOf, publishExtension } from '../extensions/index.ts';
import { publish, selfHasRole, sendsFor } from '../membership/index.ts';
import { clearAlarm, epochNow, ignore, keys, put, raiseAlarm, writeStatement } from '../runtime/index.ts';
import { pagedHoldings, pagesByMiner, totalRunsWith } from './holdings.ts';
import type { Uses } from './state.ts';

type Publishing = Uses<'identity' | 'roster' | 'extensions' | 'holdings'>;

/** Returns true if this node gained sectors. */
export function onOwnHoldings(state: Publishing, { miner, sectors }: EventOf<'holdings'>): boolean {
	const before = state.holdings.own.get(miner);
	setOwnHoldings(state, miner, sectors);
	return before === undefined || !sectors.isSubsetOf(before);
}

/** Returns true if this node gained sectors. */
export function onOwnHoldingsChanged(
	state: Publishing,
	{ miner, added, removed }: EventOf<'holdings-changed'>,
): boolean {
	const before = state.holdings.own.get(miner) ?? Bitfield.empty;
	setOwnHoldings(state, miner, before.subtract(removed).union(added));
	return added.size > 0;
}

function setOwnHoldings(state: Publishing, miner: ActorId, sectors: Bitfield): void {
	state.holdings.own.set(miner, sectors);
	state.dirty = true;
	if (selfHasRole(state, 'storage', miner)) publishHoldings(state, miner, sectors);
	else ignore(state, 'holdings-without-role');
}

/** Holdings may stay unchanged for months, so they are published again halfway to their expiry. */
export function renewHoldings(state: Publishing): void {
	const epoch = epochNow(state);
	if (epoch >= 0) state.holdings.datedFrom ??= epoch;
	if (state.holdings.renewedAt === epoch) return;
	state.holdings.renewedAt = epoch;
	for (const [miner, sectors] of state.holdings.own) {
		if (selfHasRole(state, 'storage', miner)) publishHoldings(state, miner, sectors);
	}
}

function publishHoldings(state: Publishing, miner: ActorId, sectors: Bitfield): void {
	if (publishHold(state, miner, sectors) || publishPages(state, miner, sectors)) {
		clearAlarm(state, 'holdings-too-large', String(miner));
	} else {
		const facts = { miner: minerAddress(miner), sectors: sectors.size, maxPages: limits.holdingsPages };
		raiseAlarm(state, 'holdings-too-large', String(miner), facts);
	}
}

/**
 * True in the first half of a statement's life. One that was published without an epoch is renewed once it is known.
 */
function isFresh(publishedAt: number, epoch: number): boolean {
	return publishedAt < 0 ? epoch < 0 : (epoch - publishedAt) * 2 < limits.holdingsEpochs;
}

/** Publishes a HOLD unless the last one is up to date. Returns false if the sectors do not fit in one. */
function publishHold(state: Uses<'identity' | 'extensions' | 'holdings'>, miner: ActorId, sectors: Bitfield): boolean {
	const { self } = state.config;
	const key = `${self}/${miner}`;
	const isReplacedByPages = pagedHoldings(state, self, miner) !== null;
	const last = isReplacedByPages ? undefined : state.holdings.statements.get(key)?.envelope;
	if (last !== undefined && isFresh(last.epoch, epochNow(state)) && last.body.sectors.equals(sectors)) return true;
	const fits =
		sectors.size <= limits.bitfieldMembers &&
		sectors.runCount <= limits.bitfieldRuns &&
		totalRunsWith(state, self, { miner, sectors }) <= limits.holdingsRuns &&
		encodedBytes(sectors) <= limits.bitfieldBytes;
	if (!fits) return false;
	const statement = { envelope: publish(state, { kind: 'hold', body: { miner, sectors } }), raw: null };
	state.holdings.statements.set(key, statement);
	put(state, keys.holdings(self, miner), writeStatement(statement));
	return true;
}

/** Publishes the pages that changed or are due for renewal. Returns false if this node would have too many. */
function publishPages(state: Publishing, miner: ActorId, sectors: Bitfield): boolean {
	const { self } = state.config;
	let pagesLeft: number = limits.holdingsPages;
	for (const [other, { size }] of pagesByMiner(extensionsOf(state, self))) if (other !== miner) pagesLeft -= size;
	const encoded = pagesOf(sectors);
	if (encoded === null || encoded.size > pagesLeft) return false;
	const pages = new Map(encoded);
	const epoch = epochNow(state);
	// A page needs an expiry epoch. `renewHoldings` publishes it once the epoch is known. A miner without a sender may
	// have no chain node, so its pages cannot wait.
	if (epoch < 0 && sendsFor(state, miner)) return true;
	const published = pagedHoldings(state, self, miner)?.pages;
	// A page that lost its last sector is published empty once and then expires.
	for (const [index, { body }] of published ?? []) {
		if (!pages.has(index) && body.data.length > 0) pages.set(index, new Uint8Array());
	}
	for (const [index, data] of pages) {
		const last = published?.get(index);
		if (last !== undefined && isFresh(last.epoch, epoch) && equalBytes(last.body.data, data)) continue;
		publishExtension(state, {
			key: `holdings/${miner}/${index}`,
			expires: toEpoch(epoch + limits.holdingsEpochs + 1),
			data,
		});
	}
	return true;
}

const encodedLengths = new WeakMap<Bitfield, number>();

/** Cached like `pagesOf`. */
function encodedBytes(sectors: Bitfield): number {
	return encodedLengths.getOrInsertComputed(sectors, () => encodeMeshBitfield(sectors).length);
}

const encodedPages = new WeakMap<Bitfield, ReadonlyMap<number, Uint8Array> | null>();

/** Cached, because encoding visits every sector and `renewHoldings` needs the pages in every epoch. */
function pagesOf(sectors: Bitfield): ReadonlyMap<number, Uint8Array> | null {
	return encodedPages.getOrInsertComputed(sectors, () => encodePages(sectors, limits.holdingsPages));
}
