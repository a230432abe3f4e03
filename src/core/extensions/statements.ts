/**
 * Stores, publishes, expires and syncs extension statements.
 *
 * An extension is a value that one member shares with all others under a key. To sync them, a node sends a hash for
 * each author (`digestExtensions`). Where a hash differs, its peer lists the versions that it has (`pullExtensions`),
 * and gets the newer ones (`newerExtensions`).
 */

import type { Extension } from '../../codec/mesh/extension.ts';
import type { ExtensionsDigest, ExtensionsPull } from '../../codec/mesh/sync.ts';
import { textHash } from '../../codec/mesh/work-id.ts';
import { epoch, type NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { isNewer, publish } from '../membership/index.ts';
import {
	clearAlarm,
	del,
	derived,
	ignore,
	isEpochReached,
	keys,
	put,
	raiseAlarm,
	SortedMap,
	type StatementOf,
	writeStatement,
} from '../runtime/index.ts';
import type { Extensions, Uses } from './state.ts';

type ExtensionEnvelope = StatementOf<'ext'>['envelope'];

export function extensionsOf(state: Uses<'extensions'>, author: NodeId): Extensions {
	return state.extensions.get(author) ?? new SortedMap();
}

/** A cache outside the state. It has a few entries, because each feature reads its own key prefix. */
const prefixCache = new WeakMap<object, Map<string, readonly ExtensionEnvelope[]>>();

/** The statements of all authors. The list keeps its identity until one of them changes. */
export function extensionsWith({ extensions }: Uses<'extensions'>, keyPrefix: string): readonly ExtensionEnvelope[] {
	const lists = prefixCache.get(extensions) ?? new Map();
	const matching = ({ envelope }: StatementOf<'ext'>) => (envelope.body.key.startsWith(keyPrefix) ? envelope : []);
	const list = lists.get(keyPrefix) ?? extensions.values().flatMap((stored) => stored.values().flatMap(matching));
	prefixCache.set(extensions, lists.set(keyPrefix, list));
	return list;
}

function invalidatePrefixCache({ extensions }: Uses<'extensions'>, key: string): void {
	const lists = prefixCache.get(extensions);
	for (const prefix of lists?.keys() ?? []) if (key.startsWith(prefix)) lists?.delete(prefix);
}

/** Undefined if an earlier run of the peer published the statement. That run may have been of another release. */
export function currentExtension(
	state: Uses<'peers' | 'extensions'>,
	peer: NodeId,
	key: string,
): Extension | undefined {
	const envelope = state.extensions.get(peer)?.get(key)?.envelope;
	const currentIncarnation = state.peers.get(peer)?.record?.envelope.incarnation;
	return envelope?.incarnation === currentIncarnation ? envelope?.body : undefined;
}

/** Stores the statement unless it is expired, superseded or over its author's quota. Returns true if it was stored. */
export function onExtension(state: Uses<'roster' | 'extensions'>, statement: StatementOf<'ext'>): boolean {
	const reason = reasonToIgnore(state, statement);
	if (reason !== null) {
		ignore(state, reason);
		return false;
	}
	const { from, body } = statement.envelope;
	state.extensions.obtain(from, () => new SortedMap()).set(body.key, statement);
	invalidatePrefixCache(state, body.key);
	put(state, keys.extension(from, body.key), writeStatement(statement));
	state.dirty = true;
	return true;
}

function reasonToIgnore(state: Uses<'roster' | 'extensions'>, { envelope }: StatementOf<'ext'>): string | null {
	const { from, body } = envelope;
	if (!state.roster.byId.has(from)) return 'extension-of-non-member';
	if (isEpochReached(state, body.expires)) return 'expired-extension';
	const stored = extensionsOf(state, from);
	const previous = stored.get(body.key)?.envelope;
	if (previous !== undefined && !isNewer(envelope, previous)) return 'stale-extension';
	const count = stored.size + (previous === undefined ? 1 : 0);
	const bytes = dataBytes(stored) - (previous?.body.data.length ?? 0) + body.data.length;
	return count > limits.authorExtensions || bytes > limits.authorExtensionBytes ? 'too-many-extensions' : null;
}

const dataBytes = derived((statements: readonly StatementOf<'ext'>[]) =>
	statements.reduce((sum, { envelope }) => sum + envelope.body.data.length, 0),
);

const OVER_QUOTA = {
	reason: `A member can share ${limits.authorExtensions} values or ${limits.authorExtensionBytes / 2 ** 20} MiB with the mesh, and this one has more.`,
	advice: 'Give this member fewer miners in the roster, and then restart it.',
};

/** Sets this node's value for a key. Most values are about one miner, so hundreds of miners can exceed the quota. */
export function publishExtension(state: Uses<'identity' | 'roster' | 'extensions'>, extension: Extension): void {
	const previous = extensionsOf(state, state.config.self).get(extension.key)?.envelope.body;
	// If the new value expired first, a peer that missed it would spread the previous value again.
	const expires = epoch(Math.max(extension.expires, previous?.expires ?? 0));
	const statement = { envelope: publish(state, { kind: 'ext', body: { ...extension, expires } }), raw: null };
	if (onExtension(state, statement)) clearAlarm(state, 'task-failed', `share/${extension.key}`);
	else if (reasonToIgnore(state, statement) === 'too-many-extensions')
		raiseAlarm(state, 'task-failed', `share/${extension.key}`, OVER_QUOTA);
}

const firstExpiry = derived((statements: readonly StatementOf<'ext'>[]) =>
	Math.min(...statements.map(({ envelope }) => envelope.body.expires)),
);

/** Deletes expired statements and those of removed members. */
export function pruneExtensions(state: Uses<'roster' | 'extensions'>): void {
	for (const [author, stored] of state.extensions) {
		const isMember = state.roster.byId.has(author);
		if (isMember && !isEpochReached(state, firstExpiry(stored))) continue;
		for (const [key, { envelope }] of stored) {
			if (isMember && !isEpochReached(state, envelope.body.expires)) continue;
			stored.delete(key);
			invalidatePrefixCache(state, key);
			del(state, keys.extension(author, key));
		}
		if (stored.size === 0) state.extensions.delete(author);
	}
}

const versionsHash = derived((statements: readonly StatementOf<'ext'>[]) =>
	textHash(statements.map(({ envelope }) => `${envelope.incarnation}/${envelope.sequence}`).join('\n')),
);

export function digestExtensions(state: Uses<'extensions'>): readonly ExtensionsDigest[] {
	return state.extensions.entries().map(([author, stored]) => ({ author, hash: versionsHash(stored) }));
}

/** Lists the stored versions of each author whose hash differs from the peer's. */
export function pullExtensions(
	state: Uses<'roster' | 'extensions'>,
	theirs: readonly ExtensionsDigest[],
): readonly ExtensionsPull[] {
	return theirs.flatMap(({ author, hash }) => {
		const stored = extensionsOf(state, author);
		if (!state.roster.byId.has(author) || versionsHash(stored) === hash) return [];
		const known = stored
			.entries()
			.map(([key, { envelope }]) => ({ key, incarnation: envelope.incarnation, sequence: envelope.sequence }));
		return [{ author, known }];
	});
}

/** Returns the author's statements that the requester lacks. */
export function newerExtensions(
	state: Uses<'extensions'>,
	{ author, known }: ExtensionsPull,
): readonly StatementOf<'ext'>[] {
	const versions = new Map(known.map((version) => [version.key, version]));
	const stored = extensionsOf(state, author).values();
	return stored.filter(({ envelope }) => {
		const version = versions.get(envelope.body.key);
		return version === undefined || isNewer(envelope, version);
	});
}
