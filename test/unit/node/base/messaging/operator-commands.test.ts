import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { z } from 'zod';
import { limits } from '../../../../../src/domain/limits.ts';
import { Ed25519Identity } from '../../../../../src/io/identity/ed25519.ts';
import { withOperatorKey, withoutOperatorKey } from '../../../../../src/node/base/home/operator-keys.ts';
import { OperatorCommands } from '../../../../../src/node/base/messaging/operator-commands.ts';
import { Queries } from '../../../../../src/node/base/messaging/queries.ts';
import { signAgain, signCommand } from '../../../../../src/node/base/messaging/signed-commands.ts';
import { Tasks } from '../../../../../src/node/base/runtime/tasks.ts';
import { recordedAlarms } from '../../../../support/alarms.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { MemoryStreams } from '../../../../support/fakes/memory-streams.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { member } from '../../../../support/operations.ts';
import { silentLog } from '../../../../support/silent-log.ts';
import { systemClock } from '../../../../support/system-clock.ts';

const operator = Ed25519Identity.generate();
const MODE = { name: 'mode', schema: z.string(), durable: true };
const RESET = { name: 'reset', schema: z.string(), durable: false };
const signed = (value: string, version: number, key = operator) =>
	signCommand(key, MODE, { subject: 'f01000', value, version });

function mesh() {
	const clock = new ManualClock();
	const keys = { a: Ed25519Identity.generate(), b: Ed25519Identity.generate(), c: Ed25519Identity.generate() };
	const peers = Object.entries(keys).map(([name, { id }]) => member(name, [], { id }));
	const online = new Map<string, MemoryStreams>();
	const published: { value: unknown }[] = [];
	const sync = { completed: false, timedOut: false };
	const first = { network: 'testing', version: 1, miners: [], peers };
	const rosters = { a: first, b: first, c: first };
	const start = async (name: keyof typeof keys, store = new MemoryStore(), disk = {}) => {
		const identity = keys[name];
		const streams = new MemoryStreams(identity.id, (peer) => online.get(peer));
		online.set(identity.id, streams);
		const tasks = new Tasks({ clock, log: silentLog, alarms: recordedAlarms().alarms });
		const commands = await OperatorCommands.open({
			tasks,
			identity,
			operatorId: operator.id,
			store,
			file: { read: async () => disk.saved, write: async (saved) => void Object.assign(disk, { saved }) },
			core: {
				members: () => peers.map((peer) => ({ ...peer, self: peer.name === name, isUp: true })),
				extensions: () => disk.statements ?? [],
				hasSynced: (orTimedOut) => sync.completed || (orTimedOut && sync.timedOut),
			},
			clock,
			log: silentLog,
			values: { list: () => published as never, publish: (_type, _subject, value) => void published.push({ value }) },
			queries: new Queries({ streams, clock: systemClock }, identity.id, () => ({ peers })),
			roster: () => rosters[name],
		});
		const applied: string[] = [];
		commands.handle(MODE, (value) => applied.push(value));
		commands.handle(RESET, (value) => applied.push(value));
		void commands.known.then(() => sync.onKnown?.([...applied]));
		return { commands, applied, store, tasks };
	};
	return { clock, keys, published, sync, rosters, start };
}

async function poll(clock) {
	await setImmediate();
	await clock.advance(limits.operationsPollMs);
	await setImmediate();
}

test("a command without the operator's signature changes nothing", async () => {
	const { keys, published, start } = mesh();
	const { commands, applied } = await start('a');
	for (const bytes of [signed('active', 1, keys.a), signed('active', 1).subarray(0, -1), new Uint8Array()]) {
		await assert.rejects(commands.submit(bytes), { code: 'operator-signature' });
	}
	assert.deepEqual([applied, published], [[], []]);
});

test('the newest setting reaches every member, including one that was down', async () => {
	const { start } = mesh();
	const a = await start('a');
	const b = await start('b');
	assert.deepEqual(await a.commands.submit(signed('shadow', 5)), { applied: ['a', 'b'], unreached: ['c'] });
	await assert.rejects(b.commands.submit(signed('active', 4)), { code: 'operator-older' });
	await b.commands.submit(signed('standby', b.commands.nextVersion()));
	assert.deepEqual([a.applied, (await start('c')).applied], [['shadow', 'standby'], ['standby']]);
});

test('a setting outlives its statement and a restart', async () => {
	const { clock, published, start } = mesh();
	const a = await start('a');
	await a.commands.submit(signed('shadow', 1));
	a.tasks[Symbol.dispose]();
	published.length = 0;
	assert.deepEqual((await start('a', a.store)).applied, ['shadow']);
	await poll(clock);
	assert.deepEqual((await start('b')).applied, ['shadow']);
});

