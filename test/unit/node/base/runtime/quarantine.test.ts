import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { sha256Hex } from '../../../../../src/codec/mesh/work-id.ts';
import type { Event } from '../../../../../src/core/api.ts';
import { epoch } from '../../../../../src/domain/ids.ts';
import { MAX_QUARANTINED, Quarantine } from '../../../../../src/node/base/runtime/quarantine.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const folder = temporaryFolder('poster-quarantine-');

const statement = (id: number): Event => ({ type: 'statement', raw: rawOf(id) }) as unknown as Event;
const rawOf = (id: number): Uint8Array => Uint8Array.of(id & 255, id >> 8);

test('a statement is quarantined after two crashes, across restarts', async () => {
	const path = join(folder, 'twice.json');
	await (await Quarantine.load(path)).blame([statement(1)], 7);
	const second = await Quarantine.load(path);
	assert.equal(second.holds(statement(1)), false, 'once may have been chance');
	await second.blame([statement(1)], 7);
	const third = await Quarantine.load(path);
	assert.equal(third.holds(statement(1)), true);
	assert.equal(third.holds(statement(2)), false);
});

test('a crash on a local event or on several inputs quarantines nothing but enables safe mode', async () => {
	const path = join(folder, 'own.json');
	const head: Event = { type: 'head', epoch: epoch(1) };
	const quarantine = await Quarantine.load(path);
	assert.equal(quarantine.crashes, 0);
	for (let i = 0; i < 2; i++) await quarantine.blame([head], -1);
	for (let i = 0; i < 2; i++) await quarantine.blame([statement(1), statement(2)], 7);
	const next = await Quarantine.load(path);
	assert.deepEqual([next.holds(head), next.holds(statement(1)), next.holds(statement(2))], [false, false, false]);
	assert.deepEqual([next.crashes, next.unexplained, next.epoch], [4, 4, 7]);
	await next.survived();
	const later = await Quarantine.load(path);
	assert.deepEqual([later.crashes, later.unexplained], [0, 0]);
});

test('sync requests are identified by peer, and chain views by miner and current deadlines', async () => {
	const quarantine = await Quarantine.load(join(folder, 'kinds.json'));
	const asked = (type: 'sync-asked' | 'pull-asked', peer: string, request: number): Event =>
		({ type, peer, request }) as unknown as Event;
	const seen = (miner: number, challenge: number, height: number): Event =>
		({
			type: 'chain-view',
			view: { miner, epoch: height, challenges: [{ challenge: { challenge } }] },
		}) as unknown as Event;
	await quarantine.blame([asked('sync-asked', 'p', 1)], 7);
	await quarantine.blame([asked('pull-asked', 'p', 2)], 7);
	assert.equal(quarantine.holds(asked('sync-asked', 'p', 3)), true);
	assert.equal(quarantine.holds(asked('sync-asked', 'q', 3)), false);
	await quarantine.blame([seen(1000, 160, 161)], 161);
	await quarantine.blame([seen(1000, 160, 162)], 162);
	assert.equal(quarantine.holds(seen(1000, 160, 163)), true);
	assert.equal(quarantine.holds(seen(1000, 220, 221)), false, 'the next deadline is another matter');
	assert.equal(quarantine.holds(seen(1001, 160, 163)), false);
	for (let i = 0; i < 2; i++) await quarantine.blame([statement(1)], 162);
	const later = await Quarantine.load(join(folder, 'kinds.json'));
	assert.deepEqual([later.holds(asked('sync-asked', 'p', 3)), later.holds(seen(1000, 160, 163))], [true, true]);
	await later.survived();
	for (const each of [later, await Quarantine.load(join(folder, 'kinds.json'))]) {
		assert.equal(each.holds(asked('sync-asked', 'p', 4)), false, 'no peer is refused for ever');
		assert.equal(each.holds(seen(1000, 160, 164)), false);
		assert.equal(each.holds(statement(1)), true, 'its bytes stay what they are');
	}
});

test('names in an older format are dropped, and the crash count is kept', async () => {
	const path = join(folder, 'older.json');
	// In that format a peer's sync requests look like a statement, which is never released.
	const bare = sha256Hex(rawOf(1));
	await writeFile(path, JSON.stringify({ failures: { [bare]: 2 }, crashes: 3, epoch: 7 }));
	const older = await Quarantine.load(path);
	assert.deepEqual([older.holds(statement(1)), older.crashes, older.epoch], [false, 3, 7]);
	await older.blame([statement(2)], 8);
	assert.equal((await readFile(path, 'utf8')).includes(bare), false);
});

test('the list evicts its oldest entries, and a damaged file counts as empty', async () => {
	const path = join(folder, 'bound.json');
	const quarantine = await Quarantine.load(path);
	for (let id = 0; id < MAX_QUARANTINED + 1; id++) {
		await quarantine.blame([statement(id)], 7);
		await quarantine.blame([statement(id)], 7);
	}
	const loaded = await Quarantine.load(path);
	assert.equal(loaded.holds(statement(0)), false);
	assert.equal(loaded.holds(statement(MAX_QUARANTINED)), true);
	await writeFile(path, '{"not');
	assert.equal((await Quarantine.load(path)).holds(statement(5)), false);
});
