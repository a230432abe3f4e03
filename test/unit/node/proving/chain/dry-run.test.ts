import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { actorId, deadlineIndex } from '../../../../../src/domain/ids.ts';
import { makeDryRun } from '../../../../../src/node/proving/chain/dry-run.ts';
import type { DuePartitions } from '../../../../../src/node/proving/chain/due-partitions.ts';
import type { Chain } from '../../../../../src/ports/chain.ts';

const miner = actorId(1000);

/** A dry run of a deadline that has only the given faulty sectors. */
async function emptyRun(faulty: readonly number[]): Promise<number> {
	const period = { periodStart: 0, periodDeadlines: 48, challengeWindow: 60, challengeLookback: 20 };
	const chain = {
		head: async () => ({ key: [], height: 5_000 }),
		provingDeadline: async () => ({ ...period, provingPeriod: 2_880 }),
		minerInfo: async () => ({ windowPoStProofType: 10 }),
		partitions: async () => [{ faulty: Bitfield.of(faulty) }, { faulty: Bitfield.empty }],
		postRandomness: async () => '00',
	} as unknown as Chain;
	const partitions: Partial<DuePartitions> = { read: async () => [] };
	const request = { nonce: 1, miner, deadline: deadlineIndex(3), partition: null };
	return (await makeDryRun(chain, partitions as DuePartitions, [miner], request)).due.length;
}

test('a deadline whose sectors are all faulty is not reported as empty', async () => {
	assert.equal(await emptyRun([]), 0);
	await assert.rejects(emptyRun([4, 5]), {
		code: 'compute-faulty',
		message: /all 2 sectors of deadline 3 are faulty/,
		advice: /Declare them recovered/,
	});
});
