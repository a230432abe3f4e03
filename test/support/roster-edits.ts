/** Signed rosters of a mesh with the members a and b, and the edits that its operators make. */
import { Ed25519Identity } from '../../src/io/identity/ed25519.ts';
import { withOperatorKey, withoutOperatorKey } from '../../src/node/base/home/operator-keys.ts';
import { withChangedPeer } from '../../src/node/base/membership/roster-changes.ts';
import { signRoster } from '../../src/node/base/membership/roster-file.ts';

export const KEYS = Object.fromEntries(
	['first', 'spare', 'second', 'third', 'other'].map((name) => [name, Ed25519Identity.generate()]),
);

export function peerOf(name: string, change = {}) {
	const { id } = Ed25519Identity.generate();
	return { id, name, site: 'main', weight: 1, slots: 1, roles: ['prover'], miners: [], ...change };
}

const peers = [peerOf('a'), peerOf('b')].sort((x, y) => (x.id < y.id ? -1 : 1));
export const FOUNDED = signRoster({ network: 'testing', version: 1, miners: [], peers }, KEYS.first);

/** Applies the changes one after the other, each signed by the key `by`. */
export function edited(signed, by: string, ...changes) {
	return changes.reduce((before, change) => signRoster(change(before.roster, KEYS[by]), KEYS[by], before), signed);
}

export const addKey = (name) => (roster, key) =>
	withOperatorKey(roster, KEYS.first.id, { id: KEYS[name].id, name }, key);
export const removeKey = (name) => (roster, key) => withoutOperatorKey(roster, KEYS.first.id, name, key);
export const set = (name, change) => (roster) => withChangedPeer(roster, name, change);
export const rotate = (digit: string) => (roster) => ({
	...roster,
	version: roster.version + 1,
	meshKey: { generation: (roster.meshKey?.generation ?? 0) + 1, id: digit.repeat(64), graceEndsMs: 1, older: [] },
});
