/**
 * Signs, verifies, loads and saves the roster. Only the operator can admit a node, so every roster is verified before
 * use.
 */

import { basename } from 'node:path';
import { type DecodedRoster, decodeRoster, sealRoster, shortRosterHash } from '../../../codec/mesh/roster.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { Hex32, NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Roster, RosterPeer } from '../../../domain/roster.ts';
import type { Identity } from '../../../ports/identity.ts';
import { readSmallFile, writeFileAtomic } from '../home/files.ts';
import type { Home } from '../home/home.ts';
import { areKeyChangesSigned, operatorKeys } from '../home/operator-keys.ts';
import { sharedFileAdvice } from '../home/repair-advice.ts';
import { restoredFile } from '../home/restored.ts';

/** A roster whose signatures were checked. `bytes` is the file. */
export interface SignedRoster extends Pick<DecodedRoster, 'roster' | 'ancestors'> {
	readonly bytes: Uint8Array;
	/** SHA-256 of the signed payload. */
	readonly hash: Hex32;
	/** The mesh's first operator key, from which every later key is derived. */
	readonly firstKey: NodeId;
	readonly signer: NodeId;
}

/**
 * `source` describes the origin of the bytes in errors. Throws `roster-bad` for a malformed roster, and
 * `roster-signature` unless one of its own operator keys signed it and its key changes lead back to `firstKey`.
 */
export function verifyRoster(bytes: Uint8Array, firstKey: NodeId, identity: Identity, source: string): SignedRoster {
	const { roster, ancestors, hash, signingBytes, signature } = decoded(bytes, source);
	const keys = areKeyChangesSigned(roster, firstKey, identity) ? operatorKeys(roster, firstKey) : [];
	const signer = keys.find(({ id }) => identity.verify(id, signingBytes, signature))?.id;
	if (signer === undefined) {
		throw new PosterError(
			'roster-signature',
			`${source}: roster version ${roster.version} is not signed by the operator ${firstKey} or by a key that succeeded it`,
			{
				advice: 'Copy the roster from a node of this mesh, or check that operator.pub belongs to this mesh.',
				meta: { version: roster.version, operator: firstKey },
			},
		);
	}
	return { bytes, roster, ancestors, hash, firstKey, signer };
}

/**
 * `previous` is the roster that was edited. Only the first roster of a mesh has none. Throws `roster-bad` for an invalid
 * roster, such as one with duplicate names.
 */
export function signRoster(roster: Roster, operator: Identity, previous?: SignedRoster): SignedRoster {
	const source = `version ${roster.version}`;
	const ancestors =
		previous && [shortRosterHash(previous.hash), ...previous.ancestors].slice(0, limits.rosterAncestors);
	try {
		const bytes = sealRoster(roster, (payload) => operator.sign(payload), ancestors);
		return verifyRoster(bytes, previous?.firstKey ?? operator.id, operator, source);
	} catch (error) {
		throw rosterError(error, source, 'Nothing was changed. Correct the value and try again.');
	}
}

/**
 * Whether `candidate` replaces `current`. Two machines can edit the roster at once, and every node must choose the same
 * result. If one roster has removed an operator key that signed the other, it wins. Otherwise the first number of
 * `rank` in which they differ decides, and the lower hash breaks a tie.
 */
export function supersedes(candidate: SignedRoster, current: SignedRoster): boolean {
	if (removesSignerOf(current, candidate)) return false;
	if (removesSignerOf(candidate, current)) return true;
	const currentRank = rank(current.roster);
	const candidateRank = rank(candidate.roster);
	const differences = candidateRank.map((value, i) => value - (currentRank[i] ?? 0));
	const lead = differences.find((difference) => difference !== 0);
	return lead === undefined ? candidate.hash < current.hash : lead > 0;
}

/**
 * Counts the edits by kind, with those first that are most costly to lose: removals of operator keys, rotations of the
 * mesh key, all changes of operator keys, and all edits. No edit lowers a count, so a roster always supersedes its
 * ancestors.
 */
function rank({ keyChanges = [], meshKey, version }: Roster): readonly number[] {
	const removals = keyChanges.filter(({ action }) => action === 'remove');
	return [removals.length, meshKey?.generation ?? 0, keyChanges.length, version];
}

/** True if `one` has removed a key that signed `other`, or a key change that only `other` has. */
export function removesSignerOf(one: SignedRoster, other: SignedRoster): boolean {
	const { keyChanges: changes = [] } = one.roster;
	const unshared = other.roster.keyChanges?.filter(({ signature }, i) => signature !== changes[i]?.signature) ?? [];
	const signers = [other.signer, ...unshared.map(({ signer }) => signer)];
	return changes.some(({ action, id }) => action === 'remove' && signers.includes(id));
}

/** The roster in the home. Rejects `roster-missing`, `roster-bad`, `roster-signature`. */
export async function loadRoster(home: Home): Promise<SignedRoster> {
	const bytes = await readSmallFile(home.paths.roster, limits.rosterBytes);
	// The advice also copies the file `restored`, which keeps an edit from building on the backup's older roster.
	const advice = sharedFileAdvice(home.paths.roster, basename(restoredFile(home.paths)));
	if (bytes === undefined) {
		throw new PosterError('roster-missing', `${home.paths.roster} does not exist`, {
			advice,
			meta: { path: home.paths.roster },
		});
	}
	try {
		return verifyRoster(bytes, home.operatorId, home.identity, home.paths.roster);
	} catch (error) {
		throw isPosterError(error, 'roster-bad') ? rosterError(error.cause, home.paths.roster, advice) : error;
	}
}

export function saveRoster(home: Home, signed: SignedRoster): Promise<void> {
	return writeFileAtomic(home.paths.roster, signed.bytes, 0o644);
}

/** Returns this node's entry, or throws `not-in-roster`. */
export function ownEntry(roster: Roster, self: NodeId): RosterPeer {
	const peer = roster.peers.find(({ id }) => id === self);
	if (peer !== undefined) return peer;
	throw new PosterError('not-in-roster', `this node (${self}) is not in roster version ${roster.version}`, {
		advice: `On the operator's machine: poster-node roster add --id ${self} --name NAME --roles ROLES`,
		meta: { version: roster.version, self },
	});
}

function decoded(bytes: Uint8Array, source: string): DecodedRoster {
	try {
		return decodeRoster(bytes);
	} catch (error) {
		throw rosterError(error, source, 'Copy it again. If a newer release wrote it, upgrade poster-node.');
	}
}

function rosterError(error: unknown, source: string, advice: string): unknown {
	if (!isPosterError(error, 'bad-cbor', 'bad-address')) return error;
	return new PosterError('roster-bad', `${source} is not a valid roster: ${error.message}`, {
		cause: error,
		advice,
		meta: { source },
	});
}
