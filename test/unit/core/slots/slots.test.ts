import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCbor } from '../../../../src/codec/cbor.ts';
import type { ProofEstimate } from '../../../../src/codec/mesh/record.ts';
import type { Effect, SlotFilter, SlotOut } from '../../../../src/core/api.ts';
import { retire } from '../../../../src/core/deadlines/retention.ts';
import { currentLoad, whyNotClaim } from '../../../../src/core/leases/index.ts';
import { TAKERS_MS } from '../../../../src/core/leases/peers/peer-leases.ts';
import type { State } from '../../../../src/core/poster.ts';
import { createState, step, updateDeadlines } from '../../../../src/core/poster.ts';
import { spareMs } from '../../../../src/core/slots/index.ts';
import { view } from '../../../../src/core/views/view.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { actorId, deadlineIndex, epoch } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import type { WorkItem } from '../../../../src/domain/work.ts';
import { ClaimBench, decided, itemOf, leaseOf } from '../../../support/claim-bench.ts';
import { idleRecord, MINER } from '../../../support/core.ts';
import { of } from '../../../support/submit-bench.ts';
import { gatherAll } from '../events.ts';

const NOT_OURS = actorId(2000);
const filter = (change: Partial<SlotFilter>): SlotFilter => ({
	slot: 'slot0',
	proofTypes: null,
	miners: null,
	readsOwnStorage: false,
	...change,
});

function bench(slotFilters: readonly SlotFilter[], slots = 1): ClaimBench {
	return new ClaimBench({ slots, roles: ['storage'], config: { slotFilters } });
}

/** This node and an idle prover that stays present and claims nothing. */
function withPeer(slots = 1): ClaimBench {
	return new ClaimBench({ slots, roles: ['storage'], others: 1 });
}

function whyNot(on: ClaimBench, item: WorkItem): string | null {
	const work = on.state.partitions.get(item.id);
	assert.ok(work !== undefined);
	return whyNotClaim(on.state, work, currentLoad(on.state));
}

test('a partition that no slot accepts is not claimed, and the view says why', () => {
	for (const refusing of [filter({ proofTypes: [13] }), filter({ miners: [NOT_OURS] })]) {
		const on = bench([refusing]);
		const item = itemOf(0);
		on.announce(item);
		assert.equal(whyNot(on, item), 'slot-filter');
		on.msUntil('claim', 20_000);
		assert.ok(!on.state.jobs.has(item.id));
	}
});

test('a partition is proven in the slot that accepts it', () => {
	const on = bench([filter({ miners: [NOT_OURS] }), filter({ slot: 'slot1', proofTypes: [10], miners: [MINER] })], 2);
	const item = itemOf(0);
	on.announce(item);
	assert.ok(on.state.jobs.has(item.id));
	const proofs = of(gatherAll(on, item), 'prove').map(({ slot }) => slot);
	assert.deepEqual(proofs, ['slot1']);
});

test('a slot that reads sectors itself accepts only partitions stored entirely on this node', () => {
	const on = bench([filter({ readsOwnStorage: true })]);
	const item = itemOf(0);
	on.announce(item);
	assert.equal(whyNot(on, item), 'not-held-here');
	on.give({ type: 'holdings', miner: MINER, sectors: Bitfield.of([0, 1, 2]) });
	assert.equal(whyNot(on, item), 'not-held-here', 'one of four is elsewhere');
	on.give({ type: 'holdings', miner: MINER, sectors: Bitfield.of([0, 1, 2, 3, 9]) });
	assert.ok(on.state.jobs.has(item.id), 'claimed at once');
});

test('a free slot does not allow extra claims for a different slot', () => {
	const on = bench([filter({ miners: [NOT_OURS] })], 3);
	const items = [0, 1, 2, 3, 4].map((partition) => itemOf(partition));
	for (const item of items) on.announce(item);
	for (let i = 0; i < 60; i++) on.second();
	// Two run in slots and one is queued.
	assert.equal(on.state.jobs.size, 3);
});

/** Gathers the partition and fails its proof with this code. */
function fail(on: ClaimBench, item: WorkItem, code: string): string | null {
	const beacons = (): void => on.others.forEach((name) => void on.beacon(name));
	const wait = on.state.jobs.has(item.id) ? 0 : on.msUntil('claim', 60_000, beacons);
	if (wait === null) return null;
	gatherAll(on, item);
	const slot = on.state.jobs.get(item.id)?.slot ?? null;
	if (slot !== null) on.give({ type: 'prove-failed', work: item.id, slot, code });
	return slot;
}

