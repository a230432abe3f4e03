/** When backup proofs start, and who runs them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Lease } from '../../../../../src/codec/mesh/lease.ts';
import { SPLIT_MS } from '../../../../../src/core/leases/peers/copies.ts';
import { actorId, epoch, hex32 } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import type { WorkItem } from '../../../../../src/domain/work.ts';
import { ClaimBench, decided, itemOf, leaseOf, OTHERS, slotFor } from '../../../../support/claim-bench.ts';
import { idleRecord, MINER, OTHER_MINER } from '../../../../support/core.ts';
import { gatherAll } from '../../events.ts';

/** The default estimate for a small proof. */
const P95_MS = 10_000;
const SLOW_MS = (P95_MS * 15) / 10;

/** A partition leased by p, with all other provers idle. */
function held(bench: ClaimBench, item: WorkItem, lease: () => Partial<Lease> = () => ({})): () => void {
	const renew = (): void => {
		bench.beacon('p', [leaseOf(item, lease())]);
	};
	renew();
	bench.announce(item);
	return renew;
}

/** All chain nodes report this epoch. */
function setEpoch(bench: ClaimBench, at: number): void {
	for (const name of ['a', 'b']) bench.receive(name, { kind: 'rec', body: idleRecord({ chain: true, slots: 0 }) }, at);
}

/** A partition for which this node has the given rank among the idle provers. */
function itemOfIdleRank(bench: ClaimBench, rank: number): WorkItem {
	for (let partition = 0; partition < 1_000; partition++) {
		const item = itemOf(partition);
		const idle = bench.namesByRank(item).filter((name) => name !== 'p');
		if (idle.indexOf('self') === rank) return item;
	}
	throw new Error('no item has this rank');
}

test('a holder that renews without progress is hedged after 1.5 x the estimate, not before', () => {
	const bench = new ClaimBench({ others: 1 });
	const renew = held(bench, itemOf(0));
	const waited = bench.msUntil('hedge', 60_000, renew);
	assert.ok(waited !== null && waited > SLOW_MS && waited <= SLOW_MS + 2 * limits.tickMs, `${waited}`);
});

test('a holder that reports progress but delivers no result is hedged too', () => {
	const bench = new ClaimBench({ others: 1 });
	let permille = 0;
	const renew = held(bench, itemOf(0), () => {
		permille = Math.min(999, permille + 5);
		return { permille, workSeconds: 1_000 };
	});
	const waited = bench.msUntil('hedge', 60_000, renew);
	assert.ok(waited !== null && waited <= SLOW_MS + 2 * limits.tickMs, `${waited}`);
});

test('idle provers start a backup in rank order, one step apart', () => {
	for (const rank of [0, 1, 4]) {
		const bench = new ClaimBench({ others: 6 });
		const item = itemOfIdleRank(bench, rank);
		const renew = held(bench, item);
		const waited = bench.msUntil('hedge', 60_000, () => {
			renew();
			for (const name of OTHERS.slice(1, 6)) bench.beacon(name);
		});
		const expected = SLOW_MS + rank * limits.rankStepMs;
		assert.ok(waited !== null && Math.abs(waited - expected) <= 2 * limits.tickMs, `rank ${rank}: ${waited}`);
	}
});

test('before the point of no return, a third copy starts only if the second is slow too', () => {
	const bench = new ClaimBench({ others: 2 });
	const item = itemOf(0);
	const renewFirst = held(bench, item);
	for (const since = bench.now; bench.now - since < SLOW_MS - limits.tickMs; bench.now += limits.tickMs) renewFirst();
	const waited = bench.msUntil('hedge', 60_000, () => {
		renewFirst();
		bench.beacon('q', [leaseOf(item, { backup: true, term: 2 })]);
	});
	assert.ok(waited !== null && waited > SLOW_MS && waited <= SLOW_MS + 3 * limits.tickMs, `${waited}`);
});

