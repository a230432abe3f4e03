/** The seeds of the core's simulator that catch a mutant. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CATCHERS } from '../../long/mutants/catalogue.ts';
import { readArguments } from './arguments.ts';
import { runSeeds } from './campaign.ts';
import { hasFailed } from './simulate.ts';

for (const catcher of CATCHERS.filter((line) => line.startsWith('sim '))) {
	test(`${catcher} passes`, async () => {
		const outcomes = [];
		await runSeeds(readArguments(catcher.split(' ').slice(1)), (outcome) => outcomes.push(outcome));
		assert.ok(outcomes.length > 0);
		for (const outcome of outcomes)
			assert.ok(!hasFailed(outcome), [...outcome.missed, ...outcome.fees.avoidable, ...outcome.violations].join('\n'));
	});
}
