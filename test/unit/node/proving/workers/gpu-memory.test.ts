import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { checkGpuMemory } from '../../../../../src/node/proving/workers/resources.ts';

test('an 8 GiB card is refused for 32 and 64 GiB sectors, unless its slot excludes them', () => {
	const config = parseConfig('[prover]\nslots = [{ kind = "gpu" }]', '/config.toml');
	const check = (gib, proofTypes, slotFilters = []) =>
		checkGpuMemory([{ name: 'gpu-0', gpu: { memoryBytes: gib * 2 ** 30, kernels: [] } }], {
			config,
			members: 1,
			proofTypes,
			slotFilters,
		});
	for (const type of [13, 14]) {
		assert.throws(() => check(8, [10, type]), { code: 'prover-gpu-memory', advice: /proof_types/ });
		check(10, [10, type]);
		check(8, [10, type], [{ slot: 'gpu-0', proofTypes: [10] }]);
	}
});