test('a backup does not yield to the slow lease, whatever progress that reports', () => {
	const bench = new ClaimBench({ others: 2 });
	const item = itemOf(0);
	const renew = held(bench, item, () => ({ backup: true, permille: 999, workSeconds: 3_600 }));
	assert.ok(bench.msUntil('hedge', 60_000, renew) !== null);
	for (let seconds = 0; seconds < 30; seconds++) {
		renew();
		assert.deepEqual(decided(bench.second(), 'yield'), []);
	}
});

test('no backup starts while an unclaimed partition needs the slot', () => {
	const bench = new ClaimBench({ others: 4, slots: 1 });
	const renew = held(bench, itemOfIdleRank(bench, 0));
	const open = bench.itemOfRank(4);
	for (let ms = 0; ms < SLOW_MS - 1_000; ms += 1_000) {
		renew();
		bench.second();
	}
	const told = [...bench.announce(open)];
	for (let i = 0; i < 4; i++) {
		renew();
		for (const name of ['q', 'r', 's']) bench.beacon(name);
		told.push(...bench.second());
	}
	assert.deepEqual(decided(told, 'hedge'), []);
	assert.equal(decided(told, 'claim')[0]?.work, open.id);
});

test('past the point of no return two copies run, and later three', () => {
	for (const [left, others, hedged] of [
		[1.6 * P95_MS + 2_000, ['p'], false],
		[1.6 * P95_MS - 1_000, ['p'], true],
		[1.6 * P95_MS - 1_000, ['p', 'q'], false],
		[1.2 * P95_MS - 1_000, ['p', 'q'], true],
		[1.2 * P95_MS - 1_000, ['p', 'q', 'r'], false],
	] as const) {
		const bench = new ClaimBench({ others: 3 });
		const item = bench.itemOfRank(0);
		const noReturn = item.close - limits.marginEpochs;
		setEpoch(bench, noReturn - 1);
		for (const end = bench.now + 30_000 - left; bench.now < end;) bench.second();
		for (const name of bench.others) {
			const holds = (others as readonly string[]).includes(name);
			bench.beacon(name, holds ? [leaseOf(item, { permille: 900, workSeconds: 3_600 })] : []);
		}
		const told = [...bench.announce(item), ...bench.second()];
		assert.equal(decided(told, 'hedge').length, hedged ? 1 : 0, `${left} ms left, ${others.join()} hold it`);
	}
});

test('a backup is timed by the slot that would run it', () => {
	const bench = new ClaimBench({ others: 1, slots: 2 });
	for (const [slot, ms] of [
		['slot0', 4 * P95_MS],
		['slot1', P95_MS],
	] as const) {
		bench.give({ type: 'measured', proofType: 10, sectors: 4, ms });
		bench.timeSlot(slot, ms);
	}
	const item = itemOf(0);
	const renew = held(bench, item);
	setEpoch(bench, item.close - limits.marginEpochs - 2);
	const waited = bench.msUntil('hedge', 60_000, renew);
	const expected = 2 * 30_000 - 1.6 * P95_MS;
	assert.ok(waited !== null && Math.abs(waited - expected) <= 2 * limits.tickMs, `${waited}`);
});

test('no backup is queued for a slot that is busy with a job that could run elsewhere', () => {
	const slotFilters = [{ slot: 'slot1', proofTypes: null, miners: [OTHER_MINER], readsOwnStorage: false }];
	const bench = new ClaimBench({ others: 1, slots: 2, config: { slotFilters } });
	for (let i = 0; i < 2; i++) {
		const item = bench.itemOfRank(0, { miner: OTHER_MINER });
		bench.announce(item);
		gatherAll(bench, item);
	}
	assert.equal(bench.state.slots.busy.size, 2);
	assert.equal(bench.msUntil('hedge', 60_000, held(bench, itemOf(0))), null);
});

test('no number of idle lease holders can block a partition', () => {
	const bench = new ClaimBench({ others: 4 });
	const item = itemOf(0);
	const lazy = OTHERS.slice(0, 3);
	const renew = (): void => {
		for (const name of lazy) bench.beacon(name, [leaseOf(item)]);
	};
	renew();
	bench.announce(item);
	const waited = bench.msUntil('hedge', 60_000, renew);
	assert.ok(waited !== null && waited > SLOW_MS && waited <= SLOW_MS + 2 * limits.tickMs, `${waited}`);
});

