/** Who claims a partition, and when. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { deadlineIndex, epoch, hex32, type WorkId } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import type { WorkItem } from '../../../../../src/domain/work.ts';
import { ClaimBench, decided, itemOf, leaseOf, OTHERS } from '../../../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE, idleRecord, OTHER_MINER } from '../../../../support/core.ts';
import { of } from '../../../../support/submit-bench.ts';
import { firstOf, gatherAll } from '../../events.ts';

test('the first in rank claims at once, and rank r among the free provers waits r steps', () => {
	for (const rank of [0, 1, 3]) {
		const bench = new ClaimBench({ others: 4 });
		const item = bench.itemOfRank(rank);
		const told = bench.announce(item);
		if (rank === 0) {
			assert.equal(decided(told, 'claim').length, 1);
			continue;
		}
		const waited = bench.msUntil('claim', 20_000);
		assert.ok(
			waited !== null && Math.abs(waited - rank * limits.rankStepMs) <= limits.tickMs,
			`rank ${rank}: ${waited}`,
		);
	}
});

test('a better-ranked prover that keeps claiming and releasing cannot block a partition', () => {
	const bench = new ClaimBench({ others: 1 });
	const item = bench.itemOfRank(1);
	bench.announce(item);
	const since = bench.now;
	while (!bench.state.jobs.has(item.id)) {
		assert.ok(bench.now - since < limits.rankStepMs);
		bench.beacon('p', [leaseOf(item)]);
		bench.now += 20;
		bench.beacon('p', []);
		bench.now += limits.rankStepMs / 2;
		bench.give({ type: 'tick' });
	}
});

test('a better-ranked member that is busy is not waited for', () => {
	const bench = new ClaimBench({ others: 4 });
	const item = bench.itemOfRank(4);
	for (const [i, name] of OTHERS.slice(0, 4).entries()) bench.beacon(name, [leaseOf(itemOf(2_000 + i))]);
	assert.equal(decided(bench.announce(item), 'claim').length, 1);
});

test('an idle prover stays in the ranking between its heartbeats', () => {
	const bench = new ClaimBench({ others: 4 });
	const item = bench.itemOfRank(3);
	for (let i = 0; i < 40; i++) bench.second();
	bench.announce(item);
	const waited = bench.msUntil('claim', 20_000);
	assert.ok(waited !== null && waited >= 3 * limits.rankStepMs - limits.tickMs, `${waited}`);
});

test('a live lease blocks claims, and the next in rank takes over from a dead holder with a higher term', () => {
	const bench = new ClaimBench({ others: 1 });
	const item = bench.itemOfRank(0);
	bench.beacon('p', [leaseOf(item, { term: 3 })]);
	bench.announce(item);
	for (let i = 0; i < 10; i++) {
		bench.beacon('p', [leaseOf(item, { term: 3 })]);
		assert.deepEqual(decided(bench.second(), 'takeover'), []);
	}
	bench.give({ type: 'disconnected', peer: bench.id('p'), cause: 'reset' });
	const [takeover] = decided(bench.give({ type: 'probed', peer: bench.id('p'), alive: false }), 'takeover');
	assert.equal(takeover?.reason, 'holder-dead');
	assert.equal(takeover?.peer, bench.id('p'));
	assert.equal(takeover?.facts?.['term'], 4);
});

test('if the best-ranked free prover does not take over, the next one does', () => {
	const bench = new ClaimBench({ others: 2 });
	const item = bench.itemOfRank(1);
	const holder = bench.namesByRank(item)[2];
	assert.ok(holder !== undefined);
	bench.beacon(holder, [leaseOf(item)]);
	bench.announce(item);
	bench.second();
	bench.give({ type: 'disconnected', peer: bench.id(holder), cause: 'reset' });
	assert.deepEqual(decided(bench.give({ type: 'probed', peer: bench.id(holder), alive: false }), 'takeover'), []);
	const waited = bench.msUntil('takeover', 20_000);
	assert.ok(waited !== null && waited >= limits.rankStepMs - limits.tickMs, `${waited}`);
});

test('the turns for a partition that a peer will retry begin after its pause', () => {
	const [first, second] = [0, 1].map((rank) => {
		const bench = new ClaimBench({ others: 2, roles: ['storage'] });
		const item = bench.itemOfRank(rank);
		const holder = bench.namesByRank(item)[2];
		bench.give({ type: 'holdings', miner: item.miner, sectors: Bitfield.of([0, 1, 2, 3]) });
		bench.beacon(holder, [leaseOf(item, { phase: 'gather' })]);
		bench.announce(item);
		bench.second();
		return bench.msUntil('takeover', 120_000, () => {
			for (const name of bench.others) {
				bench.beacon(name, [], { ended: name === holder ? [{ work: item.id, reason: 'incomplete' }] : [] });
			}
		});
	});
	assert.ok(first > limits.gatherPauseMs, `${first}`);
	assert.ok(second - first >= limits.rankStepMs - limits.tickMs, `${first}, ${second}`);
});

test('terms never decrease, even after a release', () => {
	const bench = new ClaimBench({ others: 1 });
	const item = bench.itemOfRank(0);
	bench.beacon('p', [leaseOf(item, { term: 7 })]);
	bench.announce(item);
	bench.second();
	const [takeover] = decided([...bench.beacon('p'), ...bench.second()], 'takeover');
	assert.equal(takeover?.reason, 'holder-released');
	assert.equal(takeover?.facts?.['term'], 8);
	assert.ok(bench.disk.has(`c/${item.id}`), 'it is on disk');
});

test("leases beyond a member's quota are ignored", () => {
	const bench = new ClaimBench({ others: 1, slots: 8 });
	const items = Array.from({ length: 6 }, (_, i) => itemOf(i)).sort((x, y) => (x.id < y.id ? -1 : 1));
	bench.beacon(
		'p',
		items.map((item) => leaseOf(item, { phase: 'gather' })),
	);
	for (const item of items) bench.announce(item);
	for (let i = 0; i < 3; i++) bench.second();
	assert.equal(bench.state.jobs.size, items.length - 2);
});

test('a joining node claims nothing until its first sync completes or times out', () => {
	const item = itemOf(0);
	const { partition, sectorCount, sectorRoot } = item;
	const joined = () => {
		const bench = new CoreBench({ self: ['prover'], a: ['chain'], b: ['chain'], p: ['prover'] });
		const effects = [...bench.give({ type: 'connected', peer: bench.id('p') })];
		const body = { challenge: DUE_CHALLENGE, items: [{ partition, sectorCount, sectorRoot }] };
		for (const name of ['a', 'b']) effects.push(...bench.receive(name, { kind: 'ann', body }, 165));
		const held = bench.give({ type: 'manifest-held', root: sectorRoot, sectors: Bitfield.of([0, 1, 2, 3]) });
		effects.push(...held, ...bench.second(), ...bench.second(), ...bench.second());
		assert.deepEqual(decided(effects, 'claim'), []);
		return { bench, sync: firstOf(effects, 'sync') };
	};
	const { bench, sync } = joined();
	// The peer has nothing new, so its digest completes the exchange.
	assert.equal(decided(bench.give({ type: 'sync-answered', peer: sync.peer, digest: sync.digest }), 'claim').length, 1);
	const { bench: taken, sync: other } = joined();
	taken.receive('p', { kind: 'rec', body: idleRecord({ leases: [leaseOf(item)] }) }, 165);
	taken.give({ type: 'sync-answered', peer: other.peer, digest: other.digest });
	assert.deepEqual(decided(taken.second(), 'claim'), [], 'it heeds the lease that it heard of meanwhile');
	const { bench: alone } = joined();
	assert.equal(decided([...alone.second(), ...alone.second()], 'claim').length, 1);
});

test('the earliest close is claimed first, regardless of miner and rank', () => {
	const bench = new ClaimBench({ others: 3 });
	const later = { deadline: deadlineIndex(4), challenge: epoch(161), open: epoch(181), close: epoch(241) };
	const items: readonly WorkItem[] = [
		bench.itemOfRank(0, { ...later, close: epoch(243), deadline: deadlineIndex(5) }),
		bench.itemOfRank(1, later),
		bench.itemOfRank(3, { miner: OTHER_MINER }),
		bench.itemOfRank(2, { ...later, miner: OTHER_MINER, randomness: hex32('77'.repeat(32)) }),
	];
	bench.give({ type: 'slots', slots: [] });
	for (const item of items) bench.announce(item);
	const taken: string[] = [];
	for (let i = 0; i < 10 && taken.length < items.length; i++) {
		// The other provers are busy, so this node does not wait for them.
		for (const [j, name] of bench.others.entries()) bench.beacon(name, [leaseOf(itemOf(2_000 + j))]);
		const effects = bench.give({ type: 'slots', slots: ['slot0'] });
		taken.push(...decided(effects, 'claim').map(({ work }) => work ?? ''));
		for (const id of bench.state.jobs.keys()) {
			bench.state.jobs.delete(id);
			bench.state.partitions.delete(id);
		}
		bench.give({ type: 'slots', slots: [] });
	}
	assert.deepEqual(
		taken.map((id) => items.find((item) => item.id === id)?.close),
		[240, 241, 241, 243],
	);
	assert.equal(taken[0], items[2]?.id);
});

test('two tombstones prevent a claim but do not cancel a running proof', () => {
	const bench = new ClaimBench({ slots: 2 });
	const running = itemOf(0);
	const waiting = itemOf(1);
	const bury = (id: WorkId) => {
		const body = { challenge: DUE_CHALLENGE, reason: 'reorg', works: [id] } as const;
		return ['a', 'b'].flatMap((name) => bench.receive(name, { kind: 'tomb', body }, 165));
	};
	assert.equal(decided(bench.announce(running), 'claim').length, 1);
	gatherAll(bench, running);
	bench.second();
	assert.equal(bench.state.jobs.get(running.id)?.phase, 'prove');
	assert.deepEqual(decided([...bury(running.id), ...bench.second()], 'release'), []);
	assert.ok(bench.state.jobs.has(running.id));
	bench.give({ type: 'slots', slots: [] });
	bench.announce(waiting);
	bury(waiting.id);
	const free = bench.give({ type: 'slots', slots: ['slot0', 'slot1'] });
	assert.deepEqual(decided([...free, ...bench.second(), ...bench.second()], 'claim'), []);
});

test('the backoff after a failure grows, up to one epoch', () => {
	const bench = new ClaimBench();
	const item = itemOf(0);
	bench.announce(item);
	const waits: number[] = [];
	while (bench.state.jobs.has(item.id)) {
		bench.give({ type: 'gather-lost', work: item.id, code: 'spool-io' });
		const waited = bench.msUntil('claim', 600_000);
		if (waited === null) break;
		assert.ok(waited <= 30_000, `${waited} ms`);
		waits.push(waited);
	}
	assert.deepEqual(waits.slice(0, 6), [2_000, 4_000, 8_000, 16_000, 30_000, 30_000]);
	assert.ok(bench.now > (item.close - 165) * 30_000, 'it is tried until the close');
});

test('the spool is kept if the checker died, and dropped if the file failed', () => {
	for (const [code, keep] of [
		['check-unavailable', true],
		['spool-io', false],
	] as const) {
		const bench = new ClaimBench();
		const item = itemOf(0);
		bench.announce(item);
		const stops = of(bench.give({ type: 'gather-lost', work: item.id, code }), 'gather-stop');
		assert.deepEqual(
			stops.map((stop) => stop.keep),
			[keep],
		);
	}
});

test('for equal closes, a miner that nobody serves goes first', () => {
	for (const [close, goesFirst] of [
		[240, true],
		[241, false],
	] as const) {
		const bench = new ClaimBench({ others: 1 });
		bench.give({ type: 'slots', slots: [] });
		const worked = itemOf(100);
		const lonely = bench.itemOfRank(1, { miner: OTHER_MINER, close: epoch(close) });
		for (const item of [worked, lonely, bench.itemOfRank(0), bench.itemOfRank(0)]) bench.announce(item);
		bench.beacon('p', [leaseOf(worked)]);
		const [claim] = decided(bench.give({ type: 'slots', slots: ['slot0'] }), 'claim');
		assert.equal(claim?.work === lonely.id, goesFirst, `close ${close}`);
	}
});

test('an earlier close displaces a queued job, and past the point of no return a recently started proof', () => {
	// The default estimate is 10 s.
	for (const [provedMs, displaced] of [
		[4_000, true],
		[5_000, false],
	] as const) {
		const bench = new ClaimBench();
		const proven = itemOf(1, { close: epoch(260) });
		const ahead = itemOf(2, { close: epoch(260) });
		const urgent = itemOf(0);
		bench.announce(proven);
		gatherAll(bench, proven);
		bench.announce(ahead);
		bench.msUntil('claim', 10_000);
		assert.deepEqual([...bench.state.jobs.keys()].sort(), [proven.id, ahead.id].sort());
		bench.announce(urgent);
		bench.msUntil('claim', 10_000);
		assert.deepEqual([...bench.state.jobs.keys()].sort(), [proven.id, urgent.id].sort());
		assert.deepEqual(decided([...gatherAll(bench, urgent), ...bench.second()], 'release'), [], 'there is time');
		bench.give({ type: 'prove-progress', work: proven.id, slot: 'slot0', phase: 'prove', permille: 1 });
		bench.now += provedMs;
		const body = idleRecord({ chain: true, slots: 0 });
		const noReturn = urgent.close - limits.marginEpochs;
		const told = ['a', 'b'].flatMap((name) => bench.receive(name, { kind: 'rec', body }, noReturn));
		const released = decided([...told, ...bench.second()], 'release').map(({ work }) => work);
		assert.deepEqual(released, displaced ? [proven.id] : []);
	}
});

/** This node proves one later partition and queues another. */
function busyWith(bench: ClaimBench, later: readonly WorkItem[]): void {
	for (const item of later) {
		bench.announce(item);
		if (!bench.state.jobs.has(item.id)) bench.msUntil('claim', 20_000);
		gatherAll(bench, item);
	}
}

