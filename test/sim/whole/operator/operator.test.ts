/** A sample of `npm run gate -- operator`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawCase } from './draw.ts';
import { play } from './play.ts';

for (const seed of [12, 13]) {
	const { task, part, setup } = drawCase(seed);
	test(`seed ${seed}: the advice holds for a ${task} (${part}, ${setup})`, async () => {
		const { outcome, detail, story } = await play(seed);
		assert.equal(outcome, 'held', [`${outcome}: ${detail}`, ...story].join('\n'));
	});
}
