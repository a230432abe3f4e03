/** A sample of `npm run gate -- short-faults`. The third proof runs from about epoch 25 to 37 after the challenge. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SWEPT, sweep } from '../../../support/sweep.ts';
import type { Case } from './cases.ts';
import { hasLost, play } from './play.ts';

const SAMPLE: readonly Case[] = [
	{ setup: 'attached', fault: 'worker-crash', at: 35, seconds: 0 },
	{ setup: 'attached', fault: 'verifier-away', at: 23, seconds: 120 },
	{ setup: 'attached', fault: 'link-lost', at: 30, seconds: 120 },
];

for (const one of sweep(1, SAMPLE)) {
	test(`${one.setup}: ${one.fault} at epoch ${one.at} of the deadline costs no sector`, SWEPT, async () => {
		const outcome = await play(one);
		assert.ok(!hasLost(outcome), ['sectors were lost', ...outcome.logs].join('\n'));
	});
}
