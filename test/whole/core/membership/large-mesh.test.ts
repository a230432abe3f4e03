/** A mesh that is too large to be fully connected. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allOf } from '../../../sim/whole/faults/fault.ts';
import {
	connectionsOf,
	DUE,
	largeLayout,
	named,
	proveBlock,
	proveDeadline,
	rackOf,
} from '../../../sim/whole/large-mesh.ts';
import type { Machine } from '../../../sim/whole/machine.ts';
import { claimsOf, decisions, epochsOf } from '../../../sim/whole/steps/deadline-steps.ts';
import { inject, NOTICE_EPOCHS, statesOf } from '../../../sim/whole/steps/monitored.ts';
import { World } from '../../../sim/whole/world.ts';
import { MemoryNode } from '../../../support/fakes/memory-mesh.ts';
import { LONG } from '../../../support/sweep.ts';

const SECOND_MS = 1000;

// CI's only mesh of this size. The faults are in the long test below.
test('a healthy mesh that is partly connected lands its deadline, and sends no notification', async () => {
	using world = await World.start(largeLayout(32, 1, 10 * SECOND_MS));
	await world.untilHealthy();
	await world.skipTo(epochsOf(DUE).challenge - 2);
	await world.runTo(epochsOf(DUE).challenge - 1);

	// Among 32 members, a prover may keep nearly all its idle connections. Close them, as a larger mesh would, so that it
	// must dial the holders.
	for (const prover of named(world, 'prover')) {
		const { peers, neighbours } = world.network.get(prover.id);
		for (const peer of peers.difference(neighbours)) world.network.unlink(prover.id, peer, 'closed');
		assert.ok(connectionsOf(world, prover).size <= 6);
	}

	await world.runTo(epochsOf(DUE).open);
	assert.deepEqual(await proveDeadline(world), []);
	await world.epochs(NOTICE_EPOCHS);
	assert.deepEqual(await statesOf(world), ['safe']);
	assert.deepEqual(world.notifications, []);
});

test('a partly connected mesh', LONG, async (t) => {
	using world = await World.start(largeLayout(32, 1));
	const seconds = (count: number) => world.time.run(count * SECOND_MS);
	const untilQuiet = () => seconds(65);
	const namesOf = (machines: readonly { name: string }[]) => machines.map(({ name }) => name).sort();
	const assertDown = async (down: readonly Machine[], observers = world.running) => {
		for (const observer of observers) {
			const { nodes } = await observer.get('/nodes');
			assert.deepEqual(namesOf(nodes.filter(({ state }) => state === 'down')), namesOf(down), observer.name);
		}
	};
	await untilQuiet();
	await world.untilHealthy();

	await t.test('proves a block from a holder that is not connected, and keeps its connection limit', async () => {
		assert.ok((await proveBlock(world)) < 5 * SECOND_MS);
		for (const machine of world.machines) assert.ok(connectionsOf(world, machine).size <= 30, machine.name);
	});

	await t.test('shows the block in the history of a quiet member', async () => {
		await seconds(15);
		assert.equal((await world.machine('storage-9').get('/blocks')).rows.length, 1);
	});

	await t.test('tells every member of sectors that have lost both copies, and of their return', async () => {
		const repair = allOf([await inject(world, 'disk-emptied /mnt/3'), await inject(world, 'disk-emptied /mnt/4')]);
		await world.until('the risk', async () => (await statesOf(world)).join() === 'at-risk', 7);
		await repair();
		await world.untilHealthy(4);
	});

	await t.test('knows everywhere within five seconds that a member has stopped or was killed', async () => {
		const [stopped, , killed] = named(world, 'storage');
		await stopped.stop();
		killed.kill();
		await seconds(5);
		await assertDown([stopped, killed]);
		for (const machine of [stopped, killed]) await machine.start();
		await seconds(10);
		await assertDown([]);
	});

	await t.test('sees a split between its sites from both sides, and heals it', async () => {
		await untilQuiet();
		const { east, west } = Object.groupBy(world.machines, ({ layout }) => layout.site);
		const repair = await inject(world, `sites-split ${namesOf(west).join(' ')}`);
		await seconds(55);
		await assertDown(west, east);
		await assertDown(east, west);
		await repair();
		await seconds(40);
		await assertDown([]);
	});

	await t.test('knows everywhere within 15 seconds that a rack has lost power', async () => {
		const lost = [world.machines[0], ...rackOf(world)];
		for (const machine of lost) machine.freeze();
		await seconds(15);
		await assertDown(lost);
	});

	await t.test('takes over from a killed and from a silent prover, and proves without the rack', async () => {
		const takeovers = () => decisions(world, 'takeover').map(({ source }) => source);
		await world.skipTo(epochsOf(DUE).challenge - 2);
		await world.runTo(epochsOf(DUE).challenge);
		const holderOf = async () => (await claimsOf(world.machine('chain-1')))[0]?.holders[0]?.name;
		for (let waited = 0; waited < 90 && !(await holderOf()); waited++) await seconds(1);
		const first = world.machine(await holderOf());
		const second = named(world, 'prover').find((one) => one !== first);
		first.kill();
		await seconds(1);
		assert.deepEqual(takeovers(), [second.name]);
		await first.start();
		await seconds(8);
		const thaw = second.freeze();
		await seconds(10);
		assert.deepEqual(takeovers(), [second.name, first.name]);
		thaw();
		assert.deepEqual(await proveDeadline(world), []);
	});

	await t.test('proves a block from a holder that is back before its heartbeat is', async () => {
		const asker = world.machine('storage-2');
		const holder = named(world, 'storage').find(
			(one) => one !== asker && one.layout.site === 'west' && !connectionsOf(world, asker).has(one.id),
		);
		const repair = await inject(world, `sites-split ${holder.name}`);
		await seconds(15);
		await repair();
		await assertDown([world.machines[0], ...rackOf(world), holder], [asker]);
		assert.ok((await proveBlock(world)) < 5 * SECOND_MS);
	});

	await t.test('does not connect every member to one whose handshakes time out', async ({ mock }) => {
		const slow = world.machine('storage-4');
		await slow.stop();
		const dials = mock.method(MemoryNode.prototype, 'canDial', function () {
			return this.clock.sleep(10 * SECOND_MS).then(() => false);
		});
		await slow.start();
		await seconds(30);
		assert.ok(dials.mock.calls.some((call) => call.arguments[0] === slow.id));
		assert.ok(connectionsOf(world, slow).size < world.running.length - 1);
	});

	await t.test('connects every member to one that can only dial out', async () => {
		const hidden = world.machine('storage-4');
		await hidden.stop();
		world.network.behindNat.add(hidden.id);
		await hidden.start();
		await seconds(16);
		const others = world.running.filter(({ id }) => !connectionsOf(world, hidden).has(id));
		assert.deepEqual(namesOf(others), [hidden.name]);
	});
});
