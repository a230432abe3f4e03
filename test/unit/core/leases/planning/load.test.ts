/** Which slots count as capacity for a partition, and what competes for them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect } from '../../../../../src/core/api.ts';
import { currentLoad } from '../../../../../src/core/leases/index.ts';
import { isLatestStart, neededMs } from '../../../../../src/core/leases/planning/load.ts';
import { estimateOf } from '../../../../../src/core/slots/index.ts';
import { type ActorId, hex32 } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import type { WorkItem } from '../../../../../src/domain/work.ts';
import { ClaimBench, type ClaimBenchOptions, itemOf, slotFor } from '../../../../support/claim-bench.ts';
import { idleRecord, MINER, OTHER_MINER } from '../../../../support/core.ts';

/** The default estimate for a small proof. */
const PROOF_MS = 10_000;

type Provers = Readonly<Record<string, { readonly slots: number; readonly miners: readonly ActorId[] }>>;

/** Provers with the given slots and miners. */
function meshOf(provers: Provers, options: ClaimBenchOptions = {}): ClaimBench {
	const others = Object.keys(provers).filter((name) => name !== 'self');
	const bench = new ClaimBench({ ...options, others: others.length });
	const { roster } = bench.state.roster;
	const peers = roster.peers.map((peer) => ({ ...peer, ...provers[peer.name] }));
	bench.give({ type: 'roster', roster: { ...roster, version: 2, peers }, hash: hex32('14'.repeat(32)) });
	const { slots } = provers['self'] ?? { slots: 1 };
	bench.give({ type: 'slots', slots: Array.from({ length: slots }, (_, i) => `slot${i}`) });
	for (const name of others) bench.beacon(name);
	return bench;
}

/** Makes several partitions of the miner due, and returns one. */
function due(bench: ClaimBench, count: number, miner: ActorId = MINER): WorkItem {
	const items = Array.from({ length: count }, (_, partition) => itemOf(partition, { miner }));
	for (const item of items) bench.announce(item);
	const [first] = items;
	assert.ok(first !== undefined);
	return first;
}

function rounds({ state }: ClaimBench, { id }: WorkItem): number {
	const work = state.partitions.get(id);
	assert.ok(work !== undefined);
	return neededMs(state, work, currentLoad(state)) / PROOF_MS;
}

/** Sets the time left until the partition's safety margin begins. */
function setLeft(bench: ClaimBench, item: WorkItem, ms: number): readonly Effect[] {
	const epochs = Math.ceil(ms / 30_000);
	const body = idleRecord({ chain: true, slots: 0 });
	for (const name of ['a', 'b']) bench.receive(name, { kind: 'rec', body }, item.close - limits.marginEpochs - epochs);
	bench.now += epochs * 30_000 - ms;
	for (const name of bench.others) bench.beacon(name);
	return bench.second();
}

test('slots reserved for other miners add no capacity', () => {
	const bench = meshOf({ self: { slots: 8, miners: [MINER] }, p: { slots: 96, miners: [OTHER_MINER] } });
	const item = due(bench, 24);
	assert.equal(rounds(bench, item), 3);
	const isLate = (): boolean => {
		const work = bench.state.partitions.get(item.id);
		return work !== undefined && isLatestStart(bench.state, work, currentLoad(bench.state));
	};
	setLeft(bench, item, 3 * PROOF_MS + 3_000);
	assert.equal(isLate(), false);
	for (let i = 0; i < 3; i++) bench.second();
	assert.equal(isLate(), true);
});

test('partitions that use other slots add no load', () => {
	const bench = meshOf({ self: { slots: 8, miners: [MINER] }, p: { slots: 2, miners: [OTHER_MINER] } });
	const item = due(bench, 8);
	assert.equal(rounds(bench, due(bench, 20, OTHER_MINER)), 10);
	assert.equal(rounds(bench, item), 1);
});

