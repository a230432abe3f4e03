/** Rotations of the mesh key. test/integration/rotation.test.ts has the handshake and the one-step invitations. */

import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { rejoinMesh } from '../../../../../src/cli/commands/join.ts';
import { writeFileAtomic } from '../../../../../src/node/base/home/files.ts';
import { openHome } from '../../../../../src/node/base/home/home.ts';
import { readSigningKey } from '../../../../../src/node/base/home/operator-key-file.ts';
import { inviteText } from '../../../../../src/node/base/membership/invite.ts';
import { withoutPeer } from '../../../../../src/node/base/membership/roster-changes.ts';
import { loadRoster, saveRoster, signRoster, supersedes } from '../../../../../src/node/base/membership/roster-file.ts';
import type { Machine } from '../../../../sim/whole/machine.ts';
import { alarmsOf, TIMING } from '../../../../sim/whole/steps/deadline-steps.ts';
import { json, run } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';

const HOUR_MS = 3_600_000;
const ADDRESS = '/ip4/192.0.2.1/tcp/4101';

/** A mesh of relays. A first rotation needs to know the release of every member. */
async function relays(...names: readonly string[]): Promise<World> {
	const machines = names.map((name) => ({ name, roles: ['bootstrap'] as const }));
	const world = await World.start({ ...TIMING, miners: [{ id: 1000, mode: 'shadow', deadlines: {} }], machines });
	const knowsAll = async () => (await world.machines[0].get('/nodes')).nodes.every(({ version }) => version);
	await world.until('the releases are known', knowsAll);
	return world;
}

const homeOf = ({ home }: Machine) => openHome(home.paths.root);
const peersOf = async (machine: Machine) => (await machine.get('/status')).connected;

function uses(world: World, generation: number, ...machines: readonly Machine[]) {
	return world.until(`the members use generation ${generation}`, async () => {
		const homes = await Promise.all(machines.map(homeOf));
		return homes.every((home) => home.keyGeneration === generation && home.meshKey.equals(homes[0].meshKey));
	});
}

async function rotate(world: World, graceMs: number) {
	const meshKey = await world.running[0].post('/mesh-key', { graceMs });
	await world.editRoster((roster) => ({ ...roster, meshKey }));
	return meshKey;
}

/** Signs a rotation that only this machine's home has, as if its node had been killed right after saving it. */
async function rotateUnheard(world: World, machine: Machine, graceMs: number) {
	const meshKey = await machine.post('/mesh-key', { graceMs });
	machine.kill();
	const before = await loadRoster(machine.home);
	const operator = await readSigningKey(world.machines[0].home, before.roster);
	const next = signRoster({ ...before.roster, version: before.roster.version + 1, meshKey }, operator, before);
	await saveRoster(machine.home, next);
	return next;
}

/** Waits for `mesh-key-missing` about the subject, and returns its advice. */
async function missesKey(world: World, machine: Machine, subject: Machine, reason: RegExp): Promise<string> {
	const fits = (alarm) => alarm.subject === subject.name && reason.test(alarm.facts.reason);
	const find = async () => (await alarmsOf(machine, 'mesh-key-missing')).find(fits);
	return (await world.until(`${machine.name} says of ${subject.name}: ${reason}`, find)).facts.advice;
}

/** Does what `roster invite --out` does, and returns the file. */
async function invitation(world: World, from: Machine, name: string): Promise<string> {
	const home = await homeOf(from);
	const file = join(world.folder, name);
	await writeFileAtomic(file, await inviteText(home, await loadRoster(home), [`${ADDRESS}/p2p/${from.id}`]), 0o600);
	return file;
}

/** Does what `start --invite` does before the node starts. */
const accept = ({ home }: Machine, file: string) =>
	rejoinMesh({ home: home.paths.root }, file, new AbortController().signal);

test('a rotation survives kills, and a member that missed it comes back with its identity', async () => {
	using world = await relays('op', 'b', 'late');
	const [op, b, late] = world.machines;
	for (const machine of [b, late]) machine.kill();
	await world.until('op is alone', async () =>
		(await op.get('/mesh-key')).members.every(({ self, up }) => self || !up),
	);

	// The operator's node dies with the only copy of the key.
	const printed = await run(op, 'roster rotate-key --grace 1h');
	op.kill();
	assert.match(
		printed,
		/generation 1\. The grace period end\w+ at 2026-01-01.01:.*\nHave the key: op\nLack the key: b, late\n/,
	);
	for (const machine of [op, b]) await machine.start();
	await uses(world, 1, op, b);

	// The second rotation ends the first key's grace period.
	const second = await json(op, 'roster rotate-key --grace 0');
	assert.deepEqual([second.generation, second.have, second.lack], [2, ['b', 'op'], ['late']]);
	await uses(world, 2, op, b);
	await late.start();
	const wayBack = /roster invite --out invite\.json.*start --invite invite\.json/;
	assert.match(await missesKey(world, late, late, /missed a rotation/), wayBack);
	assert.match(await missesKey(world, b, late, /lacks mesh key generation 2\. The grace period ended/), wayBack);
	assert.equal(await peersOf(late), 0);

	late.kill();
	await accept(late, await invitation(world, b, 'way-back.json'));
	await late.start();
	await world.until('late is connected', async () => (await peersOf(late)) === 2);
	assert.equal((await homeOf(late)).identity.id, late.id);
	for (const machine of world.machines)
		await world.until('no alarm is left', async () => (await alarmsOf(machine, 'mesh-key-missing')).length === 0);
});

