/** A fault passes inside the window. What the prover remembers of it must not cost a partition. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClaimBench, itemOf } from '../../../../support/claim-bench.ts';
import { gatherAll } from '../../events.ts';

const EPOCH_MS = 30_000;
const FULL_CARD = { device: { reason: 'out of memory' } };
const item = itemOf(0);

/** Waits for the partition's lease, and returns the effect that starts its proof, if a slot takes it. */
function start(on: ClaimBench, { id } = item) {
	for (let second = 0; second < 600 && !on.state.jobs.has(id); second++) {
		for (const name of on.others) on.beacon(name);
		on.second();
	}
	return gatherAll(on, { id }).find(({ type }) => type === 'prove');
}

const fail = (on: ClaimBench, fields = {}) =>
	on.give({ type: 'prove-failed', work: item.id, slot: start(on).slot, code: 'prover-failed', ...fields });

function afterFailures(count: number, options = {}, fields = {}): ClaimBench {
	const on = new ClaimBench(options);
	for (let i = 0; i < 3; i++) on.give({ type: 'measured', proofType: 10, sectors: 2, ms: 8 * EPOCH_MS });
	on.announce(item);
	for (let i = 0; i < count; i++) fail(on, fields);
	return on;
}

/** Two slots need the rest of the window for these partitions. */
function fillWindow(on: ClaimBench): void {
	for (let partition = 1; partition < 16; partition++) on.announce(itemOf(partition));
}

test('a proof resumes from its spool as soon as its card is back', () => {
	const on = afterFailures(6, {}, FULL_CARD);
	assert.ok(fail(on, FULL_CARD).find(({ type }) => type === 'gather-stop').keep);
	on.give({ type: 'slots', slots: [], out: [{ slot: 'slot0', reason: 'the memory is full' }] });
	on.give({ type: 'slots', slots: ['slot0'] });
	on.second();
	assert.ok(on.state.jobs.has(item.id));
});

test('quick failures do not lengthen the time before a proof counts as hung', () => {
	assert.equal(start(afterFailures(5)).attempts, 0);
});

test('a slot does not idle beside a partition that failed in it, if the other slot cannot prove everything', () => {
	const on = afterFailures(1, { slots: 2 });
	on.state.slots.busy.set('slot1', itemOf(99).id);
	assert.equal(start(on), undefined);
	fillWindow(on);
	assert.equal(on.state.jobs.get(item.id).slot, 'slot0');
});

test('a partition that crashed is not left to a peer that cannot prove everything', () => {
	const on = afterFailures(2, { others: 1 }, { code: 'prover-crashed' });
	// The crashes struck every partition of the deadline.
	on.give({ type: 'slots', slots: [] });
	fillWindow(on);
	on.second();
	for (const claim of on.state.claims.values()) Object.assign(claim, { crashes: ['slot0', 'slot0'] });
	on.give({ type: 'slots', slots: ['slot0'] });
	on.msUntil('claim', EPOCH_MS);
	assert.ok(on.state.jobs.size > 0);
});

test('a slow engine may use only the time that the waiting partitions can spare', () => {
	const alone = afterFailures(0);
	const crowded = afterFailures(0);
	for (const partition of [1, 2]) crowded.announce(itemOf(partition));
	assert.ok(start(alone).leftMs - start(crowded).leftMs >= 16 * EPOCH_MS);
});
