import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderAlarms } from '../../../../../src/cli/render/alarms.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { withDerivedAlarms } from '../../../../../src/node/monitoring/alerts/derived.ts';
import { AlertMesh } from '../../../../support/alert-mesh.ts';
import { item } from '../../../../support/views.ts';

const unmounted = {
	code: 'storage-unavailable',
	subject: '/mnt/1',
	facts: { reason: 'not mounted', advice: 'Run `mount /mnt/1`.' },
};
const missed = (partition) => ({
	code: 'deadline-missed',
	subject: `work-${partition}`,
	facts: { miner: 'f01000', deadline: 7, partition },
});

test("a storage node's alarm shows on every node with its fix, fires once and resolves once, each time", async () => {
	const mesh = new AlertMesh();
	for (let round = 0; round < 2; round++) {
		mesh.alarms.disks = [unmounted];
		assert.deepEqual(await mesh.run(), ['a: firing /mnt/1']);
		for (const name of mesh.nodes.keys())
			assert.partialDeepStrictEqual(mesh.shown(name), [{ nodes: ['disks'], fix: 'Run `mount /mnt/1`.' }]);
		mesh.alarms.disks = [];
		assert.deepEqual(await mesh.run(), ['a: resolved /mnt/1']);
	}
});

test("a deadline's partitions on several nodes are one incident, but equal paths on two nodes are two, with one notification", async () => {
	const mesh = new AlertMesh();
	mesh.alarms = { a: [missed(0), missed(1)], b: [missed(1)], c: [unmounted], disks: [unmounted] };
	assert.deepEqual((await mesh.run()).sort(), ['a: firing /mnt/1', 'a: firing f01000 deadline 7']);
	assert.equal(mesh.shown('a').length, 3);
});

test("a recovery's alarm names its miner and deadline, and not its job id", () => {
	const facts = { miner: 'f01000', deadline: 3, method: 'DeclareFaultsRecovered' };
	const alarm = { code: 'submission-refused', subject: 'ab'.repeat(32), facts };
	const mesh = new AlertMesh();
	mesh.alarms.a = [alarm];
	assert.equal(mesh.shown('a')[0].subject, 'f01000 deadline 3');
	assert.match(renderAlarms([alarm])[0], /submission-refused: f01000 deadline 3 method=DeclareFaultsRecovered/);
});

test('when the sender dies, the next node reports the death and resolves its incidents, and nothing repeats', async () => {
	const mesh = new AlertMesh();
	mesh.alarms.disks = [unmounted];
	await mesh.run();
	mesh.kill('a');
	assert.deepEqual(await mesh.run(), ['b: firing a']);
	mesh.alarms.disks = [];
	assert.deepEqual(await mesh.run(limits.alertReceiptMs / 1000 + 60), ['b: resolved /mnt/1']);
	mesh.start('a');
	assert.deepEqual(await mesh.run(limits.alertReceiptMs / 1000 + 60), ['b: resolved a']);
	assert.deepEqual(
		[...mesh.statements.values()].flatMap(({ type, value }) => (type.name === 'alert-receipts' ? value : [])),
		[],
		'receipts do not pile up',
	);
});

test('a sender that just died, fails or hangs delays a notification by one turn', async () => {
	for (const disable of [
		(mesh) => mesh.kill('a'),
		(mesh) => Object.assign(mesh, { answer: (name) => (name === 'a' ? 'no route' : null) }),
		(mesh) => Object.assign(mesh, { answer: (name) => (name === 'a' ? new Promise(() => {}) : null) }),
	]) {
		const mesh = new AlertMesh();
		await mesh.run(5);
		disable(mesh);
		mesh.alarms.disks = [unmounted];
		assert.deepEqual(await mesh.run((limits.alertFireMs + limits.alertTurnMs) / 1000 + 5), ['b: firing /mnt/1']);
	}
});

test("neither a restart nor the reporter's death resolves or repeats an incident", async () => {
	const mesh = new AlertMesh();
	mesh.alarms.disks = [unmounted];
	await mesh.run();
	for (const name of ['a', 'disks']) {
		mesh.kill(name);
		mesh.start(name);
	}
	mesh.alarms.disks = [];
	assert.deepEqual(await mesh.run(30), []);
	mesh.alarms.disks = [unmounted];
	assert.deepEqual(await mesh.run(), []);
	mesh.kill('disks');
	assert.deepEqual(await mesh.run(), ['a: firing disks']);
});

test('a receiver that was down raises an alarm and then gets what it missed, once', async () => {
	const mesh = new AlertMesh();
	mesh.answer = () => 'HTTP 503';
	mesh.alarms.disks = [unmounted];
	await mesh.run();
	mesh.alarms.disks = [];
	await mesh.run();
	assert.partialDeepStrictEqual(mesh.shown('disks'), [{ code: 'alert-delivery', detail: 'HTTP 503' }]);
	mesh.answer = () => null;
	assert.deepEqual(
		(await mesh.run()).map((line) => line.slice(3)),
		['firing /mnt/1', 'resolved /mnt/1'],
	);
	assert.deepEqual(mesh.shown('disks'), []);
});