/** Gathers and proves the partition, and returns the slot. */
function prove(on: ClaimBench, item: WorkItem, verdict: 'good' | 'bad' = 'good'): string {
	if (!on.state.jobs.has(item.id)) on.msUntil('claim', 60_000);
	gatherAll(on, item);
	const slot = on.state.jobs.get(item.id)?.slot ?? '';
	on.give({ type: 'proved', work: item.id, slot, proof: new Uint8Array(192), proveMs: 1 });
	const hash = on.state.jobs.get(item.id)?.hash;
	assert.ok(hash);
	on.give({ type: 'verified', work: item.id, hash, verdict });
	return slot;
}

/** The same node after a kill. */
function restarted(on: ClaimBench, item: WorkItem): State {
	const state = createState(on.state.config, on.disk);
	const [alarmed] = step(state, { type: 'tick' }, 0).after.filter(({ type }) => type === 'alarm');
	assert.ok(alarmed?.type === 'alarm' && alarmed.alarm.subject === item.id, 'the alarm is raised again');
	return state;
}

test('a partition that crashed a prover is tried in another, and is quarantined with an alarm after two crashes', () => {
	const on = withPeer(3);
	const item = itemOf(0);
	on.announce(item);
	const slots = [fail(on, item, 'prover-crashed'), fail(on, item, 'prover-crashed')];
	assert.equal(new Set(slots).size, 2, 'in two slots');
	assert.deepEqual([...on.state.alarms.keys()], [`crashing-partition/${item.id}`]);
	assert.notEqual(whyNot(on, item), 'quarantined', 'a third slot is there');
	assert.ok(!slots.includes(fail(on, item, 'prover-crashed')));
	assert.equal(whyNot(on, item), 'quarantined');
	assert.equal(fail(on, item, 'prover-crashed'), null);
	const other = itemOf(1);
	on.announce(other);
	assert.notEqual(whyNot(on, other), 'quarantined', 'other items are proven as ever');
});

test('a failed proof is retried in the other slot, even if that is busy', () => {
	const on = bench([], 2);
	const item = itemOf(0);
	on.announce(item);
	assert.equal(fail(on, item, 'prover-failed'), 'slot0');
	on.state.slots.busy.set('slot1', itemOf(1).id);
	assert.equal(fail(on, item, 'prover-failed'), null, 'it waits');
	on.state.slots.busy.delete('slot1');
	on.second();
	assert.equal(on.state.jobs.get(item.id)?.slot, 'slot1');
});

test('an invalid proof is retried in the other slot', () => {
	const on = bench([], 2);
	const item = itemOf(0);
	on.announce(item);
	assert.equal(prove(on, item, 'bad'), 'slot0');
	assert.equal(prove(on, item), 'slot1');
});

test('a slot is used last while its supervisor reports it as failing', () => {
	for (const [state, slot] of [
		['failing', 'slot1'],
		['healthy', 'slot0'],
	] as const) {
		const on = bench([], 2);
		on.give({ type: 'slot-state', slot: 'slot0', state: 'failing' });
		on.give({ type: 'slot-state', slot: 'slot0', state });
		on.announce(itemOf(0));
		assert.equal(prove(on, itemOf(0)), slot);
	}
});

for (const [when, ms] of [
	['before the close', 24 * 3_600_000],
	['before its last epochs', (itemOf(0).close - 165 - 1) * 30_000],
] as const)
	test(`a slot that would not finish ${when} is not used while another one would`, () => {
		const on = bench([], 2);
		const first = itemOf(0);
		const second = itemOf(1);
		on.timeSlot('slot1', ms);
		for (const item of [first, second]) {
			on.announce(item);
			gatherAll(on, item);
		}
		const slotOf = (item: WorkItem): string | null | undefined => on.state.jobs.get(item.id)?.slot;
		assert.deepEqual([slotOf(first), slotOf(second)], ['slot0', null]);
		on.give({ type: 'slots', slots: ['slot1'] });
		on.second();
		assert.equal(slotOf(second), 'slot1', 'it is better than none');
	});

