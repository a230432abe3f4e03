import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { checkGpuMemory } from '../../../../../src/node/proving/workers/resources.ts';

const REFUSED = { code: 'prover-gpu-memory', advice: /proof_types/ };

function check(gib: number, type: number, { engine = 'auto', slotFilters = [] } = {}): void {
	const config = parseConfig(`[prover]\nslots = [{ kind = "gpu" }]\n[proofs]\nengine = "${engine}"`, '/config.toml');
	const slot = { name: 'gpu-0', gpu: { memoryBytes: gib * 2 ** 30, kernels: [] } };
	checkGpuMemory([slot], { config, members: 1, proofTypes: [10, type], slotFilters });
}

for (const [size, type] of Object.entries({ '32 GiB': 13, '64 GiB': 14 })) {
	test(`${size} sectors fit on a 6 GB card, and a 4 GB card is refused unless its slot excludes them`, () => {
		// The driver keeps a part of the card's memory for itself.
		check(5.6, type);
		assert.throws(() => check(4, type), REFUSED);
		check(4, type, { slotFilters: [{ slot: 'gpu-0', proofTypes: [10] }] });
	});

	test(`${size} sectors need more than 8 GB with the stock engine`, () => {
		assert.throws(() => check(8, type, { engine: 'stock' }), REFUSED);
		check(10, type, { engine: 'stock' });
	});
}
