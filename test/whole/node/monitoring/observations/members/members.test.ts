import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SharedValues } from '../../../../../../src/node/base/messaging/shared-values.ts';
import {
	CHAIN,
	expectNext,
	expectNone,
	PROVER,
	startHealthy,
	storage,
} from '../../../../../sim/whole/steps/monitored.ts';

for (const [name, state] of [
	['prover', 'safe'],
	['disks', 'at-risk'],
]) {
	test(`a member before 0.17 pages once, stays connected and counts for no role: ${name}`, async ({ mock }) => {
		using world = await startHealthy([CHAIN, storage('disks'), PROVER, { ...PROVER, name: 'spare' }]);
		const machine = world.machine(name);
		await machine.stop();
		const startMs = world.network.get(world.machine('chain').id).clock.wallMs();
		const { publish } = SharedValues.prototype;
		const oldRelease = mock.method(SharedValues.prototype, 'publish', function (type, subject, value) {
			publish.call(this, type, subject, value.startedWallMs >= startMs ? { ...value, version: '0.16.0' } : value);
		});
		await machine.start();
		assert.match((await expectNext(world, 'critical member-outdated')).text, /Upgrade poster-node.*runs 0\.16\.0/s);
		await expectNone(world, 30);
		const { connected, verdicts } = await world.machine('chain').get('/status');
		assert.deepEqual([connected, verdicts[0].state], [3, state]);

		oldRelease.mock.restore();
		await machine.restart();
		await expectNext(world, 'resolved member-outdated');
		await expectNone(world);
	});
}
