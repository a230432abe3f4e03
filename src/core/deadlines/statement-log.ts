/**
 * Stores signed announcements and tombstones, so that sync can serve them to peers that missed them.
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
import type { Usage, Uses } from './state.ts';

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
	const known = state.announcements.statements.get(keyOf(state, statement));
	if (known === undefined) return true;
	const identity = identityOf(statement, works);
	const earlier = sameContent(known, statement, identity);
	if (earlier !== undefined) return isNewer(statement.envelope, earlier[1].envelope);
	if (evictedBy(known, statement.envelope.from, identity) !== identity) return true;
	ignore(state, 'too-many-announcements');
	return false;
}

/** Stores an admissible statement. If that evicts another one, the evicted statement's effects are undone. */
export function storeStatement(
	state: Uses<'partitions' | 'retired' | 'announcements' | 'manifests'>,
	usage: Usage,
	statement: LoggedStatement,
	works: readonly WorkId[],
): void {
	const key = keyOf(state, statement);
	// Statements are deleted with the last partition of their challenge. Without a partition, this one would leak.
	const isAnchored =
		works.some((id) => state.partitions.get(id)?.item.key === key) || byChallenge(state.partitions).has(key);
	if (!isAnchored) return;
	const identity = identityOf(statement, works);
	const known = state.announcements.statements.obtain(key, () => new SortedMap());
	const earlier = sameContent(known, statement, identity);
	const surplus = earlier === undefined ? evictedBy(known, statement.envelope.from, identity) : undefined;
	known.set(identity, statement);
	put(state, keys.announcement(key, identity), writeStatement(statement));
	if (earlier !== undefined) drop(state, key, known, earlier[0]);
	if (surplus === undefined) return;
	const gone = known.get(surplus);
	drop(state, key, known, surplus);
	ignore(state, 'too-many-announcements');
	if (gone !== undefined) undoStatement(state, usage, known, gone);
}

function keyOf(state: Runtime, { envelope }: LoggedStatement): ChallengeKey {
	return challengeKey(state.config.network, envelope.body.challenge);
}

function identityOf({ envelope }: LoggedStatement, works: readonly WorkId[]): string {
	const { from, kind, incarnation, sequence } = envelope;
	const content = sha256Hex(encodeCbor([from, kind, works])).slice(0, CONTENT_CHARS);
	return content + sha256Hex(encodeCbor([incarnation, sequence])).slice(0, VERSION_CHARS);
}

function sameContent(
	known: ChallengeLog,
	{ envelope }: LoggedStatement,
	identity: string,
): readonly [string, LoggedStatement] | undefined {
	const content = identity.slice(0, CONTENT_CHARS);
	return known
		.entries()
		.find(
			([other, { envelope: theirs }]) =>
				other.startsWith(content) && theirs.from === envelope.from && theirs.kind === envelope.kind,
		);
}

/**
 * The identity to evict when this one is added: its author's highest if over quota, or else that of the largest author
 * if the log is full.
 */
function evictedBy(known: ChallengeLog, from: NodeId, identity: string): string | undefined {
	const byAuthor = new SortedMap<NodeId, string[]>();
	for (const [other, { envelope }] of known) byAuthor.obtain(envelope.from, () => []).push(other);
	const own = byAuthor.obtain(from, () => []);
	own.push(identity);
	if (own.length > ANNOUNCER_STATEMENTS) return highest(own);
	if (known.size < limits.challengeStatements) return undefined;
	let most: readonly string[] = [];
	for (const identities of byAuthor.values()) if (identities.length >= most.length) most = identities;
	return highest(most);
}

function highest(identities: readonly string[]): string | undefined {
	return [...identities].sort().at(-1);
}

function drop(state: Runtime, key: ChallengeKey, known: ChallengeLog, identity: string): void {
	known.delete(identity);
	del(state, keys.announcement(key, identity));
}

/** Removes the author from the partitions that none of its remaining statements name. */
function undoStatement(
	state: Uses<'partitions' | 'retired' | 'announcements' | 'manifests'>,
	usage: Usage,
	known: ChallengeLog,
	gone: LoggedStatement,
): void {
	const { from, kind } = gone.envelope;
	const kept = new Set(known.values().flatMap((other) => (other.envelope.from === from ? idsIn(state, other) : [])));
	for (const id of idsIn(state, gone)) {
		const partition = state.partitions.get(id);
		if (partition === undefined || kept.has(id)) continue;
		if (kind === 'tomb') partition.tombstones.delete(from);
		else dropAnnouncer(state, usage, partition, from, 'too-many-announcements');
	}
	state.dirty = true;
}

function idsIn(state: Uses<'partitions'>, { envelope }: LoggedStatement): readonly WorkId[] {
	if (envelope.kind === 'tomb') return envelope.body.works;
	return itemsOf(state, envelope.body.challenge, envelope.body.items).map(({ id }) => id);
}
