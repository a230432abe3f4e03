import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordSkips } from '../../../../../../src/node/monitoring/observations/miner-software/skips/skipped-stores.ts';

test('skips in more stores than fit the record cause a warning', (t) => {
	const log = { warn: t.mock.fn() };
	const node = { core: { self: 'chain' }, log, values: { list: () => [], publish() {} } };
	const skip = { deadline: 1, close: 120, sector: 1, count: 1, isEnded: false };
	const warningsAfter = (length: number): number => {
		const skips = Array.from({ length }, (_, index) => ({ ...skip, store: `store-${index}` }));
		recordSkips(node, 1000, skips);
		return log.warn.mock.callCount();
	};
	assert.deepEqual([warningsAfter(300), warningsAfter(1_000)], [0, 1]);
});