test('of two partitions that need a backup, the one that closes first gets the idle slot', () => {
	for (const first of [0, 1]) {
		const bench = new ClaimBench({ others: 1 });
		const items = [0, 1].map((partition) => itemOf(partition, { close: epoch(partition === first ? 240 : 300) }));
		const leases = items.map((item) => leaseOf(item));
		const renew = () => bench.beacon('p', leases);
		renew();
		for (const item of items) bench.announce(item);
		assert.ok(bench.msUntil('hedge', 60_000, renew) !== null);
		assert.deepEqual(bench.state.jobs.keys(), [items[first].id]);
	}
});

test('a holder cannot avoid a hedge by changing its term or phase', () => {
	const bench = new ClaimBench({ others: 1 });
	let term = 0;
	const renew = held(bench, itemOf(0), () => ({ term: ++term, phase: term % 2 === 0 ? 'gather' : 'prove' }));
	const waited = bench.msUntil('hedge', 120_000, renew);
	assert.ok(waited !== null && waited > 4 * P95_MS && waited <= 4 * P95_MS + 2 * limits.tickMs, `${waited}`);
});

test('a holder cannot avoid a hedge by briefly releasing its lease', () => {
	const bench = new ClaimBench({ others: 2 });
	// Another prover ranks before this node and would claim first.
	const item = bench.itemOfRank(2);
	const renew = held(bench, item);
	let ticks = 0;
	const waited = bench.msUntil('hedge', 120_000, () => {
		if (++ticks % 32 === 0) bench.beacon('p');
		renew();
	});
	const mostMs = 4 * P95_MS + limits.rankStepMs + 2 * limits.tickMs;
	assert.ok(waited !== null && waited <= mostMs, `${waited}`);
});

/** Four of eight provers, including the lease holder, go silent together and fail their probes. */
function splitOff(bench: ClaimBench, item: WorkItem): () => void {
	const rest = bench.others.slice(4);
	const lost = bench.others.slice(0, 4);
	const beacon = (): void => {
		for (const name of rest) bench.beacon(name);
	};
	for (const name of lost) bench.beacon(name, name === 'p' ? [leaseOf(item)] : [leaseOf(itemOf(99))]);
	bench.announce(item);
	bench.msUntil('hedge', limits.leaseMs, beacon);
	// Fail the holder's probe last, because the first two failures look like individual deaths.
	for (const name of lost.toReversed()) bench.give({ type: 'probed', peer: bench.id(name), alive: false });
	for (const name of lost) assert.equal(bench.state.peers.get(bench.id(name))?.splitOff, true);
	return beacon;
}

test('leases across a split do not count as slow until the split timeout', () => {
	const bench = new ClaimBench({ others: 8 });
	const item = itemOfIdleRank(bench, 0);
	const beacon = splitOff(bench, item);
	const waited = bench.msUntil('hedge', 2 * SPLIT_MS, beacon);
	const expected = SPLIT_MS - limits.leaseMs;
	assert.ok(waited !== null && Math.abs(waited - expected) <= 2 * limits.tickMs, `${waited}`);
});

test('leases across a split are hedged at the latest start', () => {
	const bench = new ClaimBench({ others: 8 });
	const item = itemOfIdleRank(bench, 0);
	splitOff(bench, item);
	const rest = bench.others.slice(4);
	const held = [0, 1, 2, 3, 4].map((i) => itemOf(1_000 + i));
	const beacon = (): void => {
		for (const [i, name] of rest.entries()) {
			const leases = held.filter((_, k) => k % rest.length === i).map((known) => leaseOf(known));
			bench.beacon(name, leases);
		}
	};
	beacon();
	// Six partitions in total take the remaining five provers two rounds.
	for (const known of held) bench.announce(known);
	setEpoch(bench, item.close - limits.marginEpochs - 1);
	const waited = bench.msUntil('hedge', 30_000, beacon);
	assert.ok(waited !== null && Math.abs(waited - (30_000 - 2 * P95_MS)) <= 2 * limits.tickMs, `${waited}`);
});

