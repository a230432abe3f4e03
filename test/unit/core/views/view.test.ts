/** The content and cost of views. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resultsOf } from '../../../../src/core/proofs/index.ts';
import { addMessage } from '../../../../src/core/submission/messages.ts';
import { view } from '../../../../src/core/views/view.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { hex32 } from '../../../../src/domain/ids.ts';
import type { Role } from '../../../../src/domain/roster.ts';
import { CoreBench, DUE_CHALLENGE as challenge, MINER } from '../../../support/core.ts';
import { dueOf, messageOf, paramsOf } from '../../../support/submit-bench.ts';
import { showChain } from '../events.ts';

const PROOF = {
	statement: { envelope: { from: '12Coreother' } },
	result: { skipped: Bitfield.empty, proveMs: 1 },
	hash: hex32('ef'.repeat(32)),
};

/** A chain node with one message for each due partition. */
function benchWith(partitions: number, self: readonly Role[] = ['chain', 'submitter']): CoreBench {
	const bench = new CoreBench({ self });
	const due = Array.from({ length: partitions }, (_, partition) => dueOf(partition));
	showChain(bench, challenge.open, [{ challenge, due, posted: Bitfield.empty }]);
	const [{ sender }] = bench.state.roster.roster.miners;
	for (const work of bench.state.partitions.values()) {
		const { partition } = work.item;
		addMessage(bench.state, work, messageOf({ sender }, paramsOf(partition), { nonce: partition }));
	}
	return bench;
}

test('the cost of a view is linear in the number of partitions', () => {
	const partitions = 200;
	const bench = benchWith(partitions);
	let reads = 0;
	for (const [cid, message] of bench.state.messages) {
		const { submission } = message;
		const read = (): typeof submission => {
			reads++;
			return submission;
		};
		bench.state.messages.set(cid, Object.defineProperty({ ...message }, 'submission', { get: read }));
	}
	const { items } = view(bench.state, bench.now);
	assert.deepEqual(
		items.map(({ submission }) => submission?.nonce),
		items.map(({ partition }) => partition),
		'each shows its own message',
	);
	assert.ok(reads > 0 && reads <= 5 * partitions, `${reads} reads of ${partitions} messages`);
});

test('a view filters by work item and epochs left', () => {
	const bench = benchWith(3);
	const left = challenge.close - challenge.open;
	const asked = (shows: Parameters<typeof view>[2]): readonly number[] =>
		view(bench.state, bench.now, shows).items.map(({ partition }) => partition);
	assert.deepEqual(
		asked((_, epochsLeft) => epochsLeft === left),
		[0, 1, 2],
	);
	assert.deepEqual(
		asked(({ partition }) => partition === 1),
		[1],
	);
	assert.deepEqual(
		asked(() => false),
		[],
	);
});

test('an unsent proof shows a missing role, view or turn as its reason', () => {
	const reasonOf = (bench: CoreBench): string | undefined => {
		for (const work of bench.state.partitions.values()) Object.assign(resultsOf(bench.state, work), { best: PROOF });
		for (const cid of [...bench.state.messages.keys()]) bench.state.messages.delete(cid);
		return view(bench.state, bench.now).items.at(-1)?.submission?.reason;
	};
	assert.equal(reasonOf(benchWith(1, ['chain'])), 'no-submitter-role');
	const submitter = benchWith(1);
	assert.equal(reasonOf(submitter), 'ready');
	submitter.state.chain.views.delete(MINER);
	assert.equal(reasonOf(submitter), 'old-view');
	submitter.give({ type: 'chain-lost' });
	assert.equal(reasonOf(submitter), 'no-full-node');
});

test('a view shows a message that is being prepared or signed', () => {
	const bench = benchWith(2);
	const [work] = bench.state.partitions.values();
	const [sender] = bench.state.senders.values();
	assert.ok(work !== undefined && sender !== undefined);
	const shown = () => view(bench.state, bench.now, ({ id }) => id === work.item.id).items[0]?.submission?.phase;
	assert.equal(shown(), 'waiting');
	sender.busy = { work: work.item.id, nonce: null };
	assert.equal(shown(), 'preparing');
	sender.busy = { work: work.item.id, nonce: 7 };
	assert.equal(shown(), 'signing');
});
