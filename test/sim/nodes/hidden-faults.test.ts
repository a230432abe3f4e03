/** Faults behind a part that still answers must page. What a member only guesses must not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MachineLayout } from '../whole/layout.ts';
import { epochsOf } from './deadline-steps.ts';
import { startHealthy, statesOf, storage } from './monitored.ts';
import { pages } from './old-trouble.ts';

const ALONE: MachineLayout = {
	...storage('one'),
	roles: ['chain', 'storage', 'prover', 'submitter'],
	receivers: ['ops'],
};
const { challenge, close } = epochsOf(2);
const deadlines = { 2: [1, 2, 3, 4] };

for (const [times, isPaged] of [
	[6, true],
	[2.5, false],
] as const) {
	test(`the only prover becomes ${times} times slower, and ${isPaged ? 'is named in time' : 'lands without a page'}`, async () => {
		const proveMs = 7.5 * 60_000;
		const miners = [{ id: 1000, deadlines }];
		using world = await startHealthy([ALONE], { epochMs: 30_000, proveMs, startEpoch: challenge - 90, miners });
		await world.skipTo(challenge - 3);
		world.machine('one').hardware.proveMs = times * proveMs;
		await world.find(() => pages(world).length > 0 || world.chain.hasLanded(1000, 2), 80);
		assert.deepEqual([pages(world).length, await statesOf(world)], isPaged ? [1, ['at-risk']] : [0, ['safe']]);
		if (!isPaged) return;
		assert.match(pages(world)[0].text, /A proof is overdue.* on one/);
		assert.ok(close - world.chain.height >= 40);
	});
}
