import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyChangeSigningBytes, sealRoster } from '../../../../../src/codec/mesh/roster.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { Ed25519Identity } from '../../../../../src/io/identity/ed25519.ts';
import { operatorKeys, withOperatorKey, withoutOperatorKey } from '../../../../../src/node/base/home/operator-keys.ts';
import { supersedes, verifyRoster } from '../../../../../src/node/base/membership/roster-file.ts';
import { addKey, edited, FOUNDED, KEYS, removeKey, rotate, set } from '../../../../support/roster-edits.ts';
import { fc } from '../../../../support/seeded.ts';

const withSpare = edited(FOUNDED, 'first', addKey('spare'));
const replaced = edited(withSpare, 'spare', addKey('second'), removeKey('first'));
const names = ({ roster }) => operatorKeys(roster, KEYS.first.id).map(({ name }) => name);
const verify = (bytes) => verifyRoster(bytes, KEYS.first.id, KEYS.other, 'the file');
const sealedBy = (name, roster) => sealRoster(roster, (bytes) => KEYS[name].sign(bytes));
const wins = (winner, loser) => assert.deepEqual([supersedes(winner, loser), supersedes(loser, winner)], [true, false]);

test('the first key alone verifies a roster after every key has been replaced, and each earlier roster yields to it', () => {
	const newest = edited(edited(replaced, 'second', addKey('third'), removeKey('spare')), 'third', removeKey('second'));
	assert.deepEqual(names(verify(newest.bytes)), ['third']);
	for (const earlier of [FOUNDED, withSpare, replaced]) wins(verify(newest.bytes), earlier);
});

test('a roster is refused if its key is removed or unknown, or if its key changes were altered', () => {
	const { roster } = replaced;
	const [addSpare, addSecond, removeFirst] = roster.keyChanges;
	const appended = (by) => {
		const change = { action: 'add', id: KEYS.other.id, name: 'other', signer: KEYS[by].id };
		const signature = Buffer.from(KEYS[by].sign(keyChangeSigningBytes(removeFirst.signature, change))).toString('hex');
		return [...roster.keyChanges, { ...change, signature }];
	};
	verify(sealedBy('other', { ...roster, keyChanges: appended('spare') }));
	for (const [signer, keyChanges] of [
		['first', roster.keyChanges],
		['other', roster.keyChanges],
		['other', appended('first')],
		['other', appended('other')],
		['spare', [addSpare, removeFirst]],
		['spare', [addSpare, removeFirst, addSecond]],
		['other', [addSpare, { ...addSecond, id: KEYS.other.id }]],
	]) {
		assert.throws(() => verify(sealedBy(signer, { ...roster, keyChanges })), { code: 'roster-signature' });
	}
});

test('nothing that a removed key signs on top of an earlier roster replaces the removal', () => {
	const highest = (roster) => ({ ...roster, version: 2 ** 32 - 1 });
	const withOther = edited(withSpare, 'first', addKey('other'), addKey('third'), removeKey('third'));
	for (const forged of [
		edited(FOUNDED, 'first', highest),
		edited(withSpare, 'first', rotate('1'), rotate('2'), highest),
		edited(withOther, 'other', addKey('second'), removeKey('second'), highest),
	]) {
		// A member that took the forged roster first returns to the mesh, too.
		wins(replaced, forged);
	}
	for (const forged of [
		edited(withOther, 'first', removeKey('spare'), highest),
		edited(edited(FOUNDED, 'first', addKey('other')), 'other', removeKey('first'), highest),
	]) {
		assert.equal(supersedes(forged, replaced), false);
	}
});

test('of concurrent edits, a key removal wins, then a rotation, then a key addition, then the higher version', () => {
	const base = edited(withSpare, 'first', addKey('second'));
	const busy = [1, 2, 3].map((slots) => set('a', { slots }));
	const ranked = [
		edited(base, 'first', removeKey('second')),
		edited(base, 'spare', rotate('1')),
		edited(base, 'spare', addKey('third')),
		edited(base, 'spare', ...busy),
		edited(base, 'first', set('b', { slots: 9 })),
	];
	for (const [i, winner] of ranked.entries()) for (const loser of ranked.slice(i + 1)) wins(winner, loser);
});

test('any two branches have exactly one winner, unless each removes a key that signed the other', async () => {
	const base = edited(withSpare, 'first', addKey('second'));
	const changes = [set('a', { slots: 2 }), set('b', { slots: 3 }), rotate('1'), rotate('2'), addKey('third')];
	const branch = fc.array(fc.constantFrom(...changes, removeKey('second')), { minLength: 1, maxLength: 4 });
	await fc.assert(
		fc.property(branch, branch, fc.constantFrom('spare', 'second'), (ours, theirs, other) => {
			const one = edited(base, 'first', ...new Set(ours));
			const two = edited(
				base,
				other,
				...new Set(theirs.filter((change) => other === 'spare' || changes.includes(change))),
			);
			assert.equal(Number(supersedes(one, two)) + Number(supersedes(two, one)), one.hash === two.hash ? 0 : 1);
			wins(one, base);
		}),
		{ seed: 1, numRuns: 60 },
	);
});

test('no key change can leave the operator without a key, or bring a removed key back', () => {
	const id = (value) => (roster, key) => withOperatorKey(roster, KEYS.first.id, { id: value, name: 'new' }, key);
	for (const [signed, by, change, code, message] of [
		[FOUNDED, 'first', removeKey('first'), 'roster-operator-needed', /only operator key/],
		[withSpare, 'first', removeKey('first'), 'roster-operator-needed', /its own removal/],
		[withSpare, 'first', removeKey('second'), 'roster-unknown-operator', /second/],
		[withSpare, 'first', addKey('spare'), 'roster-duplicate', /already/],
		[replaced, 'spare', addKey('first'), 'roster-duplicate', /cannot return/],
		[FOUNDED, 'first', id(FOUNDED.roster.peers[0].id), 'roster-duplicate', /a member/],
		[FOUNDED, 'first', id('12D3'), 'roster-bad', /Ed25519/],
	]) {
		assert.throws(() => edited(signed, by, change), { code, message });
	}
});

test('at the limit of key changes, every key but one can still be removed', () => {
	const { first } = KEYS;
	let { roster } = FOUNDED;
	const add = () => {
		const { id } = Ed25519Identity.generate();
		roster = withOperatorKey(roster, first.id, { id, name: id }, first);
	};
	const removeOne = () => {
		roster = withoutOperatorKey(roster, first.id, names({ roster })[1], first);
	};
	while (names({ roster }).length < limits.operatorKeys) add();
	assert.throws(add, { message: /at most 8 operator keys/ });
	assert.throws(() => {
		for (;;) {
			removeOne();
			add();
		}
	}, /key changes/);
	while (names({ roster }).length > 1) removeOne();
	assert.deepEqual(names(verify(sealedBy('first', roster))), ['first']);
});
