import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incidentsOf } from '../../../../../src/node/monitoring/alerts/incident.ts';
import { notificationText } from '../../../../../src/node/monitoring/alerts/notification.ts';
import { AlertMesh, alarm, faulty, ofDeadline } from '../../../../support/alert-mesh.ts';

const params = alarm('params-unusable', '/params/v28', { node: 'c' });
const [atRisk, missed] = [ofDeadline('deadline-at-risk'), ofDeadline('deadline-missed')];

test('a miss is notified with its cause, even if that is acknowledged', async () => {
	const mesh = await AlertMesh.settled();
	mesh.alarms = { c: [params], a: [atRisk] };
	assert.deepEqual(await mesh.told(), ['critical params-unusable']);
	const cause = mesh.shown('a').find(({ code }) => code === 'params-unusable');
	mesh.nodes.get('a').silences.ack({ cause, consequences: [] }, { forMs: 1e9, by: 'a', reason: '' });
	mesh.alarms.a = [missed];
	assert.deepEqual(await mesh.told(), ['critical deadline-missed']);
	assert.match(notificationText(mesh.last[0]), /\nCaused by: A parameter file is unusable/);
});

test('a miss resolves nothing until the power has returned', async () => {
	for (const kind of ['webhook', 'alertmanager']) {
		for (const warning of [atRisk, alarm('infeasible', 'capacity'), ofDeadline('nothing-left-to-prove')]) {
			const mesh = await AlertMesh.settled(kind);
			const told = [];
			for (const alarms of [[warning], [warning, atRisk], [missed, faulty(4)], [faulty(4)]]) {
				mesh.alarms.a = alarms;
				told.push(...(await mesh.told()));
			}
			const codes = [warning.code, missed.code];
			assert.deepEqual(new Set(told), new Set(codes.map((code) => `critical ${code}`)));
			mesh.alarms.a = [];
			const ends = (await mesh.told()).filter((line) => line.startsWith('resolved'));
			assert.deepEqual(ends.sort(), codes.map((code) => `resolved ${code}`).sort());
		}
	}
});

test('a deadline at risk is not resolved by losing sight of the chain', async () => {
	const mesh = await AlertMesh.settled();
	mesh.alarms.a = [atRisk];
	await mesh.told();
	mesh.alarms.a = [alarm('chain-lost', 'id-a')];
	assert.deepEqual(await mesh.told(), ['warning chain-lost']);
});

test('an outage that began after the close does not explain the miss', async () => {
	for (const [ageMs, isExplained] of [
		[0, true],
		[50_000, false],
	]) {
		const mesh = await AlertMesh.settled();
		await mesh.run(60);
		mesh.alarms.c = [params];
		await mesh.told();
		mesh.alarms.a = [{ ...missed, facts: { ...missed.facts, ageMs } }];
		assert.deepEqual(await mesh.told(), ['critical deadline-missed']);
		assert.equal(mesh.last[0].cause !== undefined, isExplained);
	}
});

test("a fault that endangers one miner does not explain another's deadline", async () => {
	const mesh = await AlertMesh.settled();
	const [{ id }] = incidentsOf([params], 'c', String, 0);
	const verdict = { state: 'at-risk', powerBytes: null, epochsLeft: null, leftMs: null };
	const list = () => [
		{ ...verdict, miner: 'f02000', causes: [id], warnings: [] },
		{ ...verdict, miner: 'f01000', causes: [], warnings: [id] },
	];
	for (const node of mesh.nodes.values()) node.follow({ list, severityOf: () => undefined });
	mesh.alarms.c = [params];
	await mesh.told(60);
	mesh.alarms.a = [atRisk];
	assert.deepEqual(await mesh.told(), ['critical deadline-at-risk']);
});

test('a member that was restored with an old mesh key is named as such', async () => {
	const mesh = await AlertMesh.settled();
	mesh.cuts = new Set(['a>c', 'b>c', 'disks>c', 'c>a', 'c>b', 'c>disks']);
	mesh.alarms.all = [alarm('mesh-key-missing', 'c', { advice: 'Run `poster-node roster invite`.' })];
	assert.deepEqual(new Set(await mesh.told()), new Set(['critical mesh-key-missing']));
});

test('an old mesh key explains a member that has long been down, at its severity', async () => {
	const mesh = await AlertMesh.settled();
	mesh.kill('c');
	assert.deepEqual(await mesh.told(), ['critical member-down']);
	mesh.alarms.all = [alarm('mesh-key-missing', 'c')];
	assert.deepEqual(await mesh.told(), ['critical mesh-key-missing']);
	assert.equal(mesh.shown('a').find(({ causedBy }) => !causedBy).code, 'mesh-key-missing');
});

test('a restarted node does not notify a miss again', async () => {
	const mesh = await AlertMesh.settled();
	const closedMs = mesh.clock.wallMs();
	const raise = () =>
		(mesh.alarms.a = [{ ...missed, facts: { ...missed.facts, ageMs: mesh.clock.wallMs() - closedMs } }, faulty(4)]);
	raise();
	assert.deepEqual(await mesh.told(), ['critical deadline-missed']);
	mesh.alarms.a = [faulty(4)];
	await mesh.run(100);
	mesh.kill('a');
	mesh.start('a');
	raise();
	assert.deepEqual(await mesh.told(), []);
});

test('a fault that was notified after the deadline at risk is not resolved by the miss', async () => {
	for (const late of [alarm('infeasible', 'capacity'), alarm('submission-stuck', 'f3sender/3', { miner: 'f01000' })]) {
		const mesh = await AlertMesh.settled();
		const told = [];
		for (const alarms of [[atRisk], [atRisk, late], [atRisk], [missed]]) {
			mesh.alarms.a = alarms;
			told.push(...(await mesh.told()));
		}
		assert.deepEqual(told, ['critical deadline-at-risk', `critical ${late.code}`, 'critical deadline-missed']);
	}
});

test('a stalled full node is not resolved by becoming unreachable', async () => {
	const mesh = await AlertMesh.settled();
	mesh.alarms.a = [alarm('chain-stalled', 'a')];
	await mesh.told();
	mesh.alarms.a = [alarm('chain-lost', 'id-a')];
	assert.deepEqual(await mesh.told(), ['warning chain-lost']);
});

test('the messages behind a stuck one send nothing more', async () => {
	const mesh = await AlertMesh.settled();
	const stuck = (nonce) => alarm('submission-stuck', `f3sender/${nonce}`, { miner: 'f01000' });
	mesh.alarms.a = [stuck(3)];
	await mesh.told();
	mesh.alarms.a = [stuck(3), stuck(4)];
	assert.deepEqual(await mesh.told(), []);
});

test('a lost block has no other incident as its cause, and an adapter for blocks explains no deadline', async () => {
	const mesh = await AlertMesh.settled();
	const blocks = ['f01000 epoch 5', 'f02000 epoch 5'].map((subject) => alarm('block-lost', subject));
	mesh.alarms = { c: [alarm('adapter-disconnected', 'damocles-winning/ext-prover')], a: [...blocks, atRisk] };
	assert.equal((await mesh.told()).length, 4);
	assert.deepEqual(
		mesh.shown('a').filter(({ causedBy }) => causedBy),
		[],
	);
	assert.equal(mesh.shown('a').at(-1).code, 'block-lost');
});
