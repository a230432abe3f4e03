import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Bitfield } from '../../../../../../../src/domain/bitfield.ts';
import { Copies } from '../../../../../../../src/node/monitoring/observations/sectors/copies/copies.ts';
import { measureCoverage } from '../../../../../../../src/node/monitoring/observations/sectors/copies/coverage.ts';
import { systemClock } from '../../../../../../support/system-clock.ts';

test('measuring 40 miners at once processes at most one page of sectors per turn of the event loop', async (t) => {
	const partition = { live: Bitfield.of([1]), faulty: Bitfield.empty, recovering: Bitfield.empty };
	const state = { deadlines: [{ index: 0, partitions: [partition] }] };
	const page = t.mock.method(Copies.prototype, 'page');
	const reports = Promise.all(
		Array.from({ length: 40 }, () =>
			measureCoverage(systemClock, state, new Copies(), { awaited: async () => new Set() }),
		),
	);
	for (let done = 0; done < 40; done = page.mock.callCount()) {
		await nextTurn();
		assert.ok(page.mock.callCount() <= done + 1, `${page.mock.callCount() - done} pages in one turn`);
	}
	assert.ok((await reports).every(({ deadlines }) => deadlines[0].noHolder === 1));
});
