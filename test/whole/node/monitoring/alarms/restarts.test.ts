/** A restart pages only if time is short. An alarm that vanishes in a restart does not count as repaired. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
	CHAIN,
	DUE,
	expectNext,
	expectNone,
	inject,
	PROVER,
	startHealthy,
	statesOf,
	storage,
} from '../../../../sim/whole/steps/monitored.ts';
import { LONG } from '../../../../support/sweep.ts';

const MESH = [CHAIN, storage('disks'), PROVER];
const SLOW = { epochMs: 15_000 };

test(
	'the restart of the only storage node, prover or full node sends nothing while the deadline is far',
	LONG,
	async () => {
		using world = await startHealthy(MESH, SLOW);
		for (const fault of ['storage-killed disks', 'prover-killed prover', 'full-node-killed lotus-1']) {
			const repair = await inject(world, fault);
			await expectNone(world, 8);
			assert.deepEqual(await statesOf(world), ['at-risk'], fault);
			await repair();
			await expectNone(world, 8);
		}
	},
);

test('the page for a dead prover does not wait if a deadline is near or member_down_ms has passed', LONG, async () => {
	for (const isNear of [true, false]) {
		const config = isNear ? {} : { alerts: { member_down_ms: '45s' } };
		using world = await startHealthy([{ ...CHAIN, config }, storage('disks'), PROVER], SLOW);
		await inject(world, 'prover-killed prover');
		if (isNear) await world.skipTo(world.chain.deadline(1000, DUE).close - 45);
		await world.until(
			'the prover is notified',
			() => world.notifications.some(({ code }) => code === 'member-down'),
			7,
		);
	}
});

test('restarting a prover whose proofs are invalid resolves nothing, although its next proof takes long', async () => {
	using world = await startHealthy(MESH, { proveMs: 40_000 });
	const repair = await inject(world, 'proofs-invalid prover');
	await world.machine('prover').restart();
	await world.until('the file is notified', () => world.notifications.length > 0);
	await expectNext(world, 'critical params-unusable');
	await world.machine('prover').restart();
	await expectNone(world, 50);
	await repair();
	await world.untilHealthy();
	await expectNext(world, 'resolved params-unusable');
});

test('graceful restarts do not count as crashes, and a single one ends the alarm for a crash loop', LONG, async () => {
	using world = await startHealthy(MESH);
	const prover = world.machine('prover');
	for (let round = 0; round < 4; round++) {
		await prover.restart();
		await expectNone(world, 3);
	}
	for (let round = 0; round < 3; round++) {
		prover.kill();
		await prover.start();
		await world.epochs(3);
	}
	assert.match((await expectNext(world, 'critical member-down')).text, /keeps crashing: prover.*dmesg/s);
	await prover.restart();
	await expectNext(world, 'resolved member-down');
});
