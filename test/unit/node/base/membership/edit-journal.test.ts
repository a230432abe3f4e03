import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { withoutSender } from '../../../../../src/domain/roster.ts';
import { openEditJournal } from '../../../../../src/node/base/membership/edit-journal.ts';
import {
	inOneVersion,
	withMiner,
	withNetwork,
	withoutPeer,
	withPeer,
	withSender,
} from '../../../../../src/node/base/membership/roster-changes.ts';
import { SENDER } from '../../../../support/founder.ts';
import { addKey, edited, FOUNDED, KEYS, peerOf, removeKey, rotate, set } from '../../../../support/roster-edits.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-edits-');
let files = 0;

/** Opens the journal again for every step, as after a restart. */
function machine(current, rosterEdits = join(root, `${files++}.json`)) {
	const take = async (next, isOwn = false) => {
		await (await openEditJournal({ rosterEdits })).replace(current, next, isOwn, 0);
		current = next;
	};
	const edit = async (...changes) => {
		for (const change of changes) await take(edited(current, 'first', change), true);
		return current;
	};
	const losses = async (nowMs = 0) => (await openEditJournal({ rosterEdits })).losses(nowMs);
	const repeats = async (nowMs = 0) =>
		(await losses(nowMs)).map(({ advice }) => /`poster-node roster (.*?)`/.exec(advice)[1]);
	return { take, edit, losses, repeats };
}

const c = peerOf('c');
const idOf = (name) => FOUNDED.roster.peers.find((peer) => peer.name === name).id;
const add = (roster) => withPeer(roster, c);
const remove = (name) => (roster) => withoutPeer(roster, name);
const format1 = edited(FOUNDED, 'first', (roster) => withMiner(roster, withoutSender(1000)));
const format2 = edited(format1, 'first', addKey('spare'));

test('each kind of lost edit is reported with the command that repeats it', async () => {
	const addition = `add --id ${c.id} --name c --site main --weight 1 --slots 4 --roles prover --miners all`;
	for (const [changes, command] of [
		[[add, set('c', { slots: 4 })], addition],
		[[set('a', { slots: 4 }), set('a', { site: 'north' })], `set ${idOf('a')} --site north --slots 4`],
		[[remove('a')], 'remove a'],
		[[(roster) => withMiner(roster, { miner: 2000, sender: SENDER })], `miner add f02000 --sender ${SENDER}`],
		[[(roster) => withSender(roster, { miner: 1000, sender: SENDER })], `miner sender f01000 ${SENDER}`],
		[[(roster) => withNetwork(roster, 'other')], 'network other'],
		[[addKey('second')], `operator add second --id ${KEYS.second.id}`],
		[[removeKey('spare')], 'operator remove spare'],
		[[rotate('1')], 'rotate-key'],
	]) {
		const own = machine(format2);
		await own.edit(...changes);
		await own.take(edited(format2, 'spare', set('a', { weight: 2 })));
		assert.deepEqual(await own.repeats(), [command]);
	}
});

test('a loss is found although the winner has more versions, in both formats', async () => {
	for (const [base, count] of [
		[format1, 2],
		[format2, limits.rosterAncestors],
	]) {
		const own = machine(base);
		await own.edit(add, remove('a'));
		const theirs = Array.from({ length: count + 1 }, (_, i) => set('b', { slots: i % 2 ? 2 : 3 }));
		await own.take(edited(base, 'first', ...theirs));
		assert.deepEqual(
			(await own.losses()).map(({ what }) => what),
			['the addition of the member c', 'the removal of the member a'],
		);
	}
});

test('an edit is not lost if another machine undoes it on purpose, or if the winner has it too', async () => {
	for (const base of [format1, format2]) {
		const own = machine(base);
		const shared = await own.edit(add, set('a', { slots: 4 }));
		const undone = edited(shared, 'first', remove('c'), set('a', { slots: 1 }));
		await own.take(undone);
		await own.edit(set('b', { slots: 5 }));
		await own.take(edited(undone, 'first', set('b', { slots: 5, weight: 2 })));
		assert.deepEqual(await own.losses(), []);
	}
});

test('a loss ends when any machine edits its entry again, or after a day', async () => {
	const own = machine(format2);
	await own.edit(add, remove('a'), rotate('1'));
	const winner = edited(format2, 'spare', rotate('2'));
	await own.take(winner);
	assert.match((await own.losses())[1].advice, /remove a`/);
	await own.take(edited(winner, 'spare', set('b', { slots: 2 }), add));
	assert.deepEqual(await own.repeats(), ['remove a', 'rotate-key']);
	await own.edit(remove('a'));
	assert.deepEqual([await own.repeats(limits.alarmMs - 1), await own.repeats(limits.alarmMs)], [['rotate-key'], []]);
});

test('a damaged journal does not block an edit', async () => {
	const file = join(root, 'damaged.json');
	await writeFile(file, '{"edits":');
	const own = machine(format2, file);
	await own.edit(remove('a'));
	await own.take(edited(format2, 'spare', add));
	assert.deepEqual(await own.repeats(), ['remove a']);
});

test('an edit of many miners does not look like a concurrent one', async () => {
	const miners = [2000, 2001, 2002];
	const imports = (roster) => inOneVersion(roster, miners.map(withoutSender), withMiner);
	const entries = miners.map((miner) => ({ miner, sender: `f0${miner + 1000}` }));
	const senders = (roster) => inOneVersion(roster, entries, withSender);
	const own = machine(format1);
	await own.edit(set('a', { roles: ['chain'] }), imports, (roster) => ({
		...senders(roster),
		peers: set('a', { roles: ['chain', 'submitter'] })(roster).peers,
	}));
	assert.deepEqual(await own.losses(), []);
	const other = machine(format1);
	await other.take(edited(await other.edit(imports), 'first', senders));
	assert.deepEqual(await other.losses(), []);
});
