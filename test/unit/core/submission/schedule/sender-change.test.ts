/** The waits around a sender change that no story covers, and the turns of submitters without the key. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCbor } from '../../../../../src/codec/cbor.ts';
import { blsAddress } from '../../../../../src/codec/chain/address.ts';
import { encodeMinerCall } from '../../../../../src/codec/chain/miner-params.ts';
import { recoveryExtension, recoveryItem } from '../../../../../src/codec/mesh/recovery.ts';
import { submissionOf } from '../../../../../src/codec/mesh/submission.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { DUE_CHALLENGE as challenge, idleRecord, MINER } from '../../../../support/core.ts';
import { messageOf, NOW, of, paramsOf, SubmitBench, sectors } from '../../../../support/submit-bench.ts';

test("a recovery waits for another sender's fresh recovery, which the mpool may no longer show", () => {
	const bench = new SubmitBench();
	const work = recoveryItem(MINER, challenge.deadline + 2, challenge.close - 10);
	const declarations = [{ deadline: work.deadline, partition: 0, sectors }];
	const call = encodeMinerCall({ kind: 'declare-recovered', declarations });
	const { signed } = messageOf(bench, paramsOf(0), { ...call, from: blsAddress(new Uint8Array(48)) });
	bench.receive('other', { kind: 'ext', body: recoveryExtension(work, submissionOf(work.id, signed)) }, NOW);
	bench.give({ type: 'recoverable', work, good: sectors, bad: Bitfield.empty });
	const prepares = (at) => of([...bench.see(at), ...bench.second()], 'prepare-recovery').length;
	assert.equal(prepares(NOW) + prepares(NOW + limits.stuckEpochs - 1), 0);
	assert.equal(prepares(NOW + limits.stuckEpochs) + prepares(NOW + limits.stuckEpochs + limits.turnEpochs), 1);
});

test('a submitter on another roster version delays a message by two epochs at most', () => {
	const bench = new SubmitBench();
	bench.receive('other', { kind: 'rec', body: idleRecord({ chain: true, rosterVersion: 2 }) }, NOW);
	bench.prove(0);
	assert.equal(of([...bench.see(NOW), ...bench.see(NOW + 1)], 'prepare').length, 0);
	assert.equal(of(bench.see(NOW + limits.turnEpochs), 'prepare').length, 1);
});

test('a submitter without the key gives up its turn only to an available submitter', () => {
	const keyless = (miners) => ({ key: 'keyless/', data: encodeCbor(miners), expires: challenge.close });
	for (const [other, chain, prepares] of [
		[[], true, 0],
		[[], false, 1],
		[[MINER], true, 1],
	]) {
		const bench = new SubmitBench();
		bench.receive('other', { kind: 'rec', body: idleRecord({ chain }) }, NOW);
		bench.receive('other', { kind: 'ext', body: keyless(other) }, NOW);
		bench.give({ type: 'publish-extension', ...keyless([MINER]) });
		bench.prove(0);
		assert.equal(of(bench.see(NOW), 'prepare').length, prepares, JSON.stringify([other, chain]));
	}
});
