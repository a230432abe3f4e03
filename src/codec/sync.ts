/** Anti-entropy messages. Protocol version 2 appends the extensions to the digest and the pull of version 1. */
import { actorId } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import type {
	ChallengeDigest,
	ChallengePull,
	Digest,
	ExtensionsDigest,
	ExtensionsPull,
	HoldingsKnown,
	Pull,
} from '../domain/sync.ts';
import { cborBytes, cborInteger, cborList, cborTuple, decodeCbor, encodeCbor } from './cbor.ts';
import { readExtensionKey } from './extension.ts';
import {
	cborAscending,
	cborBoolean,
	cborChallengeKey,
	cborHash,
	cborNodeId,
	cborShortHash,
	cborWorkId,
	hexBytes,
	U32_MAX,
	U53_MAX,
} from './mesh-cbor.ts';

export interface PullAnswer {
	/** Signed envelopes, each with the time since the responder received it. */
	readonly statements: readonly { readonly bytes: Uint8Array; readonly ageMs: number }[];
	/** The signed roster file, when asked for. */
	readonly roster: Uint8Array | null;
	/** True if the response was truncated. */
	readonly more: boolean;
}

export function encodeDigest(digest: Digest): Uint8Array {
	return encodeCbor([
		digest.rosterVersion,
		hexBytes(digest.rosterHash),
		digest.records.map(({ node, incarnation, sequence }) => [node, incarnation, sequence]),
		hexBytes(digest.holdings),
		digest.challenges.map((known) => [
			hexBytes(known.key),
			hexBytes(known.announcements),
			hexBytes(known.results),
			hexBytes(known.submissions),
			hexBytes(known.refusals),
		]),
		...(digest.extensions ? [digest.extensions.map(({ author, hash }) => [author, hexBytes(hash)])] : []),
	]);
}

/** Throws `bad-cbor`. */
export function decodeDigest(bytes: Uint8Array): Digest {
	const [version, hash, records, holdings, challenges, extensions] = versionedTuple(
		decodeCbor(bytes, limits.digestBytes, 'digest'),
		5,
		'digest',
	);
	return {
		rosterVersion: cborInteger(version, 0, U32_MAX, 'roster version'),
		rosterHash: cborHash(hash, 'roster hash'),
		records: cborAscending(records, limits.rosterPeers, 'records', readRecordVersion, ({ node }) => node),
		holdings: cborHash(holdings, 'holdings'),
		challenges: cborAscending(challenges, limits.openChallenges, 'challenges', readChallengeDigest, ({ key }) => key),
		...readExtensions(extensions, readExtensionsDigest),
	};
}

export function encodePull(pull: Pull): Uint8Array {
	return encodeCbor([
		pull.roster,
		pull.records,
		pull.holdings?.map(({ node, miner, incarnation, sequence }) => [node, miner, incarnation, sequence]) ?? null,
		pull.challenges.map((known) => [
			hexBytes(known.key),
			known.announcements.map(hexBytes),
			known.results.map(({ work, hash }) => [hexBytes(work), hexBytes(hash)]),
			known.submissions.map(hexBytes),
			known.refusals.map(hexBytes),
		]),
		...(pull.extensions ? [pull.extensions.map(extensionsPullTuple)] : []),
	]);
}

/** Throws `bad-cbor`. */
export function decodePull(bytes: Uint8Array): Pull {
	const [roster, records, holdings, challenges, extensions] = versionedTuple(
		decodeCbor(bytes, limits.pullBytes, 'pull'),
		4,
		'pull',
	);
	return {
		roster: cborBoolean(roster, 'roster'),
		records: cborAscending(
			records,
			limits.rosterPeers,
			'records',
			(v) => cborNodeId(v, 'node'),
			(node) => node,
		),
		holdings: holdings === null ? null : cborList(holdings, limits.holdingsKnown, 'holdings').map(readHoldingsKnown),
		challenges: cborAscending(challenges, limits.openChallenges, 'challenges', readChallengePull, ({ key }) => key),
		...readExtensions(extensions, readExtensionsPull),
	};
}

export function encodePullAnswer({ statements, roster, more }: PullAnswer): Uint8Array {
	return encodeCbor([statements.map(({ bytes, ageMs }) => [bytes, ageMs]), roster, more]);
}

