import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderIncidents } from '../../../../../src/cli/render/alarms.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { NodeAlarms } from '../../../../../src/node/base/runtime/alarms.ts';
import { notificationText } from '../../../../../src/node/monitoring/alerts/notification.ts';
import { Past } from '../../../../../src/node/monitoring/alerts/past.ts';
import { AlertMesh, alarm, atRisk, faulty, lostDisk, ofDeadline } from '../../../../support/alert-mesh.ts';

const misfit = alarm('plan-does-not-fit', 'f01000', { miner: 'f01000' });
const unreachable = alarm('storage-unreachable', 'disks', { node: 'disks' });
const unread = alarm('rehearsal-failed', 'sectors of disks', { node: 'disks' });
const warning = (one) => ({ ...one, facts: { ...one.facts, severity: 'warning' } });

test('a lost disk sends one notification and one resolve up to the recovery, and so does a deadline that it costs', async () => {
	const mesh = await AlertMesh.settled();
	mesh.alarms.all = [atRisk(20)];
	await mesh.run(2);
	mesh.alarms.disks = [warning(lostDisk())];
	assert.deepEqual(await mesh.told(), ['critical storage-unavailable']);
	assert.match(
		notificationText(mesh.last[0]),
		/\nAlso: Sectors cannot be proven: f01000 \/mnt\/1 \(20 sectors\)\nFix: /,
	);
	mesh.alarms.all = [
		atRisk(20),
		misfit,
		...['many-skips', 'unbacked-skip', 'deadline-at-risk'].map((code) => ofDeadline(code)),
	];
	assert.deepEqual(await mesh.told(), []);
	assert.equal(renderIncidents(mesh.shown('c'), 0).filter((line) => line.includes('alarm ')).length, 1);
	mesh.alarms.all = [atRisk(18), faulty(2), ofDeadline('deadline-missed')];
	assert.deepEqual(await mesh.told(), ['critical deadline-missed']);
	mesh.alarms.all = [faulty(20), misfit];
	assert.deepEqual(await mesh.told(), []);
	mesh.alarms.disks = [];
	assert.deepEqual(await mesh.told(10), []);
	mesh.alarms.all = [faulty(20)];
	assert.deepEqual(await mesh.told(), ['resolved storage-unavailable']);
	assert.match(notificationText(mesh.last[0]), /Still open: Sectors are faulty/);
	mesh.kill('a');
	mesh.start('a');
	assert.deepEqual(await mesh.told(), []);
	mesh.alarms.all = [];
	assert.deepEqual(await mesh.told(), ['resolved deadline-missed']);
});

const token = alarm('chain-permission', 'http://lotus');
const refused = alarm('sender-refused', 'f01000');
const empty = alarm('sender-refused', 'f01000', { code: 'not-enough-funds' });
const params = alarm('params-unusable', '/params/v28', { node: 'c' });
const lost = (name) => alarm('chain-lost', `id-${name}`);
/** The alarms that show first, those that show 2 epochs later, and the notification. */
const FAULTS: Record<string, [object, object, string]> = {
	'a dead full node of two chain nodes': [{ a: [lost('a')] }, { b: [lost('b')], all: [misfit] }, 'chain-lost'],
	'a bad token': [{ a: [lost('a'), refused] }, { a: [token] }, 'chain-permission'],
	'an empty sender': [
		{ a: [alarm('low-balance', 'f01000')] },
		{ a: [empty, ofDeadline('submission-refused')], b: [empty] },
		'sender-refused',
	],
	'bad parameters': [
		{ c: [alarm('slot-fails', 'cpu-0')] },
		{ c: [params, alarm('bad-result', 'id-c')], all: [misfit] },
		'params-unusable',
	],
	'a full spool': [
		{ all: [misfit] },
		{ c: [alarm('spool-unusable', '/spool')], a: [ofDeadline('deadline-at-risk')] },
		'spool-unusable',
	],
	'a firewall before a storage node': [
		{ c: [unreachable] },
		{ b: [unreachable], all: [misfit] },
		'storage-unreachable',
	],
	'a storage node that fails the rehearsal of every prover': [{ c: [unread] }, { b: [unread] }, 'rehearsal-failed'],
	'a file server with two mounts': [
		{ disks: [lostDisk(), lostDisk('/mnt/2')] },
		{ all: [atRisk(3), atRisk(4, '/mnt/2')] },
		'storage-unavailable',
	],
};
for (const [name, [first, later, code]] of Object.entries(FAULTS)) {
	test(`${name} sends one notification within 8 epochs, and one resolve`, async () => {
		const mesh = await AlertMesh.settled();
		mesh.alarms = { ...first };
		const early = await mesh.told(2);
		for (const [node, alarms] of Object.entries(later)) mesh.alarms[node] = [...(first[node] ?? []), ...alarms];
		assert.deepEqual([...early, ...(await mesh.told(6))], [`critical ${code}`]);
		assert.deepEqual(await mesh.told(), []);
		mesh.alarms = {};
		assert.deepEqual(await mesh.told(), [`resolved ${code}`]);
	});
}