test('a node that is too slow claims a partition only if no peer is fast enough', () => {
	for (const theirs of [10_000, 24 * 3_600_000, null]) {
		const on = new ClaimBench({ others: 1 });
		const item = on.itemOfRank(0);
		const told = (ms: number): ProofEstimate => {
			return { proofType: item.proofType, device: 'cpu', p50Ms: ms, p95Ms: ms, p99Ms: ms };
		};
		on.give({ type: 'slot-time', slot: 'slot0', estimate: told(24 * 3_600_000) });
		const estimates = theirs === null ? [] : [told(theirs)];
		on.receive('p', { kind: 'rec', body: idleRecord({ estimates }) }, 165);
		on.announce(item);
		assert.equal(on.state.jobs.has(item.id), theirs !== 10_000, `${theirs}`);
	}
});

test('a faster peer is not waited for if it released the partition or does not serve the miner', () => {
	const ms = 24 * 3_600_000;
	const slow = { proofType: 10, device: 'cpu', p50Ms: ms, p95Ms: ms, p99Ms: ms };
	const estimates = [{ ...slow, p50Ms: 10_000, p95Ms: 10_000, p99Ms: 10_000 }];
	const claimed = (ended: boolean, waitMs: number): boolean => {
		const on = new ClaimBench({ others: 1, roles: ['storage'] });
		const item = on.itemOfRank(0);
		on.give({ type: 'slot-time', slot: 'slot0', estimate: slow });
		on.beacon('p', [], { estimates, ended: ended ? [{ work: item.id, reason: 'failed' }] : [] });
		on.announce(item);
		const until = on.now + waitMs;
		while (on.now < until) {
			on.second();
			if (on.now % 5_000 === 0) on.beacon('p', [], { estimates });
		}
		return on.state.jobs.has(item.id);
	};
	assert.equal(claimed(true, 0), true);
	assert.equal(claimed(false, TAKERS_MS - 5_000), false);
	assert.equal(claimed(false, TAKERS_MS + 5_000), true);
});

test('a lost spool does not count as a slot failure', () => {
	const on = bench([], 2);
	const item = itemOf(0);
	on.announce(item);
	for (let i = 0; i < 3; i++) assert.equal(fail(on, item, 'spool-missing'), 'slot0');
	assert.deepEqual([...on.state.alarms.keys()], []);
});

test('two crashes in the only slot cause quarantine, and ordinary failures do not', () => {
	const on = withPeer();
	const crashing = itemOf(0);
	const failing = itemOf(1);
	on.announce(crashing);
	for (let i = 0; i < 2; i++) assert.equal(fail(on, crashing, 'prover-crashed'), 'slot0');
	assert.equal(whyNot(on, crashing), 'quarantined');
	on.announce(failing);
	for (let i = 0; i < 3; i++) assert.equal(fail(on, failing, 'prover-failed'), 'slot0');
});

test('crash counts and their alarm survive a restart, and are deleted with the partition', () => {
	const on = bench([]);
	const item = itemOf(0);
	on.announce(item);
	for (let i = 0; i < 2; i++) fail(on, item, 'prover-crashed');
	assert.deepEqual([...on.state.alarms.keys()], [`crashing-partition/${item.id}`]);
	assert.deepEqual(restarted(on, item).claims.get(item.id)?.crashes, ['slot0', 'slot0']);
	// As release 0.8 stored three crashes of the built-in prover.
	on.disk.set(`k/${item.id}`, encodeCbor([false, ['slot0', 'slot0', 'slot0']]));
	const state = restarted(on, item);
	const work = state.partitions.get(item.id);
	assert.ok(work !== undefined && state.claims.get(item.id)?.crashes.length === 3);
	updateDeadlines(on.state, () => retire(on.state, [work], 'past-retention'));
	const left = on.state.out.persist.flatMap(({ type, key }) => (type === 'del' ? [key] : []));
	assert.ok(left.includes(`k/${item.id}`));
	assert.deepEqual([...on.state.alarms.keys()], []);
});

test('an engine fallback raises an alarm and resets the durations, and a valid built-in proof clears the alarm', () => {
	const on = bench([]);
	on.give({ type: 'measured', proofType: 10, sectors: 2, ms: 1_000 });
	const say = (failure: string | null) => on.give({ type: 'own-prover', slot: 'slot0', proofType: 10, failure });
	const raised = say('its proof does not verify').flatMap((effect) => (effect.type === 'alarm' ? [effect.alarm] : []));
	assert.deepEqual(
		raised.map(({ code, subject, facts }) => [code, subject, facts['reason']]),
		[['own-prover', 'slot0, window 2KiB', 'its proof does not verify']],
	);
	assert.match(String(raised[0]?.facts['advice']), /tries the failed engine again/);
	assert.equal(on.state.durations.get(10), undefined);
	assert.ok(!on.disk.has('d/10'));
	assert.ok(!say('again').some(({ type }) => type === 'alarm'), 'told once');
	assert.ok(say(null).some(({ type }) => type === 'alarm-cleared'));
	assert.equal(on.state.alarms.size, 0);
});

