/**
 * The operator keys of a mesh. operator.pub names the first key for good, also after its removal. Each roster carries every later
 * addition and removal, so any node can derive the current keys from that file and the roster alone.
 */

import { keyChangeSigningBytes } from '../../../codec/mesh/roster.ts';
import { hexBytes } from '../../../codec/mesh/wire.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { KeyChange, Roster } from '../../../domain/roster.ts';
import { publicKeyOf } from '../../../io/identity/ed25519.ts';
import type { Identity } from '../../../ports/identity.ts';

export type OperatorKey = Pick<KeyChange, 'id' | 'name'>;
type KeyHistory = Pick<Roster, 'keyChanges'>;

const FIRST_KEY_NAME = 'first';

/** The keys that may sign, oldest first. */
export function operatorKeys({ keyChanges = [] }: KeyHistory, firstKey: NodeId): readonly OperatorKey[] {
	return keyChanges.reduce(afterChange, [{ id: firstKey, name: FIRST_KEY_NAME }]);
}

export function isOperatorKey(roster: KeyHistory, firstKey: NodeId, key: NodeId): boolean {
	return operatorKeys(roster, firstKey).some(({ id }) => id === key);
}

export function removedKeys({ keyChanges = [] }: KeyHistory): readonly OperatorKey[] {
	return keyChanges.flatMap(({ action, id, name }) => (action === 'remove' ? { id, name } : []));
}

/** True if each change is signed by a key that was current before it. */
export function areKeyChangesSigned({ keyChanges = [] }: KeyHistory, firstKey: NodeId, verifier: Identity): boolean {
	let keys = operatorKeys({}, firstKey);
	return keyChanges.every((change, i) => {
		// Each signature covers the one before it, so that changes cannot be dropped or reordered.
		const bytes = keyChangeSigningBytes(keyChanges[i - 1]?.signature ?? firstKey, change);
		const maySign = keys.some(({ id }) => id === change.signer);
		keys = afterChange(keys, change);
		if (!maySign || keys.length > limits.operatorKeys) return false;
		return verifier.verify(change.signer, bytes, hexBytes(change.signature));
	});
}

/** Returns the next version of the roster. Throws `roster-bad`, `roster-duplicate` or `roster-operator-limit`. */
export function withOperatorKey(roster: Roster, firstKey: NodeId, key: OperatorKey, signer: Identity): Roster {
	const keys = operatorKeys(roster, firstKey);
	if (publicKeyOf(key.id) === undefined) {
		throw new PosterError('roster-bad', `${key.id} is not the id of an Ed25519 key`, {
			advice: 'To create a key, use --out FILE instead of --id.',
		});
	}
	const taken = keys.find(({ id, name }) => id === key.id || name === key.name);
	if (taken !== undefined) {
		throw new PosterError('roster-duplicate', `${taken.name} (${taken.id}) is already an operator key`, {
			advice: 'Each key needs its own name. `poster-node roster operator list` shows the keys.',
		});
	}
	if (removedKeys(roster).some(({ id }) => id === key.id)) {
		throw new PosterError('roster-duplicate', `${key.id} was removed, and a removed key cannot return`, {
			advice: 'Create a new key with --out FILE.',
		});
	}
	if (roster.peers.some(({ id }) => id === key.id)) {
		throw new PosterError('roster-duplicate', `${key.id} is the id of a member, not of an operator key`, {
			advice: 'To create a key, use --out FILE instead of --id.',
		});
	}
	if (keys.length >= limits.operatorKeys) {
		throw new PosterError('roster-operator-limit', `a mesh has at most ${limits.operatorKeys} operator keys`, {
			advice: 'Remove one first: poster-node roster operator remove NAME',
		});
	}
	// Leave room to remove all keys but one.
	if ((roster.keyChanges?.length ?? 0) + 1 + keys.length > limits.operatorKeyChanges) {
		throw new PosterError('roster-operator-limit', `a mesh allows ${limits.operatorKeyChanges} key changes`, {
			advice: 'The current keys keep working and can be removed. More keys need a new mesh.',
		});
	}
	return withKeyChange(roster, firstKey, { action: 'add', ...key }, signer);
}

/**
 * Another key must sign the removal. That proves that the operator holds a key that remains. Throws
 * `roster-unknown-operator` or `roster-operator-needed`.
 */
export function withoutOperatorKey(roster: Roster, firstKey: NodeId, idOrName: string, signer: Identity): Roster {
	const keys = operatorKeys(roster, firstKey);
	const key = keys.find(({ id, name }) => id === idOrName || name === idOrName);
	if (key === undefined) {
		throw new PosterError('roster-unknown-operator', `the roster has no operator key ${idOrName}`, {
			advice: `Known keys: ${keys.map(({ name }) => name).join(', ')}`,
		});
	}
	if (keys.length === 1) {
		throw new PosterError('roster-operator-needed', `${key.name} is the only operator key`, {
			advice: 'Add another one first: poster-node roster operator add spare --out FILE',
		});
	}
	if (key.id === signer.id) {
		const others = keys.filter((other) => other !== key).map(({ name }) => name);
		throw new PosterError('roster-operator-needed', `${key.name} cannot sign its own removal`, {
			advice: `To show that you still have another key (${others.join(', ')}), sign with it: add --operator-key FILE.`,
		});
	}
	return withKeyChange(roster, firstKey, { action: 'remove', ...key }, signer);
}

function withKeyChange(
	roster: Roster,
	firstKey: NodeId,
	change: Omit<KeyChange, 'signer' | 'signature'>,
	signer: Identity,
): Roster {
	const { keyChanges = [] } = roster;
	const unsigned = { ...change, signer: signer.id };
	const signature = signer.sign(keyChangeSigningBytes(keyChanges.at(-1)?.signature ?? firstKey, unsigned)).toHex();
	return { ...roster, version: roster.version + 1, keyChanges: [...keyChanges, { ...unsigned, signature }] };
}

function afterChange(keys: readonly OperatorKey[], { action, id, name }: KeyChange): readonly OperatorKey[] {
	return action === 'add' ? [...keys, { id, name }] : keys.filter((key) => key.id !== id);
}