test('a lost path whose sectors are counted two epochs later is sent once, as critical', async () => {
	const mesh = await AlertMesh.settled();
	mesh.alarms.disks = [warning(lostDisk())];
	await mesh.run(60);
	mesh.alarms.all = [atRisk(20)];
	assert.deepEqual(await mesh.told(), ['critical storage-unavailable']);
});

test('a dead storage node is named within 20 epochs of any length, although its consequences show first', async () => {
	for (const seconds of [1, 4, 30]) {
		const mesh = await AlertMesh.settled();
		mesh.epochMs = seconds * 1000;
		mesh.kill('disks');
		const early = await mesh.told(3 * seconds);
		mesh.alarms = { c: [unreachable], all: [atRisk(8), misfit] };
		assert.deepEqual([...early, ...(await mesh.told(Math.min(17 * seconds, 100)))], ['critical member-down']);
		assert.match(mesh.shown('a').find(({ code }) => code === 'member-down').fix, /`poster-node roster remove disks`/);
	}
});

test('a restart of any node sends nothing, even if its consequences end a little later', async () => {
	const mesh = await AlertMesh.settled();
	for (const name of ['a', 'b', 'c', 'disks']) {
		mesh.kill(name);
		if (name === 'disks') mesh.alarms = { c: [unreachable], all: [atRisk(8)] };
		const told = await mesh.told(8);
		mesh.start(name);
		told.push(...(await mesh.told(2)));
		mesh.alarms = {};
		assert.deepEqual([...told, ...(await mesh.told())], [], name);
	}
});

test('a member that keeps restarting does not hide its consequences', async () => {
	const mesh = await AlertMesh.settled();
	mesh.alarms.all = [atRisk(8)];
	const told = [];
	for (let round = 0; round < 5; round++) {
		mesh.kill('disks');
		told.push(...(await mesh.told(6)));
		mesh.start('disks');
		told.push(...(await mesh.told(1)));
	}
	assert.deepEqual(told, ['critical sectors-at-risk']);
});

test('a member that others still reach is not reported as down, and one that reaches nobody reports itself', async () => {
	const mesh = await AlertMesh.settled();
	mesh.cuts = new Set(['a>disks']);
	assert.deepEqual(await mesh.told(35), []);
	mesh.cuts = new Set();
	await mesh.run(2);
	for (const name of ['b', 'c', 'disks']) mesh.kill(name);
	assert.deepEqual(await mesh.told(), ['critical node-isolated']);
});

test('an open fault hides no unrelated one', async () => {
	const mesh = await AlertMesh.settled();
	mesh.alarms = { disks: [lostDisk()], all: [atRisk(20), misfit], a: [], c: [] };
	await mesh.told();
	for (const [node, second] of [
		['disks', lostDisk('/mnt/2')],
		['all', atRisk(1, '/mnt/3')],
		['a', ofDeadline('deadline-at-risk', 9)],
		['c', alarm('infeasible', 'capacity')],
		['c', unreachable],
		['c', params],
		['a', refused],
	]) {
		mesh.alarms[node].push(second);
		assert.deepEqual(await mesh.told(20), [`critical ${second.code}`]);
	}
});

test('a consequence that stays after its cause is repaired is notified, and so is a cause that returns', async () => {
	const mesh = await AlertMesh.settled();
	mesh.alarms = { disks: [lostDisk()], all: [atRisk(20), faulty(2)] };
	await mesh.told();
	mesh.alarms.disks = [];
	assert.deepEqual(await mesh.told(), ['resolved storage-unavailable', 'critical sectors-at-risk']);
	mesh.alarms.disks = [lostDisk()];
	assert.deepEqual(await mesh.told(), ['critical storage-unavailable']);
});

test('faulty sectors that do not recover within a proving period of the repair are notified', async () => {
	const mesh = await AlertMesh.settled();
	mesh.alarms = { disks: [lostDisk()], all: [faulty(2)] };
	await mesh.told();
	mesh.alarms.disks = [];
	assert.deepEqual(await mesh.told(), ['resolved storage-unavailable']);
	mesh.clock.advance((limits.alertRecoveryEpochs - 70) * 1000);
	assert.deepEqual(await mesh.told(20), []);
	assert.deepEqual(await mesh.told(), ['critical sectors-faulty']);
});

test('sectors that turn faulty are not reported as repaired, and a new loss is notified', async () => {
	const mesh = await AlertMesh.settled();
	for (const [alarms, expected] of [
		[[atRisk(3)], ['critical sectors-at-risk']],
		[[faulty(3)], []],
		[[faulty(3), atRisk(1)], ['critical sectors-at-risk']],
		[[faulty(4)], []],
		[[faulty(19)], ['resolved sectors-at-risk', 'critical sectors-faulty']],
		[[], ['resolved sectors-faulty']],
	]) {
		mesh.alarms.all = alarms;
		assert.deepEqual(await mesh.told(), expected);
	}
});