/** Throws `bad-cbor`. */
export function decodePullAnswer(bytes: Uint8Array): PullAnswer {
	const [statements, roster, more] = cborTuple(
		decodeCbor(bytes, limits.pullAnswerBytes, 'pull answer'),
		3,
		'pull answer',
	);
	return {
		statements: cborList(statements, limits.pullAnswerStatements, 'statements').map((entry) => {
			const [envelope, ageMs] = cborTuple(entry, 2, 'statement');
			return {
				bytes: cborBytes(envelope, 1, limits.gossipBytes, 'envelope'),
				ageMs: cborInteger(ageMs, 0, U53_MAX, 'age'),
			};
		}),
		roster: roster === null ? null : cborBytes(roster, 1, limits.rosterBytes, 'roster'),
		more: cborBoolean(more, 'more'),
	};
}

/** A version 1 tuple of `length` fields, or a version 2 tuple with one more. */
function versionedTuple(value: unknown, length: number, what: string): readonly unknown[] {
	return cborTuple(value, Array.isArray(value) && value.length > length ? length + 1 : length, what);
}

function readExtensions<T extends { readonly author: string }>(
	value: unknown,
	read: (entry: unknown) => T,
): { readonly extensions?: readonly T[] } {
	if (value === undefined) return {};
	return { extensions: cborAscending(value, limits.rosterPeers, 'extensions', read, ({ author }) => author) };
}

function readExtensionsDigest(value: unknown): ExtensionsDigest {
	const [author, hash] = cborTuple(value, 2, 'extensions digest');
	return { author: cborNodeId(author, 'author'), hash: cborHash(hash, 'extensions hash') };
}

function extensionsPullTuple({ author, known }: ExtensionsPull): readonly unknown[] {
	return [author, known.map(({ key, incarnation, sequence }) => [key, incarnation, sequence])];
}

function readExtensionsPull(value: unknown): ExtensionsPull {
	const [author, known] = cborTuple(value, 2, 'extensions pull');
	return {
		author: cborNodeId(author, 'author'),
		known: cborList(known, limits.authorExtensions, 'extension versions').map((entry) => {
			const [key, incarnation, sequence] = cborTuple(entry, 3, 'extension version');
			return {
				key: readExtensionKey(key),
				incarnation: cborInteger(incarnation, 0, U32_MAX, 'incarnation'),
				sequence: cborInteger(sequence, 0, U53_MAX, 'sequence'),
			};
		}),
	};
}

function readRecordVersion(value: unknown): Digest['records'][number] {
	const [node, incarnation, sequence] = cborTuple(value, 3, 'record version');
	return {
		node: cborNodeId(node, 'node'),
		incarnation: cborInteger(incarnation, 0, U32_MAX, 'incarnation'),
		sequence: cborInteger(sequence, 0, U53_MAX, 'sequence'),
	};
}

function readChallengeDigest(value: unknown): ChallengeDigest {
	const [key, announcements, results, submissions, refusals] = cborTuple(value, 5, 'challenge digest');
	return {
		key: cborChallengeKey(key),
		announcements: cborHash(announcements, 'announcements'),
		results: cborHash(results, 'results'),
		submissions: cborHash(submissions, 'submissions'),
		refusals: cborHash(refusals, 'refusals'),
	};
}

function readHoldingsKnown(value: unknown): HoldingsKnown {
	const [node, miner, incarnation, sequence] = cborTuple(value, 4, 'holdings version');
	return {
		node: cborNodeId(node, 'node'),
		miner: actorId(cborInteger(miner, 0, U53_MAX, 'miner')),
		incarnation: cborInteger(incarnation, 0, U32_MAX, 'incarnation'),
		sequence: cborInteger(sequence, 0, U53_MAX, 'sequence'),
	};
}

function readChallengePull(value: unknown): ChallengePull {
	const [key, announcements, results, submissions, refusals] = cborTuple(value, 5, 'challenge pull');
	const hashes = (list: unknown, maxLength: number, what: string): readonly string[] =>
		cborAscending(
			list,
			maxLength,
			what,
			(hash) => cborShortHash(hash, what),
			(hash) => hash,
		);
	return {
		key: cborChallengeKey(key),
		announcements: hashes(announcements, limits.challengeStatements, 'announcements'),
		results: cborAscending(results, limits.challengeWorks, 'results', readKnownResult, ({ work }) => work),
		submissions: hashes(submissions, limits.challengeSubmissions, 'submissions'),
		refusals: hashes(refusals, limits.challengeRefusals, 'refusals'),
	};
}

function readKnownResult(value: unknown): ChallengePull['results'][number] {
	const [work, hash] = cborTuple(value, 2, 'known result');
	return { work: cborWorkId(work, 'work id'), hash: cborShortHash(hash, 'result hash') };
}
