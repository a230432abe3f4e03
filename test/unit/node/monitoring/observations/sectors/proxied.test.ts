import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../../src/domain/bitfield.ts';
import { Copies } from '../../../../../../src/node/monitoring/observations/sectors/copies/copies.ts';
import { measureCoverage } from '../../../../../../src/node/monitoring/observations/sectors/copies/coverage.ts';
import { Inventory } from '../../../../../../src/node/monitoring/observations/sectors/copies/inventory.ts';
import { systemClock } from '../../../../../support/system-clock.ts';

test('a due sector depends on the proxy unless a working node reads it directly', async () => {
	const partition = { live: Bitfield.of([1, 2, 3, 4]), faulty: Bitfield.of([4]), recovering: Bitfield.empty };
	const state = { deadlines: [{ index: 0, partitions: [partition] }] };
	const arrivals = { awaited: async () => new Set(), noteUsable() {} };
	const proxy = new Inventory({ name: 'proxy', hasProxy: true, listed: partition.live });
	const direct = new Inventory({ name: 'direct', listed: Bitfield.of([1, 2]) });
	const copies = Object.assign(new Copies(), { inventories: [proxy, direct] });
	const count = async () => (await measureCoverage(systemClock, state, copies, arrivals)).deadlines[0].onlyProxied;
	assert.equal(await count(), 1);
	direct.outage = 'the node is not connected';
	assert.equal(await count(), 3);
});
