/** When a missed deadline pages, which cause it names, and why it never counts as a repair. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notificationText, withVerdicts } from '../../../../../src/node/monitoring/notifications/notification.ts';
import { AlertsFixture, alarm, faulty, ofDeadline } from './fixture.ts';

const params = alarm('params-unusable', '/params/v28', { node: 'c' });
const atRisk = ofDeadline('deadline-at-risk');
const missed = ofDeadline('deadline-missed');

const mute = ({ alerts }) => alerts.silences.mute({ code: params.code }, { forMs: 1e9, by: 'a', reason: '' });

test('a miss does not page if a page has said that its cause stops all proofs, but a miss after the repair does', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms = { c: [params], a: [atRisk] };
	assert.deepEqual(await fixture.nextMessages(), ['critical params-unusable']);
	fixture.alarms.a = [missed, faulty(4)];
	assert.deepEqual(await fixture.nextMessages(), []);
	fixture.alarms.c = [];
	assert.deepEqual(await fixture.nextMessages(), ['resolved params-unusable', 'warning deadline-missed']);
	fixture.alarms.a = [missed, ofDeadline('deadline-missed', 8), faulty(8)];
	assert.deepEqual(await fixture.nextMessages(), ['critical deadline-missed']);
});

test('a miss that nothing has announced is notified with its cause and its cost', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.rate = (one) => one;
	fixture.alarms.c = [params];
	await fixture.nextMessages();
	fixture.alarms.a = [{ ...missed, facts: { ...missed.facts, powerBytes: 2 ** 37 } }];
	assert.deepEqual(await fixture.nextMessages(), ['critical deadline-missed']);
	assert.match(notificationText(fixture.last[0]), /cost 128 GiB of power.*\nCaused by: A parameter file is unusable/);
});

test('a message about several misses counts the power of each once, also as a warning', () => {
	const miss = (id) => ({
		id,
		code: 'deadline-missed',
		severity: 'warning',
		subject: id,
		nodes: [],
		powerBytes: 2 ** 37,
		summary: '',
		detail: '',
		fix: '',
	});
	const verdicts = ['a', 'b'].map((id) => ({ miner: id, state: 'at-risk', causes: [id], warnings: [] }));
	const judgment = { verdicts, stakesOf: () => ({ powerBytes: 2 ** 37, leftMs: null }) };
	for (const severity of ['critical', 'warning']) {
		const sent = withVerdicts(
			{ status: 'firing', incident: { ...miss('a'), severity }, consequences: [miss('b')] },
			judgment,
		);
		assert.match(notificationText(sent), /cost 256 GiB of power/);
		assert.equal(sent.incident.powerBytes, 2 ** 38);
	}
});

test('a miss pages if the page about its cause did not say that whole proofs would stop', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.rate = (one) => one;
	fixture.alarms.c = [params];
	await fixture.nextMessages();
	fixture.alarms.a = [missed];
	assert.deepEqual(await fixture.nextMessages(), ['critical deadline-missed']);
	assert.equal(fixture.last[0].cause.code, params.code);
});

test('a page that warned of a miss is resolved only when the lost power has returned', async () => {
	for (const kind of ['webhook', 'alertmanager']) {
		for (const warning of [atRisk, alarm('infeasible', 'capacity'), ofDeadline('nothing-left-to-prove')]) {
			const fixture = await AlertsFixture.settled(kind);
			const messages = [];
			for (const alarms of [[warning], [warning, atRisk], [missed, faulty(4)], [faulty(4)]]) {
				fixture.alarms.a = alarms;
				messages.push(...(await fixture.nextMessages()));
			}
			const codes = [warning.code, missed.code];
			assert.deepEqual(new Set(messages), new Set(codes.map((code) => `critical ${code}`)));
			fixture.alarms.a = [];
			const ends = (await fixture.nextMessages()).filter((line) => line.startsWith('resolved'));
			assert.deepEqual(ends.sort(), codes.map((code) => `resolved ${code}`).sort());
		}
	}
});

test('a deadline at risk is not resolved when its reporter loses its full node', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms.a = [atRisk];
	await fixture.nextMessages();
	fixture.alarms.a = [alarm('chain-lost', 'id-a')];
	assert.deepEqual(await fixture.nextMessages(), ['warning chain-lost']);
});

test('an outage that began after the close does not explain the miss', async () => {
	for (const [ageMs, isExplained] of [
		[0, true],
		[50_000, false],
	]) {
		const fixture = await AlertsFixture.settled();
		await fixture.run(60);
		fixture.rate = (one) => one;
		fixture.alarms.c = [params];
		await fixture.nextMessages();
		fixture.alarms.a = [{ ...missed, facts: { ...missed.facts, ageMs } }];
		assert.deepEqual(await fixture.nextMessages(), ['critical deadline-missed']);
		assert.equal(fixture.last[0].cause !== undefined, isExplained);
	}
});

test("a fault that endangers one miner does not explain another's deadline", async () => {
	const fixture = await AlertsFixture.settled();
	fixture.rate = (one) => (one.code === params.code ? { ...one, endangers: ['f02000'] } : one);
	fixture.alarms.c = [params];
	await fixture.nextMessages(60);
	fixture.alarms.a = [atRisk];
	assert.deepEqual(await fixture.nextMessages(), ['critical deadline-at-risk']);
});

test('a member that is down because it lacks the mesh key is reported as mesh-key-missing', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.down.add('c');
	fixture.alarms.b = [alarm('mesh-key-missing', 'c', { advice: 'Run `poster-node roster invite`.' })];
	assert.deepEqual(await fixture.nextMessages(), ['critical mesh-key-missing']);
});

test('a restarted node does not notify a miss again', async () => {
	const fixture = await AlertsFixture.settled();
	const closedMs = fixture.clock.wallMs();
	const raise = () => {
		const ageMs = fixture.clock.wallMs() - closedMs;
		fixture.alarms.a = [{ ...missed, facts: { ...missed.facts, ageMs } }, faulty(4)];
	};
	raise();
	assert.deepEqual(await fixture.nextMessages(), ['critical deadline-missed']);
	fixture.alarms.a = [faulty(4)];
	await fixture.run(100);
	fixture.restart();
	raise();
	assert.deepEqual(await fixture.nextMessages(), []);
});

test('a fault that was notified after the deadline at risk is not resolved by the miss', async () => {
	for (const late of [alarm('infeasible', 'capacity'), alarm('submission-stuck', 'f3sender/3', { miner: 'f01000' })]) {
		const fixture = await AlertsFixture.settled();
		const messages = [];
		for (const alarms of [[atRisk], [atRisk, late], [atRisk], [missed]]) {
			fixture.alarms.a = alarms;
			messages.push(...(await fixture.nextMessages()));
		}
		assert.deepEqual(messages, ['critical deadline-at-risk', `critical ${late.code}`, 'critical deadline-missed']);
	}
});

test('a stalled full node is not resolved by becoming unreachable', async () => {
	const fixture = await AlertsFixture.settled();
	fixture.alarms.a = [alarm('chain-stalled', 'a')];
	await fixture.nextMessages();
	fixture.alarms.a = [alarm('chain-lost', 'id-a')];
	assert.deepEqual(await fixture.nextMessages(), ['warning chain-lost']);
});

test('a failed WinningPoSt adapter is not taken for the cause of a lost block or a late deadline', async () => {
	const fixture = await AlertsFixture.settled();
	const blocks = ['f01000', 'f02000'].map((miner) => alarm('block-lost', `${miner} epoch 5`, { miner }));
	fixture.alarms = {
		c: [alarm('adapter-disconnected', 'damocles-winning/ext-prover', { component: 'winning-adapter' })],
		a: [...blocks, atRisk],
	};
	assert.equal((await fixture.nextMessages()).length, 3);
	assert.deepEqual(
		fixture.shown().filter(({ causedBy }) => causedBy),
		[],
	);
	assert.equal(fixture.shown().at(-1).code, 'block-lost');
});

test('a muted fault that stops all proofs pages once, with its first loss', async () => {
	const fixture = await AlertsFixture.settled();
	mute(fixture);
	fixture.alarms = { c: [params], a: [] };
	assert.deepEqual(await fixture.nextMessages(), []);
	const sent = [];
	for (let deadline = 1; deadline <= 5; deadline++) {
		fixture.alarms.a.push(ofDeadline('deadline-missed', deadline));
		fixture.alarms.b = [faulty(4 * deadline)];
		await fixture.run(20);
		sent.push(...fixture.last.map(({ incident, consequences }) => [incident, ...consequences].map(({ code }) => code)));
	}
	assert.deepEqual(sent, [['sectors-faulty', 'params-unusable']]);
});
