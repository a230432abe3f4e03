import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { compareEngines } from '../../../../../src/node/proving/prover/bench-engines.ts';
import { spreadOf } from '../../../../../src/node/proving/prover/proof-times.ts';

test('every engine of a GPU gets one row, even if its kernels fail, and times do not change the selection', async () => {
	const slot = { gpu: { kernels: ['bellperson', 'sppark'] } };
	const time = async ({ kernels }) => {
		if (kernels === 'sppark') throw new PosterError('prover-failed', 'out of memory');
		return spreadOf([2]);
	};
	const rows = async (engine, kernels, ms = 1) =>
		(await compareEngines(slot, { engine, kernels, whole: spreadOf([ms]) }, time)).map(
			(row) => `${row.engine} ${row.kernels} ${row.selected} ${row.whole?.p50Ms ?? row.error}`,
		);
	assert.deepEqual(await rows('stock', 'bellperson'), [
		'stock bellperson true 1',
		'own bellperson false 2',
		'own sppark false out of memory',
	]);
	assert.deepEqual(await rows('own', 'sppark'), ['own sppark true 1', 'own bellperson false 2']);
	assert.deepEqual(await rows('own', 'sppark', 3), ['own sppark true 3', 'own bellperson false 2']);
});
