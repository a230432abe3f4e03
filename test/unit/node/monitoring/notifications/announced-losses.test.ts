/** Each loss of power pages each receiver once, whatever the operator has acknowledged or muted. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groupsOf } from '../../../../../src/node/monitoring/alarms/group.ts';
import { AlertsFixture, alarm, atRisk, faulty, lostDisk } from './fixture.ts';

const TERMS = { forMs: 1e9, reason: '', by: 'a' };
const ack = (fixture) => fixture.alerts.silences.ack(groupsOf(fixture.shown())[0], fixture.shown(), TERMS);
const mute = (fixture) => fixture.alerts.silences.mute({}, TERMS);

for (const [kind, silence] of Object.entries({ ack, mute })) {
	test(`a new loss pages once despite an early ${kind}, also if the receiver is down until after a restart`, async () => {
		const fixture = await AlertsFixture.settled();
		fixture.answer = () => 'HTTP 503';
		fixture.alarms.b = [faulty(3)];
		silence(fixture);
		await fixture.run(30);
		fixture.restart();
		fixture.answer = () => null;
		assert.deepEqual(await fixture.nextMessages(120), ['critical sectors-faulty']);
	});
}

test('nothing is sent for sectors that were faulty at the first start, if the operator acknowledges them at once', async () => {
	const fixture = new AlertsFixture();
	fixture.alarms.b = [faulty(3)];
	await fixture.run(5);
	ack(fixture);
	assert.deepEqual(await fixture.nextMessages(600), []);
	fixture.alarms.b = [faulty(4)];
	assert.deepEqual(await fixture.nextMessages(), ['critical sectors-faulty']);
});

test('a page about another disk does not announce the sectors of a muted one', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alerts.silences.mute({ code: 'storage-unavailable' }, TERMS);
	const other = atRisk(5, '/mnt/2');
	fixture.alarms = { disks: [lostDisk()], b: [atRisk(20), other] };
	assert.deepEqual(await fixture.nextMessages(), ['critical sectors-at-risk']);
	fixture.alarms.b = [atRisk(18), other, faulty(2)];
	assert.deepEqual(await fixture.nextMessages(10), ['critical sectors-faulty']);
	fixture.alarms.b = [faulty(25)];
	assert.deepEqual(await fixture.nextMessages(), []);
});

test("after a page about a late deadline, only faulty sectors beyond that deadline's page again", async () => {
	const fixture = await AlertsFixture.settled();
	const late = alarm('deadline-at-risk', 'work', { miner: 'f01000', deadline: 7, partition: 0, count: 4 });
	fixture.alarms.a = [late];
	await fixture.nextMessages();
	fixture.alarms.b = [faulty(4)];
	assert.deepEqual(await fixture.nextMessages(10), []);
	for (const count of [5, 6]) {
		fixture.alarms.b = [faulty(count)];
		assert.deepEqual(await fixture.nextMessages(7), ['critical sectors-faulty']);
	}
});

test('each receiver gets its own page for a muted loss', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.reload('r', 'slow');
	await fixture.run(10);
	mute(fixture);
	fixture.answer = (_notifications, receiver) => (receiver === 'slow' ? 'HTTP 503' : null);
	fixture.alarms.b = [faulty(3)];
	assert.deepEqual(await fixture.nextMessages(), ['critical sectors-faulty']);
	fixture.answer = () => null;
	assert.deepEqual(await fixture.nextMessages(120), ['critical sectors-faulty']);
	assert.equal(fixture.last[0].receiver, 'slow');
});

test('Alertmanager gets time to pass on the page for a muted loss, before the mute ends the alert', async () => {
	const fixture = await AlertsFixture.settled('alertmanager');
	fixture.epochMs = 30_000;
	mute(fixture);
	fixture.alarms.b = [faulty(3)];
	assert.deepEqual(new Set(await fixture.nextMessages(300)), new Set(['critical sectors-faulty']));
	assert.equal((await fixture.nextMessages(120)).at(-1), 'resolved sectors-faulty');
});

const repair = (fixture) => Object.assign(fixture.alarms, { disks: [] });

for (const [state, reach] of Object.entries({ open() {}, acknowledged: ack, muted: mute, repaired: repair })) {
	test(`an upgrade from release 0.9 does not page again for the loss of a fault that is ${state}`, async () => {
		const fixture = await AlertsFixture.settled();
		fixture.alarms = { disks: [lostDisk()], b: [faulty(3)] };
		await fixture.nextMessages();
		reach(fixture);
		await fixture.nextMessages();
		assert.ok(fixture.statements.delete('announced-losses/r'));
		fixture.restart();
		assert.deepEqual(await fixture.nextMessages(), []);
		fixture.alarms.b = [faulty(4)];
		assert.ok((await fixture.nextMessages(10)).includes('critical sectors-faulty'));
	});
}

const MINERS = Array.from({ length: 40 }, (_, index) => `f0${1000 + index}`);

/** The alarms of a miner that has 3 old faults and 20 sectors on the lost disk, of which `lost` are faulty by now. */
function sectorAlarms(miner: string, lost: number) {
	const place = { miner, node: 'disks', path: '/mnt/1' };
	return [
		alarm('sectors-at-risk', `${miner} /mnt/1`, { ...place, count: 20 - lost, deadline: 7 }),
		alarm('sectors-faulty', miner, { ...place, count: 3 + lost }),
	];
}

