/**
 * Advice that allows nothing would also lose nothing, so no drawn seed can tell whether it is useful. These cases do.
 * In each, the mesh knows how long the proofs take. Elsewhere the advice rightly keeps more in reserve, for the reasons
 * under "Advice" in docs/development/benchmarks.md.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LONG } from '../../../support/sweep.ts';
import { drawCase } from './draw.ts';
import { PLAYERS } from './play.ts';
import { Trial } from './trial.ts';

const FIVE_MINUTES_EPOCHS = 10;

for (const one of [30, 1, 22].map(drawCase)) {
	test(`the advice for a ${one.task} (${one.part}, ${one.setup}) gives away five minutes at most`, LONG, async () => {
		const trial = new Trial(one);
		const { outcome, detail, allowed } = await PLAYERS[one.task](trial);
		assert.deepEqual([outcome, trial.pages.findings], ['held', []], detail);
		assert.ok(Number.isFinite(allowed.until), detail);
		// A page gives one time for both of its remedies. The repair takes longer than the rescue, so it sets that time.
		assert.ok(await trial.loses(allowed.from, allowed.until + FIVE_MINUTES_EPOCHS + 1), detail);
	});
}
