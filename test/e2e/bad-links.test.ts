/** The drill's cases with real packets. They mostly wait, for several minutes, so they run side by side. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REAL_LINK_FAULTS } from '../sim/whole/drill/cases/links.ts';
import { playIsolated } from '../sim/whole/drill/namespaces.ts';
import { LONG } from '../support/sweep.ts';

test('real nodes name a wrong MTU and a firewall that resets connections, and the fixes work', LONG, async () => {
	const results = await Promise.allSettled(Object.keys(REAL_LINK_FAULTS).map(playIsolated));
	for (const { reason } of results) assert.ifError(reason);
});
