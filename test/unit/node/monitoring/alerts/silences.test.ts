import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { groupsOf } from '../../../../../src/node/monitoring/alerts/group.ts';
import { AlertMesh, alarm, atRisk, faulty, lostDisk } from '../../../../support/alert-mesh.ts';

const terms = (seconds) => ({ forMs: seconds * 1000, reason: '', by: 'c' });
const silences = (mesh, name) => mesh.nodes.get(name).silences;
const ack = (mesh, seconds) => silences(mesh, 'c').ack(groupsOf(mesh.shown('c'))[0], terms(seconds));

test("a mute covers a member's maintenance and its consequences, and nothing else", async () => {
	const mesh = await AlertMesh.settled();
	silences(mesh, 'disks').mute({ node: 'disks' }, terms(3600));
	mesh.kill('disks');
	mesh.alarms.all = [atRisk(20)];
	assert.deepEqual(await mesh.told(), []);
	assert.deepEqual(
		mesh.shown('a').map(({ silenced }) => silenced?.kind),
		['mute', 'mute'],
	);
	mesh.alarms.c = [alarm('spool-unusable', '/spool')];
	assert.deepEqual(await mesh.told(), ['critical spool-unusable']);
	mesh.start('disks');
	mesh.alarms.all = [];
	assert.deepEqual(await mesh.told(), []);
});

test('what is still open is notified when a mute expires or is undone', async () => {
	const mesh = await AlertMesh.settled();
	silences(mesh, 'c').mute({}, terms(50));
	const byCode = silences(mesh, 'c').mute({ code: 'spool-unusable' }, terms(3600));
	mesh.alarms = { c: [alarm('spool-unusable', '/spool')], disks: [lostDisk()] };
	assert.deepEqual(await mesh.told(), []);
	assert.deepEqual(await mesh.told(), ['critical storage-unavailable']);
	silences(mesh, 'disks').end(byCode);
	assert.deepEqual(await mesh.told(), ['critical spool-unusable']);
});

test('faults that a muted cause leaves behind are notified', async () => {
	const mesh = await AlertMesh.settled();
	silences(mesh, 'c').mute({ code: 'storage-unavailable' }, terms(3600));
	mesh.alarms = { disks: [lostDisk()], all: [faulty(3)] };
	assert.deepEqual(await mesh.told(), []);
	mesh.alarms.disks = [];
	assert.deepEqual(await mesh.told(), ['critical sectors-faulty']);
});

test('a mute outlives restarts and its author, and a member that was away does not revive an undone one', async () => {
	const mesh = await AlertMesh.settled();
	const mute = silences(mesh, 'c').mute({}, terms(3600));
	await mesh.run(4);
	mesh.kill('c');
	mesh.remove('c');
	for (const name of ['a', 'b', 'disks']) mesh.start(name);
	assert.equal(silences(mesh, 'b').list().length, 1);
	mesh.kill('disks');
	silences(mesh, 'a').end(mute);
	await mesh.run(4);
	mesh.start('disks');
	await mesh.run(4);
	for (const name of mesh.nodes.keys()) assert.deepEqual(silences(mesh, name).list(), []);
});

test('an ack ends when its incident grows or resolves, and its expiry sends a reminder', async () => {
	const mesh = await AlertMesh.settled();
	mesh.alarms = { disks: [lostDisk()], all: [atRisk(3)] };
	await mesh.told();
	ack(mesh, 50);
	assert.deepEqual(await mesh.told(), []);
	assert.deepEqual(await mesh.told(), ['critical storage-unavailable']);
	ack(mesh, 3600);
	await mesh.told();
	mesh.alarms.all = [atRisk(19)];
	assert.deepEqual(await mesh.told(), ['critical storage-unavailable']);
	assert.deepEqual(silences(mesh, 'a').list(), []);
	ack(mesh, 3600);
	await mesh.told();
	mesh.alarms = {};
	assert.deepEqual(await mesh.told(), ['resolved storage-unavailable']);
	mesh.alarms.disks = [lostDisk()];
	assert.deepEqual(await mesh.told(), ['critical storage-unavailable']);
});

test('an ack ends the alert in Alertmanager, and undoing it fires the alert again', async () => {
	const mesh = await AlertMesh.settled('alertmanager');
	mesh.alarms.disks = [lostDisk()];
	await mesh.told();
	const silence = ack(mesh, 3600);
	assert.equal((await mesh.told(10)).at(-1), 'resolved storage-unavailable');
	assert.deepEqual(await mesh.told(130), []);
	silences(mesh, 'b').end(silence);
	assert.deepEqual(new Set(await mesh.told()), new Set(['critical storage-unavailable']));
});

test('one mute too many is refused, and ended ones make room', async () => {
	const mesh = await AlertMesh.settled();
	const mute = (index) => silences(mesh, 'a').mute({ code: `code-${index}` }, terms(60));
	const all = Array.from({ length: limits.silences }, (_, index) => mute(index));
	assert.throws(() => mute('more'), { code: 'alerts-too-many' });
	silences(mesh, 'a').end(all[0]);
	mute('more');
	assert.equal(silences(mesh, 'a').list().length, limits.silences);
});