test('provers that could all displace a queued job claim an urgent partition in rank order', () => {
	for (const rank of [0, 2, 4]) {
		const bench = new ClaimBench({ others: 5 });
		const renew = (): void => {
			for (const [i, name] of bench.others.entries()) {
				bench.beacon(name, [leaseOf(itemOf(600 + i)), leaseOf(itemOf(700 + i), { phase: 'ready' })]);
			}
		};
		renew();
		busyWith(bench, [bench.itemOfRank(0, { close: epoch(260) }), itemOf(900, { close: epoch(260) })]);
		const urgent = bench.itemOfRank(rank);
		renew();
		bench.announce(urgent);
		const waited = bench.msUntil('claim', 20_000, renew);
		assert.ok(
			waited !== null && Math.abs(waited - (rank + 1) * limits.rankStepMs) <= limits.tickMs,
			`${rank}: ${waited}`,
		);
	}
});

test('a proof that is being verified is never displaced', () => {
	const bench = new ClaimBench();
	const proven = itemOf(1, { close: epoch(260) });
	const ahead = itemOf(2, { close: epoch(260) });
	busyWith(bench, [proven, ahead]);
	bench.give({ type: 'proved', work: proven.id, slot: 'slot0', proof: new Uint8Array(192), proveMs: 1 });
	bench.announce(itemOf(0));
	for (let i = 0; i < 10; i++) bench.second();
	assert.equal(bench.state.jobs.get(proven.id)?.phase, 'verify');
});

