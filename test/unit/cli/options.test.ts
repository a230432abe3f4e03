import assert from 'node:assert/strict';
import { test } from 'node:test';
import { networkText } from '../../../src/cli/options.ts';

test('new rosters call mainnet what StateNetworkName calls it', () => {
	assert.equal(networkText('mainnet'), 'mainnet');
	assert.equal(networkText('testnetnet'), 'mainnet');
	assert.equal(networkText('calibrationnet'), 'calibrationnet');
	assert.throws(() => networkText('main net'), /letters/);
});
