/** What the operator's webhook gets for several faults, and from several notifying members. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutPeer } from '../../../../../src/node/base/membership/roster-changes.ts';
import { allOf } from '../../../../sim/whole/faults/fault.ts';
import type { Machine } from '../../../../sim/whole/machine.ts';
import { RECEIVER_HOST } from '../../../../sim/whole/receivers.ts';
import {
	CHAIN,
	complete,
	DUE,
	expectNext,
	expectNone,
	inject,
	minersOf,
	NOTICE_EPOCHS,
	PROVER,
	RETURN_EPOCHS,
	startHealthy,
	storage,
} from '../../../../sim/whole/steps/monitored.ts';
import type { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const LOST_DISK = 'disk-unmounted /disks/1000';
const HOUR_MS = 3_600_000;
const NODE = { ...CHAIN, roles: [...CHAIN.roles, 'prover'] } as const;

/** Only the two relays notify. */
const withRelays = () =>
	startHealthy([
		{ ...complete('disks'), receivers: [] },
		...['relay-1', 'relay-2'].map((name) => ({ name, roles: ['bootstrap'], receivers: ['ops'] }) as const),
	]);

/** Loses the disk. Returns the repair, the relay that sent the notification, and the other relay. */
async function loseDisk(world: World) {
	const repair = await inject(world, LOST_DISK);
	await expectNext(world, 'critical storage-unavailable');
	// The other relay needs a moment to read the receipt.
	await world.epochs(1);
	const relays = [world.machine('relay-1'), world.machine('relay-2')];
	const [{ deliveredWallMs }] = (await relays[0].get('/alerts')).receivers;
	const [sender, other] = deliveredWallMs === null ? relays.toReversed() : relays;
	return { repair, sender, other };
}

const silencesOn = async (machine: Machine) => (await machine.get('/alerts')).silences;

test("a storage node's alarm shows on every member with its fix, and fires and resolves once each time", async () => {
	using world = await withRelays();
	for (let round = 0; round < 2; round++) {
		const { repair } = await loseDisk(world);
		for (const machine of world.machines) {
			const { incidents } = await machine.get('/alerts');
			const cause = incidents.find(({ causedBy }) => causedBy === undefined);
			assert.partialDeepStrictEqual(cause, { code: 'storage-unavailable', nodes: ['disks'] });
			assert.ok(world.notifications.at(-1).fix.startsWith(cause.fix), machine.name);
		}
		await repair();
		await expectNext(world, 'resolved storage-unavailable');
		await expectNone(world, round === 0 ? RETURN_EPOCHS : undefined);
	}
});

test('when the sender dies, the next member reports the death and resolves its incidents', LONG, async () => {
	using world = await withRelays();
	const { repair, sender } = await loseDisk(world);
	sender.kill();
	await expectNext(world, 'warning member-down');
	await repair();
	await expectNext(world, 'resolved storage-unavailable');
	await sender.start();
	await expectNext(world, 'resolved member-down');
});

test('another member notifies in time for a sender that cannot reach the receiver', async () => {
	using world = await withRelays();
	const { sender } = await loseDisk(world);
	world.firewall(sender, { host: RECEIVER_HOST });
	await inject(world, 'sender-empty f01000');
	await expectNext(world, 'critical sender-refused');
});

test("neither a restart nor the reporter's death resolves or repeats an incident", async () => {
	using world = await startHealthy([NODE, storage('disks')]);
	await inject(world, LOST_DISK);
	await expectNext(world, 'critical storage-unavailable');
	await world.epochs(1);
	for (const machine of world.machines) await machine.restart();
	await expectNone(world, 20);
	world.machine('disks').kill();
	// Its sectors are already at risk, so its death adds no harm.
	await expectNext(world, 'warning member-down');
	await expectNone(world, 20);
});

for (const isRunning of [true, false]) {
	test(`removing a ${isRunning ? 'running' : 'dead'} sender from the roster repeats nothing`, async () => {
		using world = await withRelays();
		const { repair, sender } = await loseDisk(world);
		if (!isRunning) sender.kill();
		await world.editRoster((roster) => withoutPeer(roster, sender.name));
		await world.epochs(12);
		await repair();
		const sent = () =>
			world.notifications.flatMap(({ code, status }) => (code === 'storage-unavailable' ? status : []));
		await world.until('the disk is resolved', () => sent().includes('resolved'), NOTICE_EPOCHS);
		assert.deepEqual(sent(), ['firing', 'resolved']);
	});
}

test('when the sender drops the receiver, another member takes over and repeats nothing', LONG, async () => {
	using world = await withRelays();
	const { repair, sender, other } = await loseDisk(world);
	sender.editConfig((config) => delete config.alerts);
	sender.hangUp();
	await expectNone(world);
	assert.deepEqual((await other.get('/alerts')).notifiers, [other.name]);
	await repair();
	await expectNext(world, 'resolved storage-unavailable');
});

test('a member that others still reach is not reported as down', LONG, async () => {
	using world = await startHealthy([
		{ ...complete('node'), receivers: [] },
		{ name: 'relay-1', roles: ['bootstrap'], receivers: ['ops'] },
		{ name: 'relay-2', roles: ['bootstrap'] },
	]);
	world.firewall(world.machine('relay-1'), world.machine('relay-2'));
	await expectNone(world, 35);
});

