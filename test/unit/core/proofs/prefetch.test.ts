import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { itemOf } from '../../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE, idleRecord, MINER, OTHER_MINER } from '../../../support/core.ts';

test('a member that only stores reads the sectors of a backlog last, in a mesh of any size', () => {
	for (const size of [3, 30]) {
		const others = Object.fromEntries(Array.from({ length: size }, (_, index) => [`s${index}`, ['storage']]));
		const bench = new CoreBench({ self: ['storage'], chain: ['chain'], prover: ['prover'], ...others });
		const { sectorCount, sectorRoot } = itemOf(0);
		const sectors = Bitfield.of([0, 1, 2, 3]);
		const estimates = [{ proofType: 10, device: 'gpu', p50Ms: 300_000, p95Ms: 300_000, p99Ms: 300_000 }];
		bench.receive('prover', { kind: 'rec', body: idleRecord({ estimates }) }, 161);
		const announce = (miner, partitions: number, close: number) => {
			const items = Array.from({ length: partitions }, (_, partition) => ({ partition, sectorCount, sectorRoot }));
			bench.give({ type: 'holdings', miner, sectors });
			bench.receive('chain', { kind: 'ann', body: { challenge: { ...DUE_CHALLENGE, miner, close }, items } }, 161);
		};
		announce(MINER, 10, 240);
		announce(OTHER_MINER, 1, 242);
		const effects = [...bench.give({ type: 'manifest-held', root: sectorRoot, sectors })];
		for (let i = 0; i < 3; i++) effects.push(...bench.second());
		const { works } = effects.findLast(({ type }) => type === 'prefetch');
		assert.equal(works[0].work.miner, OTHER_MINER, `${size} other storage nodes`);
	}
});
