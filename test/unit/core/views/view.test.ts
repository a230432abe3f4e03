/** The content and cost of views. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minerAddress } from '../../../../src/codec/chain/address.ts';
import { encodeMinerCall } from '../../../../src/codec/chain/miner-params.ts';
import { submissionOf } from '../../../../src/codec/mesh/submission.ts';
import { resultsOf } from '../../../../src/core/proofs/index.ts';
import { addMessage } from '../../../../src/core/submission/messages.ts';
import { view } from '../../../../src/core/views/view.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { attoFil, epoch, hex32, partitionIndex } from '../../../../src/domain/ids.ts';
import type { Role } from '../../../../src/domain/roster.ts';
import { CoreBench, DUE_CHALLENGE as challenge, MINER } from '../../../support/core.ts';

const PROOF = {
	statement: { envelope: { from: '12Coreother' } },
	result: { skipped: Bitfield.empty, proveMs: 1 },
	hash: hex32('ef'.repeat(32)),
};

/** A chain node with one message for each due partition. */
function benchWith(partitions: number, self: readonly Role[] = ['chain', 'submitter']): CoreBench {
	const bench = new CoreBench({ self });
	const due = Array.from({ length: partitions }, (_, partition) => ({
		partition: partitionIndex(partition),
		sectorCount: 4,
		sectorRoot: hex32('33'.repeat(32)),
	}));
	const at = epoch(challenge.open);
	const from = bench.state.roster.roster.miners[0]?.sender ?? '';
	bench.give({ type: 'head', epoch: at });
	bench.give({
		type: 'chain-view',
		view: {
			miner: MINER,
			epoch: at,
			challenges: [{ challenge, due, posted: Bitfield.empty }],
			sender: { address: from, nonce: 0, pool: [] },
			baseFee: attoFil(100n),
		},
	});
	for (const work of bench.state.partitions.values()) {
		const { deadline, partition, proofType } = work.item;
		const params = { deadline, partition, skipped: Bitfield.empty, proofType, proof: new Uint8Array(192) };
		const commit = { commitEpoch: at, commitRandomness: hex32('00'.repeat(32)) };
		const message = {
			version: 0 as const,
			to: minerAddress(MINER),
			from,
			nonce: partition,
			value: attoFil(0n),
			gasLimit: 1,
			gasFeeCap: attoFil(1n),
			gasPremium: attoFil(1n),
			...encodeMinerCall({ kind: 'submit-post', params: { ...params, ...commit } }),
		};
		const signed = { message, signatureType: 1 as const, signature: new Uint8Array(65) };
		addMessage(bench.state, work, submissionOf(work.item.id, signed));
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
