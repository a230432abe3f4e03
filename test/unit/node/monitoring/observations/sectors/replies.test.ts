/** A peer's wrong or endless reply neither misleads the node that asked, nor keeps it busy for ever. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { Bitfield } from '../../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../../src/domain/errors.ts';
import { limits } from '../../../../../../src/domain/limits.ts';
import {
	fetchChanges,
	HISTORY_CHANGES,
} from '../../../../../../src/node/monitoring/observations/history/replication.ts';
import {
	INVENTORY_RESPONSES,
	Inventory,
} from '../../../../../../src/node/monitoring/observations/sectors/copies/inventory.ts';
import { HealthMonitor } from '../../../../../../src/node/monitoring/observations/sectors/monitor.ts';
import { CHECK } from '../../../../../../src/node/proving/storage/sector-queries.ts';
import { checkOn, holder, MINER, ownQueries } from '../../../../../support/local-miners.ts';
import { historyRow } from '../../../../../support/operations.ts';

const { signal } = new AbortController();

function checkWith(handler) {
	const { handle, ask } = ownQueries();
	handle({ ...CHECK, response: z.any() }, handler);
	const store = holder('store', { path: '/a', sectors: [2] });
	store.read = async () => ({ failure: 'short', detail: 'cut' });
	return checkOn([{ id: 'odd', name: 'odd', reachable: true, listed: Bitfield.of([1]), ask }, store], [1, 2]);
}

test("a check ignores a node's results for sectors that it was not asked about", async () => {
	const failed = [{ sector: 9, path: '/b', cause: 'short', detail: '' }];
	const { good, problems } = await checkWith(() => ({ good: [1, 2], failed }));
	assert.deepEqual([[...good], problems.map(({ sector }) => sector)], [[1], [2]]);
});

test('a refused check fails instead of reporting bad sectors', async () => {
	const refused = checkWith(() => Promise.reject(new PosterError('check-refused', 'refused')));
	await assert.rejects(refused, { code: 'check-refused' });
});

test('an endless inventory takes a bounded number of requests and pages', async () => {
	let asked = 0;
	const ask = async () => {
		assert.ok(++asked <= INVENTORY_RESPONSES);
		const pages = Array.from({ length: 1000 }, (_, i) => [asked * 10_000 + i, new Uint8Array(6)]);
		return { run: 'run', revision: asked, more: true, paths: [], pages, failed: [] };
	};
	const member = { id: 'odd', name: 'odd', reachable: true, listed: null };
	const inventory = new Inventory(member);
	await inventory.poll({ ask }, MINER, member, signal);
	assert.deepEqual([inventory.runs(10_000), inventory.runs(asked * 10_000)?.length], [undefined, 3]);
});

test('a fetch of the history ends when the cursor does not advance, or after as many rows as a history holds', async () => {
	const rows = Array(limits.historyPage).fill(historyRow(1));
	for (const step of [0, 1]) {
		let cursor = 5;
		let pages = 0;
		const addChanges = (_from, changes) => {
			cursor = changes.cursor;
			pages++;
		};
		const ask = async () => ({ rows, cursor: cursor + step });
		await fetchChanges({ cursorOf: () => cursor, addChanges }, HISTORY_CHANGES, { ask }, 'odd', signal);
		assert.equal(pages, step === 0 ? 1 : limits.historyRows / limits.historyPage);
	}
});

test("a reply with a sector number out of range makes only that node's sectors unavailable", async () => {
	const { problems } = await checkWith(() => ({ good: [2 ** 53 - 1], failed: [] }));
	assert.deepEqual(
		problems.map(({ node, cause }) => `${node} ${cause}`),
		['odd unavailable', 'store short'],
	);
});

test('without an answer from a chain node, the advice depends on whether the roster has one', async () => {
	for (const [hasChain, advice] of [
		[true, /a chain node is up/],
		[false, /no chain node .*#without-a-full-node/],
	]) {
		const monitor = new HealthMonitor({ members: { chain: () => [], hasChain: () => hasChain } });
		await assert.rejects(monitor.refresh(MINER), { code: 'chain-no-node', advice });
	}
});