for (const isMuted of [false, true]) {
	test(`${isMuted ? 'a muted' : 'an acknowledged'} disk of 40 miners pages once, although they lose power in turn`, async () => {
		const fixture = await AlertsFixture.settled();
		fixture.alarms.b = MINERS.map((miner) => alarm('sectors-faulty', miner, { miner, count: 3 }));
		await fixture.run(30);
		if (isMuted) fixture.alerts.silences.mute({ node: 'disks' }, TERMS);
		fixture.alarms.disks = [lostDisk()];
		const messages = [];
		for (let losers = 0; losers <= 4; losers++) {
			fixture.alarms.b = MINERS.flatMap((miner, index) => sectorAlarms(miner, index < losers ? 2 : 0));
			messages.push(...(await fixture.nextMessages(15)));
			if (!isMuted && losers === 0) ack(fixture);
		}
		assert.deepEqual(messages, [isMuted ? 'critical sectors-faulty' : 'critical storage-unavailable']);
	});
}

test('a mute does not hide power that is lost during the upgrade from release 0.9', async () => {
	const fixture = await AlertsFixture.settled();
	mute(fixture);
	assert.ok(fixture.statements.delete('announced-losses/r'));
	fixture.alarms.b = [faulty(3)];
	fixture.restart();
	assert.deepEqual(await fixture.nextMessages(), ['critical sectors-faulty']);
});

const declared = (count, recovering) => alarm('sectors-faulty', 'f01000', { ...faulty(count).facts, recovering });

/** A disk has cost 6 sectors and is repaired. Another sender has seen that 2 of them are declared recovered. */
async function behindAnotherSender() {
	const fixture = await AlertsFixture.settled();
	fixture.alarms = { disks: [lostDisk()], b: [faulty(6)] };
	await fixture.run(30);
	fixture.alarms.disks = [];
	assert.deepEqual(await fixture.nextMessages(), ['resolved storage-unavailable', 'warning sectors-faulty']);
	const value = [{ miner: 'f01000', sectors: 4, changedWallMs: fixture.clock.wallMs() }];
	fixture.statements.set('of b', { ...fixture.statements.get('announced-losses/r'), author: 'id-b', value });
	assert.deepEqual(await fixture.nextMessages(20), []);
	return fixture;
}

test('a sender that sees a recovery late pages only if the recovery fails', async () => {
	const fixture = await behindAnotherSender();
	fixture.alarms.b = [declared(6, 2)];
	assert.deepEqual(await fixture.nextMessages(10), []);
	fixture.alarms.b = [faulty(6)];
	assert.deepEqual(await fixture.nextMessages(10), ['critical sectors-faulty']);
});

test('a sender that sees a recovery together with a new loss of the same size pages at once', async () => {
	const fixture = await behindAnotherSender();
	fixture.alarms.b = [declared(8, 2)];
	assert.deepEqual(await fixture.nextMessages(10), ['critical sectors-faulty']);
});

test('a sender that has missed both a recovery and its failure still pages', async () => {
	const fixture = await behindAnotherSender();
	assert.deepEqual(await fixture.nextMessages(50), ['critical sectors-faulty']);
});
