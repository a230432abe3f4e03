import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adviceFor, causeText } from '../../../../../src/node/operations/blocks/cause.ts';

test('a slow proof may have waited behind other wins, and a failed one has not', () => {
	const row = { cause: 'slow', error: null, sector: 1, readMs: 1000, totalMs: 18_000, prover: 'vm' };
	assert.match(causeText(row), /The proof on vm took 17s, including any wait in its queue\.$/);
	assert.match(adviceFor(row), /several wins .* add another prover .* Otherwise, run `poster-node doctor` on vm/);
	assert.equal(adviceFor({ ...row, cause: 'error' }), 'Run `poster-node doctor` on vm.');
});

test('a check that hangs or is slow is not blamed on the disk', () => {
	const row = { cause: 'slow', node: 'a', sector: 1, storage: null, path: null, prover: null, totalMs: 25_000 };
	const hung = { ...row, fetchMs: 300, readMs: null, error: { code: 'winning-timeout' } };
	assert.match(causeText(hung), /The check of the vanilla proof on a did not finish\.$/);
	assert.match(adviceFor(hung), /^Check the load, the free memory and the spool disk of a\./);
	assert.match(causeText({ ...hung, readMs: 20_300 }), /The check of the vanilla proof on a took 20s\.$/);
	// The read never ended, or took most of the time. Earlier releases record no `fetchMs`.
	for (const fetchMs of [null, 24_000, undefined])
		assert.equal(adviceFor({ ...hung, fetchMs }), 'Check the disk that holds sector 1.');
});