test('a command applies once, also after a restart, and the next one applies although the clock went back', async () => {
	const { clock, published, start } = mesh();
	const reset = (value, version) => signCommand(operator, RESET, { subject: '', value, version });
	const a = await start('a');
	const b = await start('b');
	const future = clock.wallMs() + 1000;
	const used = [reset('first', future), reset('second', future + 1)];
	for (const bytes of used) await a.commands.submit(bytes);
	assert.deepEqual(b.applied, ['first', 'second']);
	for (const { commands } of [a, b]) {
		for (const bytes of used) await assert.rejects(commands.submit(bytes), { code: 'operator-older' });
	}
	const restarted = await start('b', b.store);
	for (const bytes of used) await assert.rejects(restarted.commands.submit(bytes), { code: 'operator-older' });
	await restarted.commands.submit(reset('third', restarted.commands.nextVersion()));
	assert.deepEqual([a.applied, restarted.applied, published], [['first', 'second', 'third'], ['third'], []]);
});

test('a new node knows the settings only after a sync, and has applied them by then', async () => {
	const { clock, published, sync, start } = mesh();
	const known = [];
	Object.assign(sync, { timedOut: true, onKnown: (applied) => known.push(applied) });
	const disk = {};
	await start('b', new MemoryStore(), disk);
	await poll(clock);
	assert.deepEqual([known, disk], [[], {}]);
	published.push({ value: signed('shadow', 5) });
	sync.completed = true;
	await poll(clock);
	assert.deepEqual(known, [['shadow']]);
});

test('a node that lost its store and reaches no peer keeps its settings', async () => {
	const { clock, published, sync, start } = mesh();
	const disk = {};
	sync.completed = true;
	const first = await start('a', new MemoryStore(), disk);
	await first.commands.submit(signed('shadow', 5));
	await poll(clock);
	first.tasks[Symbol.dispose]();
	published.length = 0;
	const known = [];
	Object.assign(sync, { completed: false, timedOut: true, onKnown: (applied) => known.push(applied) });
	await start('a', new MemoryStore(), disk);
	await poll(clock);
	assert.deepEqual(known, [['shadow']]);
});

test('a node that met its peers under release 0.2 does not depend on them after the upgrade', async () => {
	const { clock, keys, sync, start } = mesh();
	const known = [];
	Object.assign(sync, { timedOut: true, onKnown: (applied) => known.push(applied) });
	await start('b', new MemoryStore(), { statements: [{ from: keys.a.id }] });
	await poll(clock);
	assert.deepEqual(known, [[]]);
});

const spare = Ed25519Identity.generate();
const withSpare = (roster) => withOperatorKey(roster, operator.id, { id: spare.id, name: 'spare' }, operator);
const onlySpare = (roster) => withoutOperatorKey(withSpare(roster), operator.id, 'first', spare);

test('a setting that arrives before the roster that adds its key applies once that roster arrives', async () => {
	const { clock, rosters, start } = mesh();
	rosters.a = withSpare(rosters.a);
	const a = await start('a');
	const b = await start('b');
	assert.deepEqual((await a.commands.submit(signed('shadow', 5, spare))).applied, ['a']);
	await poll(clock);
	assert.deepEqual(b.applied, []);
	rosters.b = rosters.a;
	await poll(clock);
	assert.deepEqual(b.applied, ['shadow']);
});

test("a removed key's setting stays in force after a restart, and nothing else of that key is accepted", async () => {
	const { clock, published, rosters, start } = mesh();
	const before = await start('a');
	await before.commands.submit(signed('shadow', 5));
	before.tasks[Symbol.dispose]();
	rosters.a = onlySpare(rosters.a);
	const a = await start('a', before.store);
	const later = [signed('active', 6), signCommand(operator, MODE, { subject: 'f02000', value: 'active', version: 1 })];
	for (const bytes of [...later, signCommand(operator, RESET, { subject: '', value: 'reset', version: 9 })]) {
		await assert.rejects(a.commands.submit(bytes), { code: 'operator-signature' });
	}
	published.push(...later.map((value) => ({ value })));
	await poll(clock);
	assert.deepEqual(a.applied, ['shadow']);
});

test('a setting that was signed again reaches a new member, and replaces what the removed key signed since', async () => {
	const { clock, rosters, start } = mesh();
	const added = withSpare(rosters.a);
	const removed = onlySpare(rosters.a);
	Object.assign(rosters, { a: added, b: added });
	const a = await start('a');
	const setting = signed('shadow', 5);
	await a.commands.submit(setting);
	assert.equal(signAgain(spare, spare.id, setting), undefined);
	await a.commands.submit(signAgain(spare, operator.id, setting));
	rosters.a = rosters.c = removed;
	const b = await start('b');
	await b.commands.submit(signed('active', Number.MAX_SAFE_INTEGER));
	rosters.b = removed;
	await poll(clock);
	assert.deepEqual([a.applied.at(-1), b.applied.at(-1), (await start('c')).applied], ['shadow', 'shadow', ['shadow']]);
	assert.equal(b.commands.nextVersion(), clock.wallMs());
});
