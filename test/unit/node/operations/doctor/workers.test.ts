import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { checkParameters } from '../../../../../src/node/operations/doctor/workers.ts';

test('doctor lists what a node proves, also if that is only the blocks of Curio', () => {
	const messageOf = (text, provable) => {
		const started = { keys: [{ proofType: 13 }], proofTypes: [13], winningTypes: { provable } };
		const [{ message }] = checkParameters(parseConfig(text, '/etc/config.toml'), started, new Map());
		return message;
	};
	assert.match(messageOf('[prover]\n[winning]', [3]), /^proves window 32GiB, winning 32GiB; verifies/);
	assert.match(messageOf('[curio]', [3]), /^proves winning 32GiB; verifies/);
	assert.match(messageOf('[curio]', []), /^verifies/);
});
