/** A bug outside the proving path must cost no proof, and must not stay silent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SharedValues } from '../../../../src/node/base/messaging/shared-values.ts';
import { Tasks } from '../../../../src/node/base/runtime/tasks.ts';
import { MeshAlarms } from '../../../../src/node/monitoring/alarms/mesh-alarms.ts';
import { Alerts } from '../../../../src/node/monitoring/notifications/alerts.ts';
import { Notifier } from '../../../../src/node/monitoring/notifications/notifier.ts';
import { Links } from '../../../../src/node/monitoring/observations/rehearsal/links.ts';
import { MinerWatch } from '../../../../src/node/monitoring/observations/sectors/miner-watch.ts';
import { epochsOf, untilLanded } from '../../../sim/whole/steps/deadline-steps.ts';
import {
	complete,
	DUE,
	inject,
	layoutOf,
	minersOf,
	startHealthy,
	statesOf,
} from '../../../sim/whole/steps/monitored.ts';
import { pages } from '../../../sim/whole/steps/old-trouble.ts';
import { World } from '../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../support/sweep.ts';

function bug(): never {
	throw new TypeError('injected');
}

const minutes = (world: World, count: number): Promise<void> => world.time.run(count * 60_000);
const headlinesOf = ({ notifications }: World): string[] => notifications.map(({ text }) => text.split(':')[0]);
const FAILED = '[critical] Monitoring has failed';

test('a fault still pages after monitoring has thrown between two passes', async (t) => {
	using world = await startHealthy([complete('a')]);
	const { mock } = t.mock.method(Alerts.prototype, 'isWaiting', bug, { times: 1 });
	await world.until('the throw', () => mock.callCount() > 0);
	await inject(world, 'disk-emptied /a/1000');
	await world.until('a page', () => pages(world).some(({ text }) => text.includes('f01000 is at risk')), 40);
});

test('if monitoring throws on every member, one page is sent, and `status` and `claims` still work', async (t) => {
	using world = await startHealthy([complete('a'), complete('b')], { epochMs: 30_000 });
	const { mock } = t.mock.method(MeshAlarms.prototype, 'update', bug);
	await minutes(world, 5);
	assert.deepEqual([headlinesOf(world), await statesOf(world)], [[FAILED], ['unknown']]);
	for (const [command, shown] of [
		['status', /cannot work out its verdicts/],
		['claims', /Next: deadline 5.*The task verdict failed/s],
	] as const) {
		const { stdout, stderr } = await world.machine('a').cli(command);
		assert.match(stdout, shown, stderr);
	}
	mock.restore();
	await minutes(world, 2);
	assert.ok(headlinesOf(world).includes('[resolved] Monitoring has failed'));
	assert.equal(headlinesOf(world).filter((one) => one.startsWith('[critical]')).length, 1);
});

test('a verdict expires if no pass follows', async (t) => {
	using world = await startHealthy([complete('a')], { epochMs: 30_000 });
	const { run } = Tasks.prototype;
	t.mock.method(Tasks.prototype, 'run', function (name, task) {
		return name === 'verdict' ? Promise.withResolvers().promise : run.call(this, name, task);
	});
	await minutes(world, 4);
	assert.deepEqual([headlinesOf(world), await statesOf(world)], [[FAILED], ['unknown']]);
});

test('if the notifier keeps throwing, a page says that monitoring has failed', async (t) => {
	using world = await startHealthy([complete('a')], { epochMs: 30_000 });
	t.mock.method(Notifier.prototype, 'tick', bug);
	await minutes(world, 4);
	assert.deepEqual(headlinesOf(world), [FAILED]);
});

test("a node keeps running and notifying if its handler for another member's death throws", async (t) => {
	using world = await startHealthy([complete('a'), complete('b')]);
	const { mock } = t.mock.method(Links.prototype, 'onReset', bug);
	world.machine('b').kill();
	await world.until('the warning', () => world.notifications.some(({ code }) => code === 'member-down'));
	assert.ok(mock.callCount() > 0 && world.machine('a').isRunning);
});

for (const [method, task] of sweep(1, [
	['onChange', 'verdict'],
	['onChange', 'callers'],
	['every', 'health'],
] as const)) {
	test(`if the task ${task} cannot start, the node still proves, and sends a page`, SWEPT, async (t) => {
		const original = Tasks.prototype[method];
		t.mock.method(Tasks.prototype, method, function (name, ...rest) {
			return name === task ? bug() : original.call(this, name, ...rest);
		});
		const startEpoch = epochsOf(DUE).challenge - 2;
		using world = await World.start(layoutOf([complete('a')], { epochMs: 6_000, startEpoch }));
		await world.until('a proof and a page', () => world.chain.hasLanded(1000, DUE) && pages(world).length > 0, 60);
	});
}

test('a sector watch that keeps throwing pages once for all miners and members', LONG, async (t) => {
	const ids = [1000, 1001];
	const more = { miners: minersOf(...ids), epochMs: 30_000 };
	using world = await startHealthy([complete('a', ids), complete('b', ids)], more);
	const { mock } = t.mock.method(MinerWatch.prototype, 'refresh', bug);
	await minutes(world, 5);
	assert.deepEqual(
		headlinesOf(world).filter((one) => one.startsWith('[critical]')),
		[FAILED],
	);
	mock.restore();
	await minutes(world, 2);
	assert.ok(headlinesOf(world).includes('[resolved] Monitoring has failed'));
});

test("the mesh proves for lotus-miner although every read of that program's setup throws", async (t) => {
	const miners = minersOf(1000).map((miner) => ({ ...miner, mode: 'watch' as const }));
	using world = await startHealthy([{ ...complete('a'), hasAdapter: true }], { caller: 'lotus', miners });
	const { list } = SharedValues.prototype;
	t.mock.method(SharedValues.prototype, 'list', function (type) {
		return type.name === 'lotus-setup' ? bug() : list.call(this, type);
	});
	await world.skipTo(epochsOf(DUE).challenge);
	await untilLanded(world, [1000], DUE);
	assert.equal(world.callers[0].provedAlone.size, 0);
});
