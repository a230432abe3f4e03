import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adviceOf } from '../../../../src/domain/monitoring/setup.ts';

test("a replacement on Forest lifts that program's default fee limit", () => {
	const advice = adviceOf({ step: 'replace', target: 'f1a', nonce: 6, amountFil: '0.5' }, { fullNode: 'forest' });
	assert.match(advice, /`forest-cli mpool replace --auto --fee-limit 0.5 --from f1a --nonce 6`/);
});
