/** Faults that begin together share a notification, and each keeps its own text and fix. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CHAIN, complete, DUE, inject, PROVER, startHealthy, storage } from '../../../../sim/whole/steps/monitored.ts';
import { run } from '../../../../sim/whole/steps/operator-steps.ts';
import { LONG } from '../../../../support/sweep.ts';

/** The only notification, and what `alerts` shows at that time. */
async function textsOf(world, name) {
	await world.until('the page', () => world.notifications.length > 0);
	await world.epochs(5);
	assert.equal(world.notifications.length, 1);
	const { stdout } = await world.machine(name).cli('alerts');
	return [world.notifications[0].text, stdout];
}

test('a crash is not reported as the drain of another member, and comes first if it costs more', async () => {
	const node = { ...CHAIN, roles: [...CHAIN.roles, 'prover'] } as const;
	using world = await startHealthy([node, { name: 'relay', roles: ['bootstrap'] }, PROVER, storage('disks')]);
	await run(world.machine('prover'), 'stop --drain');
	await world.epochs(1);
	await inject(world, 'storage-killed disks');
	for (const text of await textsOf(world, 'chain')) {
		const [crash, drain] = text.split('A member was drained: prover');
		assert.match(crash, /A member is down: disks.*Fix: +Start the poster-node service on disks/s);
		assert.doesNotMatch(crash, /drain|prover/);
		assert.match(drain, /has stopped it.*Start the poster-node service on prover/s);
	}
});

test('the sectors of two disks each have their numbers and their fix, the nearer deadline first', async () => {
	const disks = { '/far': { 1000: [1, 2] }, '/near': { 1000: [3, 4] } };
	const miners = [{ id: 1000, deadlines: { [DUE]: [3, 4], 20: [1, 2] } }];
	using world = await startHealthy([{ ...complete('node'), disks }], { miners });
	for (const path of Object.keys(disks)) await inject(world, `disk-emptied ${path}`);
	for (const text of await textsOf(world, 'node')) {
		for (const part of [/\(3-4\).*\(1-2\)/s, /s-t01000-3 to \/near.*s-t01000-1 to \/far/s]) assert.match(text, part);
		assert.doesNotMatch(text, /similar alarm/);
	}
});

test('two full nodes that hang each have their fix', LONG, async () => {
	using world = await startHealthy([complete('a'), { ...complete('b'), fullNodes: [1] }]);
	for (const name of ['lotus-1', 'lotus-2']) await inject(world, `full-node-hangs ${name}`);
	for (const text of await textsOf(world, 'a'))
		for (const name of ['a', 'b']) assert.match(text, new RegExp(`(Fix|Its fix): .*full node of ${name}\\b`));
});
