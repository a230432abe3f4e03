/**
 * A chain node announces which partitions are due, and retracts that with a tombstone. This file keeps a log of those
 * signed statements for each challenge, so that sync can serve them to peers that missed them. announcements.ts asks
 * `isAdmissible` before it applies a statement, and calls `storeStatement` afterwards.
 *
 * Invariant: the stored set does not depend on the order of arrival. Otherwise two nodes would keep finding that their
 * digests differ. So of an author's statements with the same content, the newest stays. If an author exceeds its quota,
 * the statements with the lowest identities stay. An identity is a hash, so every node picks the same ones.
 */

import { encodeCbor } from '../../codec/cbor.ts';
import { challengeKey, sha256Hex } from '../../codec/mesh/work-id.ts';
import type { NodeId, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { ChallengeKey } from '../../domain/work.ts';
import { isNewer } from '../membership/index.ts';
import { del, ignore, keys, put, type Runtime, SortedMap, type StatementOf, writeStatement } from '../runtime/index.ts';
import { byChallenge, itemsOf } from './partitions.ts';
import { dropAnnouncer } from './retention.ts';
import type { Tables, Usage, Uses } from './state.ts';

/** Announcements and tombstones per announcer and challenge: 12 pages for 3,000 partitions, plus some reorgs. */
export const ANNOUNCER_STATEMENTS = 64;

/**
 * A statement's identity is a hash of its content followed by a hash of its version, with these lengths in hex digits.
 */
const CONTENT_CHARS = 10;
const VERSION_CHARS = 6;

type LoggedStatement = StatementOf<'ann'> | StatementOf<'tomb'>;

type ChallengeLog = SortedMap<string, LoggedStatement>;

/** False if a newer version is stored, or if the statement would be evicted at once. */
export function isAdmissible(
	state: Uses<'announcements'>,
	statement: LoggedStatement,
	works: readonly WorkId[],
): boolean {
	const log = state.announcements.statements.get(keyOf(state, statement));
	if (log === undefined) return true;
	const identity = identityOf(statement, works);
	const duplicate = sameContent(log, statement, identity);
	if (duplicate !== undefined) return isNewer(statement.envelope, duplicate.envelope);
	if (identityToEvict(log, statement.envelope.from, identity) !== identity) return true;
	ignore(state, 'too-many-announcements');
	return false;
}

/** Stores an admissible statement. If that evicts another one, the evicted statement's effects are undone. */
export function storeStatement(
	state: Tables,
	usage: Usage,
	statement: LoggedStatement,
	works: readonly WorkId[],
): void {
	const key = keyOf(state, statement);
	// Statements are deleted with the last partition of their challenge. Without a partition, this one would leak.
	const hasPartition =
		works.some((id) => state.partitions.get(id)?.item.key === key) || byChallenge(state.partitions).has(key);
	if (!hasPartition) return;
	const identity = identityOf(statement, works);
	const log = state.announcements.statements.obtain(key, () => new SortedMap());
	const duplicate = sameContent(log, statement, identity);
	const evictedIdentity = duplicate === undefined ? identityToEvict(log, statement.envelope.from, identity) : undefined;
	log.set(identity, statement);
	put(state, keys.announcement(key, identity), writeStatement(statement));
	if (duplicate !== undefined) drop(state, key, log, duplicate.identity);
	if (evictedIdentity === undefined) return;
	const evicted = log.get(evictedIdentity);
	drop(state, key, log, evictedIdentity);
	ignore(state, 'too-many-announcements');
	if (evicted !== undefined) undoStatement(state, usage, log, evicted);
}

function keyOf(state: Runtime, { envelope }: LoggedStatement): ChallengeKey {
	return challengeKey(state.config.network, envelope.body.challenge);
}

function identityOf({ envelope }: LoggedStatement, works: readonly WorkId[]): string {
	const { from, kind, incarnation, sequence } = envelope;
	const content = sha256Hex(encodeCbor([from, kind, works])).slice(0, CONTENT_CHARS);
	return content + sha256Hex(encodeCbor([incarnation, sequence])).slice(0, VERSION_CHARS);
}

/** The stored statement in which the same author says the same, in whichever version. */
function sameContent(
	log: ChallengeLog,
	{ envelope: { from, kind } }: LoggedStatement,
	identity: string,
): { readonly identity: string; readonly envelope: LoggedStatement['envelope'] } | undefined {
	const content = identity.slice(0, CONTENT_CHARS);
	for (const [other, { envelope }] of log) {
		if (other.startsWith(content) && envelope.from === from && envelope.kind === kind)
			return { identity: other, envelope };
	}
	return undefined;
}

/**
 * The identity to evict when this one is added: its author's highest if over quota, or else that of the largest author
 * if the log is full.
 */
function identityToEvict(log: ChallengeLog, from: NodeId, identity: string): string | undefined {
	const byAuthor = new SortedMap<NodeId, string[]>();
	for (const [other, { envelope }] of log) byAuthor.obtain(envelope.from, () => []).push(other);
	const ofAuthor = byAuthor.obtain(from, () => []);
	ofAuthor.push(identity);
	if (ofAuthor.length > ANNOUNCER_STATEMENTS) return highest(ofAuthor);
	if (log.size < limits.challengeStatements) return undefined;
	let ofLargestAuthor: readonly string[] = [];
	for (const identities of byAuthor.values())
		if (identities.length >= ofLargestAuthor.length) ofLargestAuthor = identities;
	return highest(ofLargestAuthor);
}

function highest(identities: readonly string[]): string | undefined {
	return [...identities].sort().at(-1);
}

function drop(state: Runtime, key: ChallengeKey, log: ChallengeLog, identity: string): void {
	log.delete(identity);
	del(state, keys.announcement(key, identity));
}

/** Removes the author from the partitions that none of its remaining statements name. */
function undoStatement(state: Tables, usage: Usage, log: ChallengeLog, evicted: LoggedStatement): void {
	const { from, kind } = evicted.envelope;
	const stillNamed = new Set(
		log.values().flatMap((other) => (other.envelope.from === from ? idsIn(state, other) : [])),
	);
	for (const id of idsIn(state, evicted)) {
		const partition = state.partitions.get(id);
		if (partition === undefined || stillNamed.has(id)) continue;
		if (kind === 'tomb') partition.tombstones.delete(from);
		else dropAnnouncer(state, usage, partition, from, 'too-many-announcements');
	}
	state.dirty = true;
}

function idsIn(state: Uses<'partitions'>, { envelope }: LoggedStatement): readonly WorkId[] {
	if (envelope.kind === 'tomb') return envelope.body.works;
	return itemsOf(state, envelope.body.challenge, envelope.body.items).map(({ id }) => id);
}