test('a storm of alarms that overflows a statement sends no incident twice', async () => {
	const mesh = new AlertMesh();
	const facts = { reason: 'x '.repeat(500), advice: 'y '.repeat(500) };
	const storm = (name) =>
		Array.from({ length: 70 }, (_, path) => ({
			code: 'holdings-too-large',
			subject: `/${name}/${path}`,
			facts: { ...facts, node: `${name}-${path}` },
		}));
	mesh.alarms = { a: storm('a').slice(0, 15), disks: storm('disks') };
	const sent = (await mesh.run(120)).map((line) => line.slice(3));
	assert.ok(sent.length > 50 && sent.length < 85, `${sent.length} were sent`);
	assert.equal(new Set(sent).size, sent.length);
});

test('a lost member or full node is critical only without a substitute', async () => {
	const mesh = new AlertMesh('webhook', 'critical');
	mesh.kill('b');
	assert.deepEqual(await mesh.run(), []);
	mesh.kill('c');
	assert.deepEqual(await mesh.run(), ['a: firing c']);
	mesh.alarms.a = [{ code: 'chain-lost', subject: 'id-a', facts: {} }];
	assert.deepEqual(await mesh.run(), ['a: firing a']);
});

test('Alertmanager gets a firing alert repeatedly, and nothing after the resolve', async () => {
	const mesh = new AlertMesh('alertmanager');
	mesh.alarms.disks = [unmounted];
	await mesh.run();
	assert.ok((await mesh.run(61)).includes('a: firing /mnt/1'));
	mesh.alarms.disks = [];
	assert.equal((await mesh.run()).at(-1), 'a: resolved /mnt/1');
});

test('the heartbeat is sent at its interval until the node stops', async () => {
	const mesh = new AlertMesh('heartbeat');
	const beats = [];
	mesh.answer = (name) => beats.push(name) && null;
	await mesh.run(150);
	mesh.kill('a');
	await mesh.run(150);
	assert.equal(beats.filter((name) => name === 'a').length, 3);
});

test('control characters in an alarm do not reach a terminal', () => {
	const mesh = new AlertMesh();
	mesh.alarms.a = [{ ...unmounted, subject: '/mnt/\u001b[2J\nx' }];
	assert.equal(mesh.shown('a')[0].subject, '/mnt/\\u001b[2J x');
});

test('a partition is at risk until it is posted or reported as missed, if the node can see the chain', () => {
	const codes = (status) =>
		withDerivedAlarms({
			self: 'a',
			items: [item({ work: 'work-0' })],
			alarms: [],
			isShadowed: () => false,
			...status,
		}).map(({ code }) => code);
	assert.deepEqual(codes({}), ['deadline-at-risk']);
	assert.deepEqual(codes({ items: [item({ posted: true })] }), []);
	assert.deepEqual(codes({ alarms: [missed(0)] }), ['deadline-missed']);
	assert.deepEqual(codes({ isChainLost: true, isStoreStalled: true }), ['store-stalled', 'chain-lost']);
});

test('a deadline at risk in shadow mode is fixed by letting the mesh submit', () => {
	const [{ facts }] = withDerivedAlarms({ self: 'a', items: [item({})], alarms: [], isShadowed: () => true });
	assert.match(facts.advice, /`poster-node mode f01000 active`/);
});

test('a restarted sender with a long member_down_ms resolves what is fixed, but not a member that is still down', async () => {
	const mesh = new AlertMesh();
	mesh.alarms.a = [unmounted];
	mesh.kill('c');
	await mesh.run(60);
	mesh.kill('a');
	mesh.alarms.a = [];
	mesh.config.memberDownMs = 3_600_000;
	mesh.start('a');
	assert.deepEqual(await mesh.run(70), ['a: resolved /mnt/1']);
});

test('a critical alarm that lasts a few seconds is not sent', async () => {
	const mesh = new AlertMesh();
	mesh.alarms.disks = [unmounted];
	assert.deepEqual(await mesh.run(8), []);
	mesh.alarms.disks = [];
	assert.deepEqual(await mesh.run(), []);
});

test('a warning that turns critical is sent again, and Alertmanager drops the warning', async () => {
	for (const kind of ['webhook', 'alertmanager']) {
		const mesh = new AlertMesh(kind);
		const told = [];
		mesh.answer = (_, all) => told.push(...all.map(({ status, incident }) => `${status} ${incident.severity}`)) && null;
		for (const severities of [['warning'], ['critical'], ['warning'], ['critical'], []]) {
			mesh.alarms.disks = severities.map((severity) => ({ ...unmounted, facts: { ...unmounted.facts, severity } }));
			await mesh.run(300);
		}
		if (kind === 'webhook') assert.deepEqual(told, ['firing warning', 'firing critical', 'resolved critical']);
		else {
			const changes = told.filter((line, i) => line !== told[i - 1]);
			assert.deepEqual(changes, ['firing warning', 'resolved warning', 'firing critical', 'resolved critical']);
		}
	}
});

test("an incident carries the facts of its alarms, added up over a deadline's partitions", () => {
	const mesh = new AlertMesh();
	mesh.alarms.a = [0, 1].map((partition) => ({
		...missed(partition),
		facts: { ...missed(partition).facts, node: 'id-disks', count: 2, powerBytes: 2 ** 60, epochsLeft: 9 - partition },
	}));
	assert.partialDeepStrictEqual(mesh.shown('a'), [
		{ miners: ['f01000'], node: 'disks', count: 4, powerBytes: 2 ** 61, epochsLeft: 8 },
	]);
});