test('a slot out of service raises an alarm with its reason, once, until it is back', () => {
	const on = bench([], 2);
	const refused = { slot: 'slot0', reason: 'unknown option', advice: 'build it' };
	const gone = { slot: 'slot1', reason: 'gone' };
	const raised = (slots: readonly string[], out: readonly SlotOut[]): unknown[] =>
		on
			.give({ type: 'slots', slots, out })
			.flatMap((effect) => (effect.type === 'alarm' ? [effect.alarm.subject, effect.alarm.facts] : []));
	assert.deepEqual(raised(['slot1'], [refused]), ['slot0', { reason: 'unknown option', advice: 'build it' }]);
	assert.deepEqual(raised([], [refused, gone]), ['slot1', { reason: 'gone' }]);
	assert.deepEqual(view(on.state, on.state.now).slotsOut, [refused, gone]);
	assert.deepEqual(raised(['slot0'], [gone]), []);
	assert.deepEqual([...on.state.alarms.keys()], ['slot-out-of-service/slot1']);
	raised(['slot0', 'slot1'], []);
	assert.equal(on.state.alarms.size, 0);
});

test('the only prover retries a crashing partition, but only in a slot that no other partition needs', () => {
	const on = bench([]);
	const crashing = itemOf(0);
	const other = itemOf(1);
	on.announce(crashing);
	for (let i = 0; i < 3; i++) assert.equal(fail(on, crashing, 'prover-crashed'), 'slot0');
	on.announce(other);
	assert.equal(whyNot(on, crashing), 'quarantined');
	prove(on, other);
	assert.equal(prove(on, crashing), 'slot0');
});

test('quarantine ends at the point of no return', () => {
	const on = withPeer();
	const item = itemOf(0);
	on.announce(item);
	for (let i = 0; i < 2; i++) fail(on, item, 'prover-crashed');
	assert.equal(whyNot(on, item), 'quarantined');
	for (const name of ['a', 'b']) on.receive(name, { kind: 'rec', body: idleRecord({ chain: true }) }, 233);
	assert.notEqual(whyNot(on, item), 'quarantined');
	assert.equal(fail(on, item, 'prover-crashed'), 'slot0');
});

test('a partition is not claimed with less time left than the fastest timed proof', () => {
	const on = bench([]);
	const item = itemOf(0);
	for (let i = 0; i < 3; i++) on.give({ type: 'measured', proofType: 10, sectors: 2, ms: 3_600_000 * 3 });
	on.announce(item);
	assert.equal(whyNot(on, item), 'too-late');
	const fast = bench([]);
	for (let i = 0; i < 3; i++) fast.give({ type: 'measured', proofType: 10, sectors: 2, ms: 1_000 });
	fast.announce(item);
	assert.ok(fast.state.jobs.has(item.id));
});

for (const [what, slotFilters] of [
	['without a filter', []],
	['with a filter that lets all of it through', [filter({ miners: [MINER] })]],
] as const) {
	test(`an earlier close displaces a queued job, ${what}`, () => {
		const on = bench(slotFilters);
		const later = { deadline: deadlineIndex(4), challenge: epoch(161), close: epoch(300) };
		const first = on.itemOfRank(0, later);
		on.announce(first);
		gatherAll(on, first);
		on.announce(on.itemOfRank(0, later));
		for (let i = 0; i < 20; i++) on.second();
		assert.equal(on.state.jobs.size, 2, 'one is gathered ahead');
		const urgent = on.itemOfRank(0);
		on.announce(urgent);
		// Any later, and the stuck gathers would no longer count against capacity.
		for (let i = 0; i < 5; i++) on.second();
		assert.ok(on.state.jobs.has(urgent.id));
	});
}

