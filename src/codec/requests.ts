/** The extension statements of proofs that outside systems request. Each lists all of its author's entries. */
import type { Bitfield } from '../domain/bitfield.ts';
import type { Extension } from '../domain/envelope.ts';
import { isPosterError } from '../domain/errors.ts';
import { actorId, deadlineIndex, epoch, type Hex32, partitionIndex, type WorkId } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import type { SectorChallenge } from '../domain/vanilla.ts';
import type { WorkItem } from '../domain/work.ts';
import { cborInteger, cborList, cborTuple, decodeCbor, encodeCbor } from './cbor.ts';
import {
	cborBitfield,
	cborBoolean,
	cborHash,
	cborRandomness,
	cborWindowProofType,
	cborWorkId,
	hexBytes,
	U53_MAX,
} from './mesh-cbor.ts';
import { PARTITION_BOUNDS } from './result.ts';
import { encodeMeshBitfield } from './rle-plus.ts';
import { workItem } from './work-id.ts';

export const OPEN_REQUESTS_KEY = 'requests/open';
/** A separate statement, because release 0.2 refuses an open request with further fields. */
export const TIME_LEFT_KEY = 'requests/time-left';
export const UNREADABLE_KEY = 'requests/unreadable';

/** A mesh without a chain node knows no epoch, so these statements are replaced instead of expiring. */
const NEVER = epoch(2 ** 32);
/** This many hex digits fit in a safe integer. */
const NONCE_DIGITS = 13;
/** The work id and CBOR headers of one entry. */
const ENTRY_BYTES = 40;

export interface OpenRequest extends SectorChallenge {
	readonly sectorCount: number;
	readonly sectorRoot: Hex32;
	/** The requester serves the vanilla proofs. */
	readonly supplied: boolean;
}

/** The time that a request's caller had left when the statement was made. */
export interface TimeLeft {
	readonly work: WorkId;
	readonly ms: number;
}

/** The sectors of a request that a prover reports as unreadable. Empty if it failed to get some and is still trying. */
export interface Unreadable {
	readonly work: WorkId;
	readonly sectors: Bitfield;
}

/** The id covers only what to prove, so equal requests to any nodes are one item. The nonce gives each its own key. */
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

export function encodeOpenRequests(requests: readonly OpenRequest[]): Extension {
	const entries = requests.map(({ proofType, miner, randomness, sectorCount, sectorRoot, supplied }) => [
		proofType,
		miner,
		hexBytes(randomness),
		sectorCount,
		hexBytes(sectorRoot),
		supplied,
	]);
	return { key: OPEN_REQUESTS_KEY, expires: NEVER, data: encodeCbor(entries) };
}

export function decodeOpenRequests(extension: Extension | undefined): readonly OpenRequest[] {
	return decodeEntries(extension, (entry) => {
		const [proofType, miner, randomness, sectorCount, sectorRoot, supplied] = cborTuple(entry, 6, 'request');
		return {
			proofType: cborWindowProofType(proofType),
			miner: actorId(cborInteger(miner, 0, U53_MAX, 'miner')),
			randomness: cborRandomness(randomness),
			sectorCount: cborInteger(sectorCount, 1, limits.manifestSectors, 'sector count'),
			sectorRoot: cborHash(sectorRoot, 'sector root'),
			supplied: cborBoolean(supplied, 'supplied flag'),
		};
	});
}

export function encodeTimeLeft(times: readonly TimeLeft[]): Extension {
	return { key: TIME_LEFT_KEY, expires: NEVER, data: encodeCbor(times.map(({ work, ms }) => [hexBytes(work), ms])) };
}

export function decodeTimeLeft(extension: Extension | undefined): readonly TimeLeft[] {
	return decodeEntries(extension, (entry) => {
		const [work, ms] = cborTuple(entry, 2, 'time left');
		return { work: cborWorkId(work, 'work id'), ms: cborInteger(ms, 0, limits.requestMs, 'milliseconds') };
	});
}

/** Omits entries that do not fit. They follow when the requests before them are withdrawn. */
export function encodeUnreadable(reports: readonly Unreadable[]): Extension {
	let room = limits.extensionBytes - ENTRY_BYTES;
	const entries = reports.slice(0, limits.openRequests).flatMap(({ work, sectors }) => {
		const bytes = encodeMeshBitfield(sectors);
		room -= ENTRY_BYTES + bytes.length;
		return room < 0 ? [] : [[hexBytes(work), bytes]];
	});
	return { key: UNREADABLE_KEY, expires: NEVER, data: encodeCbor(entries) };
}

export function decodeUnreadable(extension: Extension | undefined): readonly Unreadable[] {
	return decodeEntries(extension, (entry) => {
		const [work, sectors] = cborTuple(entry, 2, 'report');
		return { work: cborWorkId(work, 'work id'), sectors: cborBitfield(sectors, PARTITION_BOUNDS, 'sectors') };
	});
}

/** The rules read every statement in each run. */
const decoded = new WeakMap<Extension, readonly unknown[]>();

/** A missing or malformed statement has no entries. */
function decodeEntries<T>(extension: Extension | undefined, read: (entry: unknown) => T): readonly T[] {
	if (extension === undefined) return [];
	const { key, data } = extension;
	try {
		if (!decoded.has(extension))
			decoded.set(
				extension,
				cborList(decodeCbor(data, limits.extensionBytes, key), limits.openRequests, key).map(read),
			);
	} catch (error) {
		if (!isPosterError(error)) throw error;
		decoded.set(extension, []);
	}
	return decoded.get(extension) as readonly T[];
}
