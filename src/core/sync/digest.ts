/**
 * A digest summarizes what a node knows, so that two nodes can find their differences without sending the data
 * (anti-entropy.ts). It has the version of each member's heartbeat record, and hashes of everything else. A challenge,
 * which is one deadline of one miner, has four: for its announcements, results, messages and refusals.
 */

import type { Envelope } from '../../codec/mesh/envelope.ts';
import type { ChallengeDigest, ChallengePull, Digest } from '../../codec/mesh/sync.ts';
import { textHash } from '../../codec/mesh/work-id.ts';
import type { Hex32 } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { ChallengeKey } from '../../domain/work.ts';
import { isConfirmed, type Partition, partitionsIn, recentPartitions } from '../deadlines/index.ts';
import { digestExtensions } from '../extensions/index.ts';
import { resultsOf } from '../proofs/index.ts';
import { derived, SortedMap, type StatementOf } from '../runtime/index.ts';
import { refusalsOf } from '../sectors/index.ts';
import { awaitsValidation, isAccepted, messagesFor } from '../submission/index.ts';
import { ownRecord } from './heartbeat.ts';
import type { SyncContext, Uses } from './state.ts';

/** A pull names a result or a refusal by this many hex digits of its hash. */
export const SHORT_CHARS = 16;
/** Four hashes per challenge. */
const MAX_CACHED_HASHES = 4 * limits.openChallenges;

export function buildDigest(state: SyncContext): Digest {
	const { rosterVersion, rosterHash, ...others } = summarizeData(state);
	return { rosterVersion, rosterHash, records: recordVersions(state), ...others, extensions: digestExtensions(state) };
}

export function summarizeData(state: SyncContext): Omit<Digest, 'records'> {
	return {
		rosterVersion: state.roster.roster.version,
		rosterHash: state.roster.hash,
		holdings: holdingsHash(state.holdings.statements),
		challenges: digestChallenges(state),
	};
}

const holdingsHash = derived((statements: readonly StatementOf<'hold'>[]) =>
	hashOf(
		statements.map(
			({ envelope: { from, incarnation, sequence, body } }) => `${from}/${body.miner}/${incarnation}/${sequence}`,
		),
	),
);

/** Sorted by node id. */
function recordVersions(state: Uses<'peers' | 'heartbeat'>): Digest['records'] {
	const known: Digest['records'][number][] = [];
	const add = (statement: StatementOf<'rec'> | null): void => {
		if (statement === null) return;
		const { from, incarnation, sequence } = statement.envelope;
		known.push({ node: from, incarnation, sequence });
	};
	const own = ownRecord(state);
	let isOwnAdded = false;
	for (const [id, { record }] of state.peers) {
		if (!isOwnAdded && state.config.self < id) {
			add(own);
			isOwnAdded = true;
		}
		add(record);
	}
	if (!isOwnAdded) add(own);
	return known;
}

/** Cached, because digests are exchanged much more often than they change. */
function digestChallenges(state: SyncContext): readonly ChallengeDigest[] {
	const { digestRevision: revision, sync } = state;
	const open = openChallenges(state);
	const { cachedDigest } = sync;
	const isSame =
		cachedDigest?.revision === revision && isSameList(cachedDigest.challenges, open.keys(), ({ key }) => key);
	if (isSame) return cachedDigest.challenges;
	const challenges = [...open].map(([key, partitions]) => digestOf(state, key, partitions));
	sync.cachedDigest = { revision, challenges };
	return challenges;
}

function isSameList<T, K>(a: readonly T[], b: readonly K[], keyOf: (member: T) => K): boolean {
	return a.length === b.length && a.every((member, i) => keyOf(member) === b[i]);
}

/** A cache outside the state. */
const openCache = new WeakMap<readonly Partition[], SortedMap<ChallengeKey, readonly Partition[]>>();

/**
 * The partitions that are still replicated, by challenge. If there are too many challenges, confirmed ones come first.
 */
export function openChallenges(state: Uses<'roster' | 'partitions'>): SortedMap<ChallengeKey, readonly Partition[]> {
	const recent = recentPartitions(state);
	const known = openCache.get(recent);
	if (known !== undefined) return known;
	const keys = new Set(recent.map(({ item }) => item.key));
	let open = [...keys].map((key) => [key, partitionsIn(state, key)] as const);
	if (open.length > limits.openChallenges) {
		const trusted = ([, partitions]: (typeof open)[number]): boolean =>
			partitions.some((partition) => isConfirmed(state, partition));
		open = [...open.filter(trusted), ...open.filter((challenge) => !trusted(challenge))];
	}
	const exchanged = new SortedMap<ChallengeKey, readonly Partition[]>();
	for (const [key, partitions] of open.slice(0, limits.openChallenges)) exchanged.set(key, partitions);
	// A list that was cut depends on which partitions are confirmed. That can change unnoticed, so it is not cached.
	if (open.length <= limits.openChallenges) openCache.set(recent, exchanged);
	return exchanged;
}

function digestOf(
	state: Uses<'announcements' | 'refusals' | 'results' | 'messages' | 'sync'>,
	key: ChallengeKey,
	partitions: readonly Partition[],
): ChallengeDigest {
	const known = inventoryOf(state, key, partitions, false);
	return {
		key,
		announcements: cachedHash(state, `${key}/ann`, known.announcements),
		results: cachedHash(
			state,
			`${key}/res`,
			known.results.map(({ work, hash }) => `${work}/${hash}`),
		),
		submissions: cachedHash(state, `${key}/sub`, known.submissions),
		refusals: cachedHash(state, `${key}/ref`, known.refusals),
	};
}

function cachedHash(state: Uses<'sync'>, part: string, covered: readonly string[]): Hex32 {
	const text = covered.join('\n');
	const { hashes } = state.sync;
	const kept = hashes.get(part);
	if (kept?.text === text) return kept.hash;
	if (hashes.size > MAX_CACHED_HASHES) for (const old of hashes.keys()) hashes.delete(old);
	const hash = textHash(text);
	hashes.set(part, { text, hash });
	return hash;
}

/**
 * Lists what this node has for a challenge. `pending` includes statements awaiting validation, so that they are not
 * sent again.
 */
export function inventoryOf(
	state: Uses<'announcements' | 'refusals' | 'results' | 'messages'>,
	key: ChallengeKey,
	partitions: readonly Partition[],
	pending: boolean,
): ChallengePull {
	return {
		key,
		announcements: state.announcements.statements.get(key)?.keys() ?? [],
		results: partitions.flatMap((partition) => {
			const { best, candidates } = resultsOf(state, partition);
			// Every candidate is better than the current best result.
			const hash = (pending ? candidates.keys()[0] : undefined) ?? best?.hash;
			return hash === undefined ? [] : [{ work: partition.item.id, hash: hash.slice(0, SHORT_CHARS) }];
		}),
		submissions: partitions
			.flatMap((partition) => messagesFor(state, partition))
			.filter(
				(message) => (isAccepted(message) && message.statement !== null) || (pending && awaitsValidation(message)),
			)
			.map(({ shortHash: short }) => short)
			.sort()
			.slice(0, limits.challengeSubmissions),
		refusals: partitions
			.flatMap((partition) => refusalsOf(state, partition).map(({ envelope }) => refusalIdentity(envelope)))
			.sort()
			.slice(0, limits.challengeRefusals),
	};
}

export function refusalIdentity({ from, incarnation, sequence }: Envelope): string {
	return textHash(`${from}/${incarnation}/${sequence}`).slice(0, SHORT_CHARS);
}

export function hashOf(parts: readonly string[]): Hex32 {
	return textHash(parts.join('\n'));
}