test('a job queued for a busy slot is displaced by a partition whose slot is idle', () => {
	const proofTypes = [10, 11, 12] as const;
	const slotFilters = proofTypes.map((type, i) => filter({ slot: `slot${i}`, proofTypes: [type] }));
	const on = new ClaimBench({ slots: 3, roles: ['storage'], config: { slotFilters, proofTypes } });
	for (const proofType of [10, 11] as const) {
		for (let i = 0; i < 2; i++) on.announce(on.itemOfRank(0, { proofType }));
	}
	for (let i = 0; i < 20; i++) on.second();
	assert.equal(on.state.jobs.size, 4, 'both are proven, and one more of each is gathered');
	const idle = on.itemOfRank(0, { proofType: 12 });
	const told = [...on.announce(idle), ...on.second()];
	assert.ok(on.state.jobs.has(idle.id));
	assert.deepEqual(
		decided(told, 'release').map(({ reason }) => reason),
		['idle-slot-first'],
	);
	assert.equal(on.state.jobs.size, 4, 'more leases than slots and one are honoured by nobody');
});

const NARROW = [filter({ slot: 'slot1', miners: [MINER] })];
const gathered = (on: ClaimBench, item: WorkItem): void => {
	if (!on.state.jobs.has(item.id)) on.msUntil('claim', 60_000);
	gatherAll(on, item);
	on.second();
};

test('the most restricted eligible slot is used first', () => {
	const on = new ClaimBench({ slots: 2, config: { slotFilters: NARROW } });
	for (const item of [itemOf(0), itemOf(0, { miner: NOT_OURS })]) {
		on.announce(item);
		gathered(on, item);
	}
	assert.equal(on.state.slots.busy.size, 2);
});

test('the fastest of otherwise equal slots is used first', () => {
	const on = bench([], 3);
	on.timeSlot('slot1', 25_000);
	on.timeSlot('slot2', 5_000);
	const item = itemOf(0);
	on.announce(item);
	gathered(on, item);
	assert.deepEqual(on.state.slots.busy.keys(), ['slot2']);
});

test('a slot busy with a job that could run elsewhere does not count as free', () => {
	const on = new ClaimBench({ slots: 2, others: 1, config: { slotFilters: NARROW } });
	on.beacon('p', [], { slots: 0 });
	for (const item of [itemOf(0), itemOf(1)]) {
		on.announce(item);
		gathered(on, item);
	}
	assert.equal(on.state.slots.busy.size, 2);
	on.beacon('p', [], { slots: 1 });
	const wanted = on.itemOfRank(0, { miner: NOT_OURS });
	on.announce(wanted);
	assert.ok(!on.state.jobs.has(wanted.id), 'the idle member has a second to take it');
});

/** Leaves a proof in an untimed slot while the timed slot is idle. Returns why it is released, if it is. */
function releaseOfUntimed(hasPeerCopy: boolean): string | undefined {
	const on = hasPeerCopy ? withPeer(2) : bench([], 2);
	const estimate = { proofType: 10, device: 'gpu', p50Ms: 20_000, p95Ms: 25_000, p99Ms: 25_000 } as const;
	on.give({ type: 'slot-time', slot: 'slot0', estimate });
	on.give({ type: 'measured', proofType: 10, sectors: 4, ms: 25_000 });
	for (const name of ['a', 'b']) on.receive(name, { kind: 'rec', body: idleRecord({ chain: true, slots: 0 }) }, 165);
	const close = epoch(165 + limits.marginEpochs + 4);
	const first = itemOf(0, { close });
	const second = itemOf(1, { close });
	for (const item of [first, second]) {
		on.announce(item);
		gathered(on, item);
	}
	const slow = on.state.slots.busy.get('slot1') === first.id ? first : second;
	for (const [slot, { id }] of [
		['slot0', slow === first ? second : first],
		['slot1', slow],
	] as const)
		on.give({ type: 'prove-progress', work: id, slot, phase: 'synthesis', permille: 0 });
	prove(on, slow === first ? second : first);
	const told: Effect[] = [];
	while (on.now < 200_000) {
		// A lease that has just begun is not slow.
		const isDue = spareMs(on.state, on.state.partitions.get(slow.id)) < 5_000;
		if (hasPeerCopy) on.beacon('p', isDue ? [leaseOf(slow, { backup: true })] : []);
		told.push(...on.second());
		on.give({ type: 'prove-progress', work: slow.id, slot: 'slot1', phase: 'synthesis', permille: 0 });
	}
	return decided(told, 'release')[0]?.reason;
}

test('a proof moves from an untimed slot to an idle timed one while there is still time', () => {
	assert.equal(releaseOfUntimed(false), 'idle-slot-first');
});

test('it stays in the untimed slot while a peer has a copy', () => {
	assert.equal(releaseOfUntimed(true), undefined);
});
