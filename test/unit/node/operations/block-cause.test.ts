import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adviceFor, causeText } from '../../../../src/node/operations/blocks/cause.ts';

test('a slow proof may have waited behind other wins, and a failed one has not', () => {
	const row = { cause: 'slow', error: null, sector: 1, readMs: 1000, totalMs: 18_000, prover: 'vm' };
	assert.match(causeText(row), /The proof on vm took 17s, including any wait in its queue\.$/);
	assert.match(adviceFor(row), /several wins .* add another prover .* Otherwise, run `poster-node doctor` on vm/);
	assert.equal(adviceFor({ ...row, cause: 'error' }), 'Run `poster-node doctor` on vm.');
});