test('partitions of several miners that share slots are counted together', () => {
	const all = [MINER, OTHER_MINER];
	for (const [self, p, q, items, expected] of [
		[all, all, all, [4, 5], [3, 3]],
		// Only one prover accepts the first miner, and all accept the second.
		[all, [OTHER_MINER], [OTHER_MINER], [1, 9], [4, 4]],
		[all, [OTHER_MINER], [OTHER_MINER], [5, 1], [5, 2]],
		// Each miner has a dedicated slot and also needs the shared one.
		[[MINER], all, [OTHER_MINER], [4, 4], [3, 3]],
	] as const) {
		const one = (miners: readonly ActorId[]) => ({ slots: 1, miners });
		const bench = meshOf({ self: one(self), p: one(p), q: one(q) });
		const mine = due(bench, items[0]);
		const others = due(bench, items[1], OTHER_MINER);
		assert.deepEqual(
			[rounds(bench, mine), rounds(bench, others)],
			expected,
			`${[self, p, q].join(' and ')}: ${items.join()}`,
		);
	}
});

test('a silent prover does not count as capacity, and a starting one does', () => {
	const bench = meshOf({ self: { slots: 1, miners: [] }, p: { slots: 1, miners: [] }, q: { slots: 2, miners: [] } });
	const item = due(bench, 4);
	assert.equal(rounds(bench, item), 1);
	bench.beacon('p', [], { synced: false });
	assert.equal(rounds(bench, item), 1);
	bench.now += limits.rankMs;
	bench.beacon('p');
	bench.second();
	assert.equal(rounds(bench, item), 2);
});

test('only local slots that accept the partition count', () => {
	const slotFilters = [slotFor('slot0', MINER), slotFor('slot1', OTHER_MINER), slotFor('slot2', OTHER_MINER)];
	const bench = meshOf({ self: { slots: 3, miners: [] } }, { config: { slotFilters } });
	assert.equal(rounds(bench, due(bench, 3)), 3);
	assert.equal(rounds(bench, due(bench, 4, OTHER_MINER)), 2);
});

test('each local slot counts with its own speed', () => {
	const bench = meshOf({ self: { slots: 2, miners: [] } });
	for (const [slot, ms] of [
		['slot0', 4 * PROOF_MS],
		['slot1', PROOF_MS],
	] as const) {
		bench.give({ type: 'measured', proofType: 10, sectors: 2, ms });
		bench.timeSlot(slot, ms);
	}
	assert.equal(rounds(bench, due(bench, 1)), 1);
	assert.equal(rounds(bench, due(bench, 5)), 4);
});

test('partitions that no present prover accepts do not rush others', () => {
	const bench = meshOf({ self: { slots: 1, miners: [MINER] }, p: { slots: 1, miners: [MINER] } });
	const item = due(bench, 2);
	assert.equal(rounds(bench, due(bench, 5, OTHER_MINER)), 5);
	assert.equal(rounds(bench, item), 1);
});

test("infeasible is raised when a miner's own slots are overloaded", () => {
	for (const [leftMs, raised] of [
		[3 * PROOF_MS + 5_000, false],
		[3 * PROOF_MS - 1_000, true],
	] as const) {
		const bench = meshOf({ self: { slots: 8, miners: [MINER] }, p: { slots: 96, miners: [OTHER_MINER] } });
		const item = due(bench, 24);
		setLeft(bench, item, leftMs);
		const alarms = bench.state.alarms.values().map(({ alarm }) => alarm);
		const [alarm] = alarms.filter(({ code }) => code === 'infeasible');
		assert.equal(alarm !== undefined, raised, `${leftMs} ms left`);
		if (raised) assert.deepEqual([alarm?.facts['items'], alarm?.facts['slots']], [24, 8]);
	}
});

test("a peer's slots count with the times that it publishes", () => {
	for (const [times, expected] of [
		[[0.25], 0.75],
		[[10], 6],
		[[0.5, 10], 2],
	] as const) {
		const bench = meshOf({ self: { slots: 1, miners: [] }, p: { slots: 2, miners: [] } });
		bench.timeSlot('slot0', PROOF_MS);
		bench.beacon('p', [], { estimates: times.map((time, i) => estimateOf(10, `gpu${i}`, [time * PROOF_MS])) });
		assert.equal(rounds(bench, due(bench, 6)), expected);
	}
});
