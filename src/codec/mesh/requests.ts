/**
 * The extension statements about proofs that miner software requests through an adapter. The node that got the calls
 * publishes its open requests, and the time that their callers have left. A prover publishes the sectors that it cannot
 * get. Each statement is a complete list, and replaces its author's previous one.
 */
import { deadlineIndex, epoch, partitionIndex } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { WorkItem } from '../../domain/work.ts';
import { encodeMeshBitfield } from '../chain/rle-plus.ts';
import { type Extension, extensionData } from './extension.ts';
import { PARTITION_SECTORS } from './result.ts';
import { CHALLENGE_FIELDS } from './vanilla.ts';
import * as wire from './wire.ts';
import { workItem } from './work-id.ts';

export const OPEN_REQUESTS_KEY = 'requests/open';
/** A separate statement, because the format of an open request has no room for further fields. */
export const TIME_LEFT_KEY = 'requests/time-left';
export const UNREADABLE_KEY = 'requests/unreadable';

/** A mesh without a chain node knows no epoch, so these statements are replaced instead of expiring. */
const NEVER = epoch(2 ** 32);
/** This many hex digits fit in a safe integer. */
const NONCE_DIGITS = 13;
/** The work id and CBOR headers of one entry. */
const ENTRY_BYTES = 40;

export type OpenRequest = wire.Value<typeof OPEN_REQUEST>;
const OPEN_REQUEST = wire.tuple({
	...CHALLENGE_FIELDS,
	sectorCount: wire.integer(1, limits.manifestSectors),
	sectorRoot: wire.hash,
	/** The requester serves the vanilla proofs. */
	supplied: wire.boolean,
});
export const { encode: encodeOpenRequests, decode: decodeOpenRequests } = listing(OPEN_REQUESTS_KEY, OPEN_REQUEST);

/** The time that a request's caller had left when the statement was made. */
const TIME_LEFT = wire.tuple({ work: wire.work, ms: wire.integer(0, limits.requestMs) });
export const { encode: encodeTimeLeft, decode: decodeTimeLeft } = listing(TIME_LEFT_KEY, TIME_LEFT);

/** The sectors of a request that a prover reports as unreadable. Empty if it failed to get some and is still trying. */
export type Unreadable = wire.Value<typeof UNREADABLE>;
const UNREADABLE = wire.tuple({ work: wire.work, sectors: PARTITION_SECTORS });
const REPORTS = listing(UNREADABLE_KEY, UNREADABLE);
export const decodeUnreadable = REPORTS.decode;

/** Omits entries that do not fit. They follow when the requests before them are withdrawn. */
export function encodeUnreadable(reports: readonly Unreadable[]): Extension {
	let room = limits.extensionBytes - ENTRY_BYTES;
	const fitting = reports.slice(0, limits.openRequests).filter(({ sectors }) => {
		room -= ENTRY_BYTES + encodeMeshBitfield(sectors).length;
		return room >= 0;
	});
	return REPORTS.encode(fitting);
}

/**
 * Turns a request into a work item, which provers lease like a partition. A request names no deadline, so all epochs
 * are 0. The id covers only what to prove, so equal requests to different nodes share one proof.
 *
 * The requests for the partitions of one deadline differ only in their sectors, which the challenge key does not cover.
 * So we take the nonce from the hash of the sectors, which gives each request its own key.
 */
export function requestItem(network: string, request: Omit<OpenRequest, 'supplied'>): WorkItem {
	const { miner, proofType, randomness, sectorCount, sectorRoot } = request;
	const nonce = Number.parseInt(sectorRoot.slice(0, NONCE_DIGITS), 16);
	const none = epoch(0);
	const undated = { periodStart: none, deadline: deadlineIndex(0), challenge: none, open: none, close: none };
	return workItem(
		network,
		{ kind: 'request', nonce, miner, ...undated, randomness, proofType },
		{ partition: partitionIndex(0), sectorCount, sectorRoot },
	);
}

interface Listing<T> {
	readonly encode: (entries: readonly T[]) => Extension;
	/** A missing or malformed statement has no entries. */
	readonly decode: (extension: Extension | undefined) => readonly T[];
}

function listing<T>(key: string, entry: wire.Format<T>): Listing<T> {
	const { encode, decode } = extensionData(key, wire.list(entry, limits.openRequests));
	/** The core reads these statements each time that its rules run, so each is decoded only once. */
	const decoded = new WeakMap<Extension, readonly T[]>();
	return {
		encode: (entries) => ({ key, expires: NEVER, data: encode(entries) }),
		decode(extension) {
			if (extension === undefined) return [];
			return decoded.getOrInsertComputed(extension, () => decode(extension.data) ?? []);
		},
	};
}