test('an offline member catches up over two rotations from any member, and a removed one does not', async () => {
	using world = await relays('op', 'b', 'away', 'removed');
	const [op, b, away, removed] = world.machines;
	const { paths } = removed.home;
	const first = readFileSync(paths.meshKey);
	// A command that is interrupted before it signs changes nothing.
	await op.post('/mesh-key', { graceMs: HOUR_MS });
	await away.stop();
	await world.editRoster((roster) => withoutPeer(roster, 'removed'));
	const one = await rotate(world, HOUR_MS);
	await uses(world, 1, op, b);
	const two = await rotate(world, 2 * HOUR_MS);
	assert.deepEqual(two.older, [...one.older, { id: one.id, endsMs: two.graceEndsMs }]);
	await uses(world, 2, op, b);
	await op.stop();
	// The removed member is still in the roster of the one that was away.
	await away.start();
	await uses(world, 2, b, away);
	await world.until('the removed member is alone', async () => (await peersOf(removed)) === 0);
	assert.deepEqual([readFileSync(paths.meshKey), existsSync(paths.keyring)], [first, false]);
});

test('a node that stopped with the only copy completes the rotation after the grace period', async () => {
	using world = await relays('op', 'b');
	await rotateUnheard(world, world.machines[0], 0);
	await world.epochs(1);
	await world.machines[0].start();
	await uses(world, 1, ...world.machines);
});

test('two concurrent rotations end with the key of the roster that wins', async () => {
	using world = await relays('op', 'b');
	const [op, b] = world.machines;
	const ours = await rotateUnheard(world, op, HOUR_MS);
	const theirs = await rotateUnheard(world, b, HOUR_MS);
	for (const machine of world.machines) await machine.start();
	await uses(world, 1, op, b);
	const winner = supersedes(ours, theirs) ? ours : theirs;
	for (const machine of world.machines)
		assert.deepEqual((await machine.get('/mesh-key')).meshKey, winner.roster.meshKey);
});

test('a home from an older backup comes back with an invitation or with a copy of mesh.key', async () => {
	using world = await relays('op', 'b');
	const [op, b] = world.machines;
	const { root, meshKey } = b.home.paths;
	const backup = join(world.folder, 'backup');
	const first = await invitation(world, op, 'first.json');
	await b.stop();
	cpSync(root, backup, { recursive: true });
	const restore = async () => {
		await b.stop();
		rmSync(root, { recursive: true });
		cpSync(backup, root, { recursive: true });
		b.store = new MemoryStore();
	};
	await b.start();
	for (const [index, graceMs] of [HOUR_MS, 0].entries()) {
		await rotate(world, graceMs);
		await uses(world, index + 1, op, b);
	}

	await restore();
	await b.start();
	for (const machine of world.machines) await missesKey(world, machine, b, /restored from an older backup/);
	await b.stop();
	await accept(b, await invitation(world, op, 'back.json'));
	// A service repeats the invitation of its first start.
	await accept(b, first);
	await b.start();
	await world.until('b is connected', () => peersOf(b));
	await uses(world, 2, op, b);

	await restore();
	cpSync(op.home.paths.meshKey, meshKey);
	await b.start();
	await world.until('b has the roster', async () => (await b.get('/mesh-key')).meshKey?.generation === 2);
});

test('a member that has never run raises no alarm for the key that it lacks', async () => {
	const machines = ['op', 'away', 'new'].map((name) => ({ name, roles: ['bootstrap'] as const }));
	using world = await World.create({ ...TIMING, miners: [{ id: 1000, mode: 'shadow', deadlines: {} }], machines });
	const [op, away] = world.machines;
	for (const machine of [op, away]) await machine.start();
	await world.epochs(5);
	away.kill();
	await rotate(world, 0);
	await missesKey(world, op, away, /lacks mesh key/);
	const subjects = (await alarmsOf(op, 'mesh-key-missing')).map(({ subject }) => subject);
	assert.deepEqual(subjects, ['away']);
});
