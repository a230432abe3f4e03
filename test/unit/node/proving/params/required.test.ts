import assert from 'node:assert/strict';
import { test } from 'node:test';
import { circuitName } from '../../../../../src/domain/proofs/parameters.ts';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { type NamedParameters, wantedParameters } from '../../../../../src/node/proving/params/required.ts';

function wanted(config: string, named: NamedParameters = {}): readonly string[] {
	const files = wantedParameters(parseConfig(config, '/home/config.toml'), named);
	return files.map(({ proofType, part }) => `${circuitName(proofType)} ${part}`);
}

const KEY = 'window 32GiB key';
const OWN = [KEY, 'window 32GiB parameters'];
const OTHERS = '[prover]\nslots = 0\nexternal = [{ bin = "/opt/p" }]';

test('only built-in slots need parameters', () => {
	assert.deepEqual(wanted(''), [KEY]);
	assert.deepEqual(wanted('[storage]\npaths = ["/mnt"]'), [KEY]);
	assert.deepEqual(wanted('[prover]'), OWN);
	assert.deepEqual(wanted(OTHERS), [KEY]);
	assert.deepEqual(wanted(OTHERS, { proves: true }), OWN);
	assert.deepEqual(wanted('[prover]', { proves: false }), [KEY]);
});

test('sector sizes default to those of the slots', () => {
	const mixed = `[prover]
slots = [{ kind = "cpu", proof_types = ["window-64GiB"] }]
external = [{ bin = "/opt/p", proof_types = ["window-8MiB", "window-64GiB"] }]`;
	assert.deepEqual(wanted(mixed), ['window 64GiB key', 'window 64GiB parameters', 'window 8MiB key']);
	assert.deepEqual(wanted(mixed, { sizes: ['8MiB'] }), ['window 8MiB key']);
	for (const config of ['[prover]', '[prover]\nslots = [{ kind = "cpu", proof_types = ["window-64GiB"] }]']) {
		assert.deepEqual(wanted(config, { sizes: ['8MiB'] }), ['window 8MiB key', 'window 8MiB parameters']);
	}
});

test('WinningPoSt files are included when configured or requested', () => {
	const block = ['winning 32GiB key', 'winning 32GiB parameters'];
	assert.deepEqual(wanted('[prover]\n[winning]'), [...OWN, ...block]);
	assert.deepEqual(wanted('[winning]'), [KEY, 'winning 32GiB key']);
	assert.deepEqual(wanted('[winning]', { kinds: ['window'] }), [KEY]);
	assert.deepEqual(wanted(OTHERS, { kinds: ['winning'] }), block);
	const named = '[prover]\n[winning]\nproof_types = ["winning-64GiB"]';
	assert.deepEqual(wanted(named, { kinds: ['winning'] }), ['winning 64GiB key', 'winning 64GiB parameters']);
	assert.deepEqual(wanted(named, { kinds: ['winning'], sizes: ['2KiB'], proves: false }), ['winning 2KiB key']);
});