test('during a split, provers for other miners do not count as capacity', () => {
	const bench = new ClaimBench({ others: 8 });
	const { roster } = bench.state.roster;
	const elsewhere = bench.others.slice(4).map((name) => bench.id(name));
	const peers = roster.peers.map((peer) => (elsewhere.includes(peer.id) ? { ...peer, miners: [actorId(2000)] } : peer));
	bench.give({ type: 'roster', roster: { ...roster, version: 2, peers }, hash: hex32('14'.repeat(32)) });
	const item = itemOf(0);
	const beacon = splitOff(bench, item);
	// This one is leased across the split too, which leaves two partitions for one prover.
	bench.announce(itemOf(99));
	setEpoch(bench, item.close - limits.marginEpochs - 1);
	beacon();
	const waited = bench.msUntil('hedge', 30_000, beacon);
	assert.ok(waited !== null && Math.abs(waited - (30_000 - 2 * P95_MS)) <= 2 * limits.tickMs, `${waited}`);
});

test('past the point of no return an idle slot runs a backup, even if another slot has a queue', () => {
	const slotFilters = [slotFor('slot0', MINER), slotFor('slot1', OTHER_MINER)];
	const bench = new ClaimBench({ others: 1, slots: 2, roles: ['storage'], config: { slotFilters } });
	for (let i = 0; i < 2; i++) bench.announce(bench.itemOfRank(0, { close: epoch(300) }));
	for (let i = 0; i < 12; i++) bench.second();
	assert.equal(bench.state.jobs.size, 2);
	const item = itemOf(7, { miner: OTHER_MINER, close: epoch(173) });
	const since = bench.now;
	const hold = held(bench, item);
	while (!bench.state.jobs.has(item.id) && bench.now - since < 60_000) {
		hold();
		bench.second();
	}
	assert.ok(bench.now - since <= 5_000, `after ${bench.now - since} ms`);
});

/** `p` proves a partition past its point of no return, and this node runs a backup. */
function copying(bench: ClaimBench, more: () => void = () => undefined) {
	const item = itemOf(3, { close: epoch(185) });
	bench.give({ type: 'measured', proofType: 10, sectors: 4, ms: 300_000 });
	const renew = (): void => {
		bench.beacon('p', [leaseOf(item)]);
		more();
	};
	renew();
	bench.announce(item);
	bench.msUntil('hedge', 20_000, renew);
	gatherAll(bench, item);
	bench.second();
	assert.equal(bench.state.jobs.get(item.id)?.phase, 'prove');
	renew();
	return item;
}

test('a backup is not displaced by a partition that its slot does not accept', () => {
	const slotFilters = [slotFor('slot0', MINER), slotFor('slot1', OTHER_MINER)];
	const bench = new ClaimBench({ slots: 2, others: 1, roles: ['storage'], config: { slotFilters } });
	const copy = copying(bench);
	const before = bench.state.jobs.get(copy.id);
	for (const partition of [0, 1]) {
		bench.announce(itemOf(partition, { miner: OTHER_MINER, close: epoch(185) }));
		bench.second();
	}
	assert.equal(bench.state.jobs.get(copy.id), before);
});

test('of two provers with backups, the better-ranked one drops its backup first', () => {
	const bench = new ClaimBench({ others: 2, roles: ['storage'] });
	const copy = copying(bench, () =>
		bench.beacon('q', [leaseOf(itemOf(3, { close: epoch(185) }), { backup: true, term: 2 })]),
	);
	let wanted = itemOf(10, { close: epoch(185) });
	for (let i = 11; bench.namesByRank(wanted).indexOf('q') > bench.namesByRank(wanted).indexOf('self'); i++) {
		wanted = itemOf(i, { close: epoch(185) });
	}
	bench.announce(wanted);
	assert.ok(bench.state.jobs.has(copy.id), 'q has a second to take it');
	bench.second();
	bench.second();
	assert.ok(bench.state.jobs.has(wanted.id), 'it did not');
});