test("a mute covers a member's maintenance and its consequences, and nothing else", async () => {
	using world = await startHealthy([NODE, storage('disks')]);
	await world.machine('disks').post('/alerts/mute', { node: 'disks', forMs: HOUR_MS });
	const repair = await inject(world, 'storage-killed disks');
	await expectNone(world, 20);
	const { incidents } = await world.machine('chain').get('/alerts');
	assert.ok(incidents.length > 1 && incidents.every(({ silenced }) => silenced?.kind === 'mute'));
	await inject(world, 'spool-full chain');
	await expectNext(world, 'critical spool-unusable');
	await repair();
	await expectNone(world);
});

test(
	'a mute outlives restarts and its author, and a member that was away does not revive an undone one',
	LONG,
	async () => {
		using world = await startHealthy([NODE, storage('disks'), { name: 'relay', roles: ['bootstrap'] }]);
		const [chain, disks, relay] = world.machines;
		await relay.post('/alerts/mute', { forMs: HOUR_MS });
		await world.epochs(2);
		relay.kill();
		await world.editRoster((roster) => withoutPeer(roster, 'relay'));
		for (const machine of [chain, disks]) await machine.restart();
		await world.epochs(2);
		assert.equal((await silencesOn(disks)).length, 1);
		disks.kill();
		await chain.post('/alerts/unmute');
		await disks.start();
		await world.epochs(4);
		assert.deepEqual([await silencesOn(chain), await silencesOn(disks)], [[], []]);
	},
);

test(
	'one notification covers a full node that two members share, and one covers two mounts that fail together',
	LONG,
	async () => {
		const machines = [complete('disks', [1000, 1001]), { ...CHAIN, receivers: [] }];
		using world = await startHealthy(machines, { miners: minersOf(1000, 1001) });
		for (const [code, ...faults] of [
			['chain-lost', 'full-node-killed lotus-1'],
			['storage-unavailable', LOST_DISK, 'disk-unmounted /disks/1001'],
		]) {
			const repair = allOf(await Array.fromAsync(faults, (fault) => inject(world, fault)));
			await expectNext(world, `critical ${code}`);
			await expectNone(world, 6);
			await repair();
			await expectNext(world, `resolved ${code}`);
		}
	},
);

/** The code of each fault's notification. */
const CODES = {
	[LOST_DISK]: 'storage-unavailable',
	'disk-unmounted /disks/1001': 'storage-unavailable',
	'sender-empty f01001': 'sender-refused',
	'spool-full prover': 'spool-unusable',
	'params-deleted prover': 'params-unusable',
	'full-node-killed lotus-1': 'chain-lost',
	'prover-killed prover': 'member-down',
};
/** For each lasting fault, the faults that then begin and end one after the other. */
const PAIRS = {
	[LOST_DISK]: ['disk-unmounted /disks/1001', 'sender-empty f01001', 'spool-full prover', 'prover-killed prover'],
	'params-deleted prover': [LOST_DISK, 'sender-empty f01001', 'full-node-killed lotus-1'],
	'sender-empty f01001': ['params-deleted prover', LOST_DISK],
};

for (const [first, laterFaults] of sweep(1, Object.entries(PAIRS))) {
	test(`a second fault gets its own notification and resolve while ${first} lasts`, SWEPT, async () => {
		const node = { ...complete('disks', [1000, 1001]), roles: ['chain', 'submitter', 'storage'] } as const;
		using world = await startHealthy([node, PROVER], { miners: minersOf(1000, 1001) });
		await inject(world, first);
		await expectNext(world, `critical ${CODES[first]}`);
		for (const second of laterFaults) {
			const repair = await inject(world, second);
			await expectNext(world, `critical ${CODES[second]}`);
			await repair();
			await expectNext(world, `resolved ${CODES[second]}`);
		}
	});
}

for (const [fault, code] of sweep(1, [
	['sender-empty f01000', 'sender-refused'],
	[LOST_DISK, 'storage-unavailable'],
])) {
	test(`a deadline that is missed after ${fault} is listed, but sends no page and no resolve`, SWEPT, async () => {
		using world = await startHealthy([complete('disks')]);
		const { challenge, close } = world.chain.deadline(1000, DUE);
		await inject(world, fault);
		await expectNext(world, `critical ${code}`);
		await world.skipTo(challenge);
		await expectNone(world, close - 2 - world.chain.height);
		await expectNone(world, 30);
		const { incidents } = await world.machine('disks').get('/alerts');
		const [missed, faults] = ['deadline-missed', 'sectors-faulty'].map((one) =>
			incidents.find(({ code }) => code === one),
		);
		assert.equal(missed.powerBytes, faults.powerBytes);
	});
}

test('a deadline at risk is not resolved by its miss', async () => {
	using world = await startHealthy([complete('node')]);
	const { challenge, close } = world.chain.deadline(1000, DUE);
	await inject(world, 'prover-hangs node');
	await world.skipTo(challenge);
	await world.skipTo(close - 10);
	await expectNext(world, 'critical deadline-at-risk');
	await expectNext(world, 'critical deadline-missed');
	await expectNone(world, 20);
});
