import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Hono } from 'hono';
import { parseConfig } from '../../../../src/node/base/config/config.ts';
import { Queries } from '../../../../src/node/base/messaging/queries.ts';
import { Demand } from '../../../../src/node/monitoring/demand.ts';
import { MINER } from '../../../../src/node/monitoring/observations/sectors/wire.ts';
import { Random } from '../../../sim/common/random.ts';
import { largeLayout, named } from '../../../sim/whole/large-mesh.ts';
import type { Machine } from '../../../sim/whole/machine.ts';
import { webhookOf } from '../../../sim/whole/receivers.ts';
import { inject } from '../../../sim/whole/steps/monitored.ts';
import { World } from '../../../sim/whole/world.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { LONG } from '../../../support/sweep.ts';

/** Members notice the same fault this far apart. */
const START_TOLERANCE_MS = 20_000;

/** What the operator sees on a member, apart from figures that change with every second. */
async function answersOf(machine: Machine) {
	const { verdicts, meshAlarms, miners } = await machine.get('/status');
	const incidents = meshAlarms.toSorted((a, b) => a.id.localeCompare(b.id));
	const metrics: string = await machine.get('/metrics');
	return {
		starts: incidents.map(({ sinceWallMs }) => sinceWallMs),
		verdicts: verdicts.map(({ state, cause, powerBytes, causes }) => [state, cause, powerBytes, causes.toSorted()]),
		incidents: incidents.map((one) => [one.code, one.subject, one.severity, one.count, one.returns]),
		sectors: miners.map(({ live, atRisk, noHolder, oneHolder }) => [live, atRisk, noHolder, oneHolder]),
		metrics: metrics.match(/^poster_miner_(verdict|power|sectors).*/gm).toSorted(),
	};
}

test('a read of any route fetches the reports if they were due to be dropped, even before a pass has begun the rest', async (t) => {
	const clock = new ManualClock();
	const publicRoutes = new Hono();
	const demand = new Demand({
		clock,
		control: { publicRoutes },
		core: { hasQuietRoles: () => true, members: () => [] },
		settings: { current: parseConfig('', 'config.toml') },
		tasks: { run: (_name, task) => task(t.signal) },
	});
	await demand.read();
	const fetches = t.mock.method(demand, 'fetchReports');
	await demand.read();
	clock.advance(300_000);
	for (const path of ['/healthz', '/winning-post', '/stop']) await publicRoutes.request(path);
	assert.deepEqual([demand.isWanted, fetches.mock.callCount()], [false, 0]);
	await publicRoutes.request('/a-new-route');
	assert.equal(fetches.mock.callCount(), 1);
});

test('a member of a large mesh that only stores sectors', LONG, async (t) => {
	using world = await World.start(largeLayout(31, 1, 6_000));
	const random = Random.of(1, 'faults');
	// The first servers have each sector twice. Faults strike those, and the operator reads the others.
	const [awake, ...resting] = named(world, 'storage').slice(12);
	await world.until('safe', async () => (await awake.get('/verdicts')).verdicts[0].state === 'safe');
	const assertSameAnswers = async (machine: Machine): Promise<void> => {
		const { starts, ...expected } = await answersOf(awake);
		const { starts: adopted, ...actual } = await answersOf(machine);
		assert.deepEqual(actual, expected);
		assert.ok(expected.incidents.some(([code]) => code === 'sectors-at-risk'));
		for (const [index, startMs] of starts.entries()) assert.ok(Math.abs(adopted[index] - startMs) < START_TOLERANCE_MS);
	};

	await t.test('fetches no reports while nobody reads it', async ({ mock }) => {
		const asks = mock.method(Queries.prototype, 'ask');
		await world.epochs(8);
		const fetchers = new Set(asks.mock.calls.filter((call) => call.arguments[1] === MINER).map((call) => call.this));
		assert.equal(fetchers.size, [...named(world, 'prover'), awake].length);
	});

	await t.test('answers at once like one that has been awake all the time', async () => {
		for (const [round, kinds] of [
			['disk-unmounted', 'mount-stale'],
			['disk-emptied', 'disk-unreadable'],
		].entries()) {
			const pages = world.notifications.length;
			const first = 2 * (3 * round + random.between(0, 2)) + 1;
			await inject(world, `${random.pick(kinds)} /mnt/${first}`);
			world.machine(`storage-${first + 1}`).kill();
			await world.until('a page', () => world.notifications.slice(pages).some((one) => one.severity === 'critical'));
			await world.time.run(2 * START_TOLERANCE_MS);
			await assertSameAnswers(resting[round]);
		}
	});

	await t.test('rests again, and takes no fault that has lasted meanwhile for a new one', async () => {
		const [machine] = resting;
		const clearsRisk = ({ source, message, facts }) =>
			source === machine.name && facts.alarm === 'sectors-at-risk' && message.startsWith('alarm cleared');
		await world.until('the rest', async () => (await awake.get('/verdicts')) && world.logs.some(clearsRisk), 60);
		await world.time.run(2 * START_TOLERANCE_MS);
		await assertSameAnswers(machine);
	});

	await t.test('relays that it cannot write its store', async () => {
		const { name, store } = resting[2];
		store.hold();
		const isStall = ({ code, nodes }) => code === 'store-stalled' && nodes.includes(name);
		await world.until('a message', () => world.notifications.some(isStall), 40);
	});

	await t.test('notifies a receiver that it gets', async () => {
		const machine = resting[3];
		machine.editConfig((config) => config.alerts.webhook.push(webhookOf('night')));
		machine.hangUp();
		const isPage = ({ receiver, severity }) => receiver === 'night' && severity === 'critical';
		await world.until('the page', () => world.notifications.some(isPage), 20);
	});
});