test('a fault is sent again when it has grown markedly, and Alertmanager sees new labels', async () => {
	for (const kind of ['webhook', 'alertmanager']) {
		const mesh = await AlertMesh.settled(kind);
		const told = [];
		for (const count of [3, 4, 19, 22, 3, 12]) {
			mesh.alarms.all = [faulty(count)];
			await mesh.run(45);
			told.push(...mesh.last.map(({ status, grownTo }) => `${status} ${grownTo ?? 'first'}`));
		}
		const expected = ['firing first', 'resolved first', 'firing 19', 'resolved 19', 'firing 12'];
		if (kind === 'webhook') assert.deepEqual(told, ['firing first', 'firing 19', 'firing 12']);
		else
			assert.deepEqual(
				told.filter((line, i) => line !== told[i - 1]),
				expected,
			);
	}
});

test('removing the sender from the roster repeats nothing, whether it runs or not', async () => {
	for (const isRunning of [true, false]) {
		const mesh = await AlertMesh.settled();
		mesh.alarms = { disks: [lostDisk()], c: [params], all: [atRisk(3)] };
		assert.equal((await mesh.told()).length, 2);
		if (!isRunning) mesh.kill('a');
		mesh.remove('a');
		assert.deepEqual(await mesh.told(60), []);
		mesh.alarms = {};
		assert.deepEqual((await mesh.told()).sort(), ['resolved params-unusable', 'resolved storage-unavailable']);
	}
});

test("the verdict sets the severity, and a notification carries the miner's power and time left", async () => {
	const mesh = await AlertMesh.settled();
	mesh.alarms.c = [alarm('slot-fails', 'cpu-0')];
	const [{ id }] = mesh.shown('c');
	const verdict = { miner: 'f01000', state: 'at-risk', powerBytes: 2 ** 40, epochsLeft: 60, leftMs: 1_800_000 };
	const list = () => [{ ...verdict, causes: [id], warnings: [] }];
	for (const node of mesh.nodes.values()) node.follow({ list, severityOf: () => 'critical' });
	assert.deepEqual(await mesh.told(), ['critical slot-fails']);
	assert.partialDeepStrictEqual(mesh.last[0].incident, {
		powerBytes: 2 ** 40,
		epochsLeft: 60,
		raisedSeverity: 'warning',
	});
	assert.match(notificationText(mesh.last[0]), /\nf01000 is at risk: 1 TiB of power, 30 min left\.\n/);
});

test("a proof's alarm ends at the close, and a missed deadline a while after it is found, also if another node still shares it", () => {
	const partition = { item: { miner: 1000, deadline: 7, close: 100 }, posted: false };
	const isPast = (code, epochs) => {
		const core = { partition: () => partition, partitions: () => [partition], outcomeOf: () => ({}) };
		const past = new Past(core);
		return epochs.map((epoch) => {
			core.epoch = () => epoch;
			assert.equal(past.hasIncident({ code, subject: 'f01000 deadline 7' }), past.hasAlarm(ofDeadline(code)));
			return past.hasAlarm(ofDeadline(code));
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
		[warning(token), ['critical chain-stalled']],
	]) {
		const mesh = await AlertMesh.settled();
		mesh.alarms.a = [cause];
		await mesh.told(10);
		mesh.alarms.a = [cause, alarm('chain-stalled', 'a')];
		assert.deepEqual(await mesh.told(), expected);
	}
});

test('a flood of one alarm hides no later one, and every node says how many are left out', async () => {
	const mesh = await AlertMesh.settled();
	const raised = new NodeAlarms({ alarm() {}, alarmCleared() {} });
	const paths = Array.from({ length: 2000 }, (_, i) => `/mnt/${i}`);
	raised.replace('storage-unavailable', new Map(paths.map((path) => [path, lostDisk(path).facts])));
	mesh.alarms = { disks: raised.list(), c: paths.slice(0, limits.incidents).map((path) => atRisk(1, path)) };
	await mesh.run(2);
	mesh.alarms.disks = [...raised.list(), alarm('clock-skew', 'disks')];
	await mesh.run(2);
	for (const name of ['a', 'c', 'disks']) {
		const shown = mesh.shown(name);
		assert.ok(shown.length <= limits.incidents && shown.some(({ code }) => code === 'clock-skew'), name);
		const omitted = paths.length - shown.filter(({ code }) => code === 'storage-unavailable').length;
		assert.match(
			renderIncidents(shown, 0).at(-1),
			new RegExp(`^Too many alarms .* ${omitted} more storage-unavailable`),
		);
	}
});
