/**
 * Both sides of the core's rules that count sectors or partitions. A 2 KiB partition has two sectors, so most tests
 * reach only one side. Further thresholds are tested in these files:
 *
 * test/stories/full-partition.test.ts
 * - a proof with refused skips is held: over 10 or 1% of the sectors
 * - arriving sectors get the wait of a lost disk: the same
 * - a partition is not proven: no readable sector
 * test/unit/core/sectors/holdings-pages.test.ts
 * - holdings are not published: over 1,024 pages
 * test/unit/core/deadlines/announcements.test.ts
 * - an announcer's partitions are ignored: over 4,096
 * test/unit/core/submission/schedule/skip-checks.test.ts
 * - a submitter asks for skipped sectors in turns: over 16
 * test/unit/core/leases/gathering/gather.test.ts
 * - a holder waits for a stream: over 8 holders
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeArrivals, encodeArrivals } from '../../../src/codec/mesh/arrivals.ts';
import { objectedSectorsAt } from '../../../src/core/proofs/index.ts';
import { OBJECTIONS_PER_AUTHOR } from '../../../src/core/proofs/objections.ts';
import { refusalsToAttach } from '../../../src/core/sectors/index.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { epoch, sectorNumber } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import { ClaimBench, itemOf } from '../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE as challenge, idleRecord, MINER, published } from '../../support/core.ts';
import { dueOf, signedOnce, workOf } from '../../support/submit-bench.ts';
import { showChain } from './events.ts';

const NOW = 190;
const item = itemOf(0);

/** `count` numbers, none next to another. */
const scattered = (count: number): Bitfield => Bitfield.of(Array.from({ length: count }, (_, i) => 2 * i));

/** A chain node whose view has this many partitions. */
function seeing(partitions: number, holders: readonly string[] = []) {
	const bench = new CoreBench({ self: ['chain'], ...Object.fromEntries(holders.map((name) => [name, ['storage']])) });
	const due = Array.from({ length: partitions }, (_, i) => dueOf(i));
	const effects = showChain(bench, NOW, [{ challenge, due, posted: null }]);
	return { bench, effects: [...effects, ...bench.second()], partition: bench.state.partitions.get(item.id) };
}

test('a deadline takes a second announcement from its 257th partition on', () => {
	const pages = (partitions: number) =>
		published(seeing(partitions).effects, 'ann').map(({ body }) => body.items.length);
	assert.deepEqual(pages(limits.announcementItems), [limits.announcementItems]);
	assert.deepEqual(pages(limits.announcementItems + 1), [limits.announcementItems, 1]);
});

test("a holder's objections count up to its quota", () => {
	const { bench, partition } = seeing(1, ['store']);
	const holder = bench.id('store');
	const counted = Array.from({ length: OBJECTIONS_PER_AUTHOR + 1 }, (_, sector) => {
		const objections = [{ work: item.id, sector: sectorNumber(sector), holder }];
		bench.receive('store', { kind: 'rec', body: idleRecord({ objections }) }, NOW);
		return objectedSectorsAt(bench.state, partition, holder).size;
	});
	assert.deepEqual(counted.slice(-3), [15, 16, 16]);
});

test('a result carries the refusals of at most eight holders', () => {
	const holders = [...'abcdefghi'];
	const { bench, partition } = seeing(1, holders);
	const sectors = Bitfield.of([1]);
	const attached = holders.map((name) => {
		bench.receive(name, { kind: 'ref', body: { work: item.id, sectors, first: epoch(NOW - 1) } }, NOW);
		return refusalsToAttach(bench.state, partition, sectors).length;
	});
	assert.deepEqual(attached.slice(-3), [7, 8, 8]);
});

test('holdings leave the HOLD form one run above its limit', () => {
	const holds = (runs: number): number => {
		const bench = new ClaimBench({ roles: ['storage'] });
		return published(bench.give({ type: 'holdings', miner: MINER, sectors: scattered(runs) }), 'hold').length;
	};
	assert.deepEqual([holds(limits.bitfieldRuns), holds(limits.bitfieldRuns + 1)], [1, 0]);
});

test('a statement of arriving sectors keeps the lowest runs that fit, and malformed data lists none', () => {
	const most = scattered(limits.giveUpRuns);
	for (const sectors of [most, scattered(limits.giveUpRuns + 1)]) {
		assert.ok(decodeArrivals(encodeArrivals('arriving', item, sectors)).equals(most));
	}
	assert.equal(decodeArrivals({ ...encodeArrivals('arriving', item, most), data: Uint8Array.of(0xff) }).size, 0);
});

test('a submitter signs nothing while 1,000 messages of its sender are pending', () => {
	const isFull = (pending: number): boolean => {
		const { bench } = signedOnce();
		const [message] = bench.state.messages.values();
		for (let nonce = 1; nonce < pending; nonce++) bench.state.messages.set(`cid-${nonce}`, { ...message, nonce });
		bench.prove(1);
		return bench.state.submissions.get(workOf(1).id)?.reason === 'too-many-pending';
	};
	assert.deepEqual([isFull(limits.pendingMessages - 1), isFull(limits.pendingMessages)], [false, true]);
});
