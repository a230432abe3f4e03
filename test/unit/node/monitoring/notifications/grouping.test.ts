/** One fault sends one notification, which is sent again only if the fault grows, returns or stays unrepaired. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderIncidents } from '../../../../../src/cli/render/alarms.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { NodeAlarms } from '../../../../../src/node/base/runtime/alarms.ts';
import { PastAlarms } from '../../../../../src/node/monitoring/alarms/past.ts';
import { notificationText } from '../../../../../src/node/monitoring/notifications/notification.ts';
import { AlertsFixture, alarm, atRisk, faulty, lostDisk, ofDeadline } from './fixture.ts';

const planDoesNotFit = alarm('plan-does-not-fit', 'f01000', { miner: 'f01000' });
const unreachable = alarm('storage-unreachable', 'disks', { node: 'disks' });
const warning = (one) => ({ ...one, facts: { ...one.facts, severity: 'warning' } });

test('a lost disk is one notification while its sectors are skipped and become faulty', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms.b = [atRisk(20)];
	await fixture.run(2);
	fixture.alarms.disks = [warning(lostDisk())];
	assert.deepEqual(await fixture.nextMessages(), ['critical storage-unavailable']);
	assert.match(notificationText(fixture.last[0]), /\nAlso: Sectors cannot be proven: f01000 \/mnt\/1 \(20 sectors\)$/m);
	fixture.alarms.b = [atRisk(20), ofDeadline('many-skips'), ofDeadline('unbacked-skip')];
	assert.deepEqual(await fixture.nextMessages(), []);
	assert.equal(renderIncidents(fixture.shown(), 0).filter((line) => /CRITICAL|WARNING/.test(line)).length, 1);
	for (const alarms of [[atRisk(18), faulty(2)], [faulty(20)]]) {
		fixture.alarms.b = alarms;
		assert.deepEqual(await fixture.nextMessages(), []);
		fixture.restart();
	}
	fixture.alarms.disks = [];
	assert.deepEqual(await fixture.nextMessages(), ['resolved storage-unavailable', 'warning sectors-faulty']);
	assert.match(notificationText(fixture.last[0]), /Still open: Sectors are faulty/);
	fixture.alarms.b = [];
	assert.deepEqual(await fixture.nextMessages(), ['resolved sectors-faulty']);
});

test('a held proof and its skips are one page, also if their disk is already back', async () => {
	const fixture = await AlertsFixture.settled();
	const skips = [ofDeadline('many-skips'), ofDeadline('unbacked-skip')];
	const held = alarm('proof-held', 'f01000/7', { miner: 'f01000', deadline: 7, node: 'disks', path: '/mnt/1' });
	fixture.alarms = { a: [held, ...skips], b: skips };
	assert.deepEqual(await fixture.nextMessages(), ['critical proof-held']);
	fixture.alarms = {};
	assert.deepEqual(await fixture.nextMessages(), ['resolved proof-held']);
});

const token = alarm('chain-permission', 'http://lotus');
const refused = alarm('sender-refused', 'f01000', { miner: 'f01000' });
const params = alarm('params-unusable', '/params/v28', { node: 'c' });

test('a fault of a storage node that two members report sends one notification within 8 epochs, and one resolve', async () => {
	for (const fault of [
		unreachable,
		alarm('rehearsal-failed', 'sectors of disks', { component: 'read', node: 'disks' }),
	]) {
		const fixture = await AlertsFixture.settled();
		fixture.alarms = { c: [fault] };
		const early = await fixture.nextMessages(2);
		fixture.alarms.b = [fault];
		assert.deepEqual([...early, ...(await fixture.nextMessages(6))], [`critical ${fault.code}`]);
		assert.deepEqual(await fixture.nextMessages(), []);
		fixture.alarms = {};
		assert.deepEqual(await fixture.nextMessages(), [`resolved ${fault.code}`]);
	}
});

test('a lost path whose sectors are counted two epochs later is sent once, as critical', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms.disks = [warning(lostDisk())];
	await fixture.run(60);
	fixture.alarms.b = [atRisk(20)];
	assert.deepEqual(await fixture.nextMessages(), ['critical storage-unavailable']);
});

test('a dead storage node is named within 20 epochs of any length, although its consequences show first', async () => {
	for (const seconds of [1, 4, 30]) {
		const fixture = await AlertsFixture.settled();
		fixture.epochMs = seconds * 1000;
		fixture.down.add('disks');
		const early = await fixture.nextMessages(2 * seconds);
		fixture.alarms = { c: [unreachable], b: [atRisk(8), planDoesNotFit] };
		assert.deepEqual(
			[...early, ...(await fixture.nextMessages(Math.min(17 * seconds, 100)))],
			['critical member-down'],
		);
		assert.match(fixture.shown().find(({ code }) => code === 'member-down').fix, /`poster-node roster remove disks`/);
	}
});

test('a member that keeps restarting does not hide its consequences', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms.b = [atRisk(8)];
	const messages = [];
	for (let round = 0; round < 5; round++) {
		fixture.down.add('disks');
		messages.push(...(await fixture.nextMessages(6)));
		fixture.down.delete('disks');
		messages.push(...(await fixture.nextMessages(1)));
	}
	assert.deepEqual(messages, ['critical sectors-at-risk']);
});

test('a member that reaches no other member reports that it is isolated', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.down = new Set(['b', 'c', 'disks']);
	assert.deepEqual(await fixture.nextMessages(), ['critical node-isolated']);
});

test('the restart of a storage node sends nothing, even if its consequences end a little later', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.down.add('disks');
	fixture.alarms = { c: [unreachable], b: [atRisk(8)] };
	const messages = await fixture.nextMessages(8);
	fixture.down.delete('disks');
	messages.push(...(await fixture.nextMessages(2)));
	fixture.alarms = {};
	assert.deepEqual([...messages, ...(await fixture.nextMessages())], []);
});

test('an unrelated fault gets its own page while another fault is open', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms = { disks: [lostDisk()], b: [atRisk(20), planDoesNotFit], a: [], c: [] };
	await fixture.nextMessages();
	for (const [node, second] of [
		['disks', lostDisk('/mnt/2')],
		['b', atRisk(1, '/mnt/3')],
		['a', ofDeadline('deadline-at-risk', 9)],
		['c', alarm('infeasible', 'capacity')],
		['c', unreachable],
		['c', params],
		['a', refused],
	]) {
		fixture.alarms[node].push(second);
		assert.deepEqual(await fixture.nextMessages(20), [`critical ${second.code}`]);
	}
});

test('a consequence that stays after its cause is repaired is notified, and so is a cause that returns', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms = { disks: [lostDisk()], b: [atRisk(20), faulty(2)] };
	await fixture.nextMessages();
	fixture.alarms.disks = [];
	assert.deepEqual(await fixture.nextMessages(), ['resolved storage-unavailable', 'critical sectors-at-risk']);
	fixture.alarms.disks = [lostDisk()];
	assert.deepEqual(await fixture.nextMessages(), ['critical storage-unavailable']);
});

test('a critical incident is repeated every four hours, also across a restart, and a warning is not', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms = { disks: [lostDisk()], a: [alarm('clock-skew', 'c')] };
	assert.equal((await fixture.nextMessages(300)).length, 2);
	fixture.restart();
	assert.deepEqual(await fixture.nextMessages(175), []);
	assert.deepEqual(await fixture.nextMessages(20), ['critical storage-unavailable']);
	assert.match(notificationText(fixture.last[0]), /`poster-node alerts ack \w{8}` stops the reminders/);
});

test('a flapping mount is one incident from its return on, and is resolved once it has stayed away', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.rate = (incident) => ({ ...incident, epochsLeft: 2000 });
	const messages = [];
	for (let round = 0; round < 4; round++) {
		fixture.alarms.disks = [lostDisk()];
		messages.push(...(await fixture.nextMessages(6)));
		if (round === 1) assert.match(notificationText(fixture.last[0]), /keeps returning/);
		fixture.alarms.disks = [];
		messages.push(...(await fixture.nextMessages(10)));
	}
	assert.deepEqual(
		messages.map((line) => line.split(' ')[0]),
		['critical', 'resolved', 'critical'],
	);
	assert.match(fixture.shown()[0].detail, /^It works now.*4 times/);
	fixture.alarms.disks = [lostDisk()];
	assert.deepEqual(await fixture.nextMessages(), ['critical storage-unavailable'], 'it fails for good');
	fixture.alarms.disks = [];
	assert.deepEqual(await fixture.nextMessages(70), ['resolved storage-unavailable']);
});

test('a flapping fault that is absent now does not lend its "It works now" to a new outage', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.rate = (incident) => ({ ...incident, epochsLeft: 2000 });
	for (let round = 0; round < 3; round++) {
		fixture.alarms.a = [alarm('adapter-disconnected', 'curio', { miner: 'f01000' })];
		await fixture.run(6);
		fixture.alarms.a = [];
		await fixture.run(10);
	}
	const facts = { component: 'caller-process', miner: 'f01000', reason: 'Silent.', advice: 'Start the cluster.' };
	fixture.alarms.a = [alarm('miner-software-down', 'f01000', facts)];
	await fixture.run(20);
	const text = notificationText(fixture.last.at(-1));
	assert.match(text, /^Fix: Start the cluster/m);
	assert.doesNotMatch(text, /It works now/);
});

test('sectors that turn faulty are not reported as repaired, and a new loss is notified', async () => {
	const fixture = await AlertsFixture.settled();
	for (const [alarms, expected] of [
		[[atRisk(3)], ['critical sectors-at-risk']],
		[[faulty(3)], []],
		[[faulty(3), atRisk(1)], ['critical sectors-at-risk']],
		[[faulty(4)], []],
		[[faulty(19)], ['critical sectors-faulty']],
		[[], ['resolved sectors-at-risk', 'resolved sectors-faulty']],
	]) {
		fixture.alarms.b = alarms;
		assert.deepEqual((await fixture.nextMessages(70)).sort(), expected);
	}
});

test('a fault is sent again when it has grown, and Alertmanager sees new labels', async () => {
	for (const kind of ['webhook', 'alertmanager']) {
		const fixture = await AlertsFixture.settled(kind);
		const messages = [];
		for (const count of [3, 19, 3, 12]) {
			fixture.alarms.b = [faulty(count)];
			await fixture.run(45);
			messages.push(...fixture.last.map(({ status, grownTo }) => `${status} ${grownTo ?? 'first'}`));
		}
		const expected = ['firing first', 'resolved first', 'firing 19', 'resolved 19', 'firing 12'];
		if (kind === 'webhook') assert.deepEqual(messages, ['firing first', 'firing 19', 'firing 12']);
		else
			assert.deepEqual(
				messages.filter((line, i) => line !== messages[i - 1]),
				expected,
			);
	}
});

test('slow growth is collected for half an hour, unless time is short', async () => {
	for (const [epochsLeft, expected] of [
		[2000, [104]],
		[30, [101, 102, 103, 104]],
	]) {
		const fixture = await AlertsFixture.settled();
		fixture.rate = (incident) => ({ ...incident, epochsLeft });
		const messages = [];
		for (const count of [100, 101, 102, 103, 104, 104, 104]) {
			fixture.alarms.b = [atRisk(count)];
			await fixture.run(10);
			messages.push(...fixture.last.flatMap(({ grownTo }) => grownTo ?? []));
		}
		assert.deepEqual(messages, expected);
	}
});

test("a notification carries the miner's power and time left", async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms.c = [alarm('slot-fails', 'cpu-0')];
	const [{ id }] = fixture.shown();
	const verdict = { miner: 'f01000', state: 'at-risk', powerBytes: 2 ** 40, epochsLeft: 60, leftMs: 1_800_000 };
	fixture.verdicts = [{ ...verdict, causes: [id], warnings: [] }];
	fixture.rate = (incident) => ({ ...incident, severity: 'critical' });
	assert.deepEqual(await fixture.nextMessages(), ['critical slot-fails']);
	assert.partialDeepStrictEqual(fixture.last[0].incident, {
		powerBytes: 2 ** 40,
		epochsLeft: 60,
	});
	assert.match(notificationText(fixture.last[0]), /\nf01000 is at risk: 1 TiB of power, 30 min left\.\n/);
});

test("a proof's alarm ends at the close, and a missed deadline a while after it is found, also if another node still shares it", () => {
	const partition = { item: { miner: 1000, deadline: 7, close: 100 }, posted: false };
	const isPast = (code, epochs) => {
		const core = { partition: () => partition, partitions: () => [partition], outcomeOf: () => ({}) };
		const past = new PastAlarms(core, () => [], { has: () => false, add() {} });
		return epochs.map((epoch) => {
			core.epoch = () => epoch;
			assert.equal(past.isIncidentOver({ code, miners: ['f01000'], deadline: 7 }), past.isAlarmOver(ofDeadline(code)));
			return past.isAlarmOver(ofDeadline(code));
		});
	};
	assert.deepEqual(isPast('many-skips', [99, 100]), [false, true]);
	assert.deepEqual(isPast('deadline-missed', [105, 165, 166]), [false, false, true]);
	assert.deepEqual(isPast('deadline-missed', [900, 960, 961]), [false, false, true]);
	assert.deepEqual(isPast('deadline-at-risk', [105]), [false]);
});

test('a refused token explains a stalled head, but a bad token file explains nothing while the old token works', async () => {
	for (const [cause, expected] of [
		[token, []],
		[alarm(token.code, token.subject, { component: 'token-file', severity: 'warning' }), ['critical chain-stalled']],
	]) {
		const fixture = await AlertsFixture.settled();
		fixture.alarms.a = [cause];
		await fixture.nextMessages(10);
		fixture.alarms.a = [cause, alarm('chain-stalled', 'a')];
		assert.deepEqual(await fixture.nextMessages(), expected);
	}
});

test('a flood of one alarm does not push out a later one, and the omitted alarms are counted', async () => {
	const fixture = await AlertsFixture.settled();
	const raised = new NodeAlarms({ alarm() {}, alarmCleared() {} });
	const paths = Array.from({ length: 2000 }, (_, i) => `/mnt/${i}`);
	raised.replace('storage-unavailable', new Map(paths.map((path) => [path, lostDisk(path).facts])));
	fixture.alarms = { a: raised.list(), c: paths.slice(0, limits.incidents).map((path) => atRisk(1, path)) };
	await fixture.run(2);
	fixture.alarms.a = [...raised.list(), alarm('clock-skew', 'disks')];
	await fixture.run(2);
	for (const shown of [fixture.shown(), fixture.sharedIncidents()]) {
		assert.ok(shown.length <= limits.incidents && shown.some(({ code }) => code === 'clock-skew'));
		const omitted = paths.length - shown.filter(({ code }) => code === 'storage-unavailable').length;
		assert.match(
			renderIncidents(shown, 0).at(-1),
			new RegExp(`^Too many alarms .* ${omitted} more storage-unavailable`),
		);
	}
});

test('a flood of other alarms pushes out none that counts sectors', async () => {
	const fixture = await AlertsFixture.settled();
	const paths = Array.from({ length: limits.incidents }, (_, i) => `/mnt/${i}`);
	fixture.alarms = {
		a: [...paths.map((path) => lostDisk(path)), ...paths.slice(0, 400).map((path) => atRisk(1, path))],
	};
	await fixture.run(2);
	assert.equal(fixture.shown().filter(({ code }) => code === 'sectors-at-risk').length, 400);
});

test('after the disk in the headline is repaired, a reminder still names each of the others', async () => {
	const fixture = await AlertsFixture.settled();
	const paths = ['/mnt/1', '/mnt/2', '/mnt/3', '/mnt/4'];
	fixture.alarms.disks = paths.map((path) => lostDisk(path));
	await fixture.nextMessages();
	const others = paths.filter((path) => path !== fixture.last[0].incident.subject);
	fixture.alarms.disks = others.map((path) => lostDisk(path));
	assert.deepEqual(await fixture.nextMessages(limits.alertRepeatEpochs + 20), ['critical storage-unavailable']);
	assert.deepEqual([...new Set(notificationText(fixture.last[0]).match(/\/mnt\/\d/g))].sort(), others);
});

test("a reminder gives the new lead's time left, whether the first lead has ended or is only less urgent", async () => {
	for (const kept of [['/mnt/2'], ['/mnt/1', '/mnt/2']]) {
		const fixture = await AlertsFixture.settled();
		const epochsLeft = { '/mnt/1': 60, '/mnt/2': 120 };
		fixture.rate = (incident) => ({ ...incident, epochsLeft: epochsLeft[incident.subject] });
		fixture.alarms.disks = [lostDisk('/mnt/1'), lostDisk('/mnt/2')];
		await fixture.nextMessages();
		assert.equal(fixture.last[0].incident.subject, '/mnt/1');

		epochsLeft['/mnt/1'] = 960;
		fixture.alarms.disks = kept.map((path) => lostDisk(path));
		const { id } = fixture.shown().find(({ subject }) => subject === '/mnt/2');
		const verdict = { miner: 'f01001', state: 'at-risk', powerBytes: 2 ** 40, epochsLeft: 120, leftMs: 3_600_000 };
		fixture.verdicts = [{ ...verdict, causes: [id], warnings: [] }];
		assert.deepEqual(await fixture.nextMessages(limits.alertRepeatEpochs + 20), ['critical storage-unavailable']);
		assert.match(notificationText(fixture.last[0]), /f01001 is at risk: 1 TiB of power, 60 min left/);
	}
});
