/** An alarm that stays open must cause no extra work. The benchmarks measure the CPU time; these tests count the work. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Queries } from '../../../../src/node/base/messaging/queries.ts';
import { Tasks } from '../../../../src/node/base/runtime/tasks.ts';
import { MINER } from '../../../../src/node/monitoring/observations/sectors/wire.ts';
import { DUE, largeLayout, loseServer, withOldServer } from '../../../sim/whole/large-mesh.ts';
import { deleteFiles } from '../../../sim/whole/sectors.ts';
import { World } from '../../../sim/whole/world.ts';
import { LONG } from '../../../support/sweep.ts';

/** Every member refreshes its reports once in this time. */
const ROUND_EPOCHS = 8;

async function start(machines: number) {
	const world = await World.start(withOldServer(largeLayout(machines, 2)));
	await world.epochs(6);
	await world.untilHealthy();
	return world;
}

/** Records the calls without their stack traces, which `mock.method` would keep. */
async function callsOf(prototype, name: string, during: () => Promise<unknown>) {
	const calls = [];
	const original = prototype[name];
	prototype[name] = function (...args) {
		calls.push(args);
		return original.apply(this, args);
	};
	await during().finally(() => Object.assign(prototype, { [name]: original }));
	return calls;
}

async function assertFaultsAddNoPasses(world: World) {
	const passes = async () => {
		const runs = await callsOf(Tasks.prototype, 'run', () => world.epochs(ROUND_EPOCHS));
		return runs.filter(([name]) => name === 'verdict').length / world.running.length;
	};
	const healthy = await passes();
	await loseServer(world);
	const { meshAlarms } = await world.machine('storage-1').get('/status');
	assert.deepEqual(new Set(meshAlarms.map(({ code }) => code)), new Set(['member-down', 'sectors-faulty']));
	const withFaults = await passes();
	assert.ok(healthy > 0 && withFaults <= 1.2 * healthy, `${withFaults} passes against ${healthy}`);
}

test('faulty sectors and a dead server add no monitoring passes to a small mesh', LONG, async () => {
	using world = await start(7);
	await assertFaultsAddNoPasses(world);
});

test('a large mesh with long-standing faults', LONG, async (t) => {
	using world = await start(31);

	await t.test('makes no more monitoring passes than a healthy one', () => assertFaultsAddNoPasses(world));

	await t.test('fetches only the report of the miner that has changed', async () => {
		const [changed, other] = world.layout.miners;
		const fetches = async () => {
			const asks = await callsOf(Queries.prototype, 'ask', () => world.epochs(ROUND_EPOCHS));
			return asks.filter(([, query, request]) => query === MINER && request.miner === other.id).length;
		};
		const idle = await fetches();
		deleteFiles(world, changed.id, changed.deadlines[DUE].slice(0, 1));
		const afterChange = await fetches();
		assert.ok(idle > 0 && afterChange <= 1.1 * idle, `${afterChange} fetches against ${idle}`);
		for (const machine of world.running) {
			const { meshAlarms } = await machine.get('/status');
			assert.ok(
				meshAlarms.some(({ code }) => code === 'sectors-at-risk'),
				machine.name,
			);
		}
	});
});