test('a sole announcer of many partitions cannot starve another sole announcer', () => {
	const bench = new ClaimBench({ roles: ['storage'] });
	for (let i = 0; i < 4; i++) bench.announce(bench.itemOfRank(0, { close: epoch(239) }), ['b']);
	for (let i = 0; i < 2; i++) bench.announce(bench.itemOfRank(0), ['a']);
	for (let i = 0; i < 90; i++) bench.second();
	const closes = bench.state.jobs.keys().map((id) => bench.state.partitions.get(id)?.item.close);
	assert.deepEqual(new Set(closes), new Set([239, 240]), 'one is proven, one gathered ahead');
});

test('a displaced dry run is not claimed again while a real partition is waiting', () => {
	const bench = new ClaimBench({ others: 1 });
	const dry = bench.itemOfRank(0, { kind: 'dry', nonce: 1 });
	bench.announce(dry);
	assert.ok(bench.state.jobs.has(dry.id));
	const due = bench.itemOfRank(1);
	bench.announce(due);
	const since = bench.now;
	while (!bench.state.jobs.has(due.id)) {
		assert.equal(bench.state.jobs.size, 0);
		assert.ok(bench.now - since <= limits.rankStepMs + limits.tickMs);
		bench.now += limits.tickMs;
		bench.give({ type: 'tick' });
	}
});
