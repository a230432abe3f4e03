/** Pre-checks share the disks with the miner software, which has sectors in consecutive deadlines. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { DiskSource } from '../../../../../../sim/whole/fakes/disk.ts';
import { type Mode, range } from '../../../../../../sim/whole/layout.ts';
import { epochsOf, pushPost } from '../../../../../../sim/whole/steps/deadline-steps.ts';
import { expectNext, inject, startHealthy } from '../../../../../../sim/whole/steps/monitored.ts';
import type { World } from '../../../../../../sim/whole/world.ts';

const DEADLINES = 6;
const SECTORS = 300;
const { challenge, open } = epochsOf(1);

/** Returns the world, and a function that counts the sectors read up to an epoch. */
async function start(t: TestContext, mode: Mode): Promise<[World, (epoch: number) => Promise<number>]> {
	const { mock } = t.mock.method(DiskSource.prototype, 'generate');
	const disks = { '/disk': { 1000: range(DEADLINES * SECTORS) } };
	const deadlines = Object.fromEntries(range(DEADLINES).map((i) => [i + 1, range(SECTORS, i * SECTORS)]));
	const world = await startHealthy([{ name: 'one', roles: ['chain', 'storage'], receivers: ['ops'], disks }], {
		startEpoch: challenge - 8,
		miners: [{ id: 1000, mode, deadlines }],
	});
	t.after(() => world[Symbol.dispose]());
	const readUntil = async (epoch: number): Promise<number> => {
		mock.resetCalls();
		await world.runTo(epoch);
		return mock.calls.reduce((sum, call) => sum + call.arguments[0].sectors.length, 0);
	};
	return [world, readUntil];
}

test("in shadow mode, no sector is read from the start of the miner software's proof until it lands", async (t) => {
	const [world, readUntil] = await start(t, 'shadow');
	assert.ok((await readUntil(challenge)) > 0);
	assert.ok((await readUntil(challenge + 2)) < SECTORS, 'nothing is read for a shadow proof');
	assert.equal(await readUntil(open + 2), 0);
	await pushPost(world, 1000, 1);
	assert.ok((await readUntil(open + 8)) > 0);
});

test('a disk that is lost during the pause pages before the pause ends', async (t) => {
	const [world] = await start(t, 'watch');
	await world.runTo(challenge + 3);
	await inject(world, 'disk-unmounted /disk');
	await expectNext(world, 'critical storage-unavailable');
});
