import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nameText, networkText } from '../../../src/cli/options.ts';
import { sectorNumbers } from '../../../src/cli/sector-lists.ts';
import { limits } from '../../../src/domain/limits.ts';
import { parseOnly } from '../../support/parse-only.ts';

test('new rosters call mainnet what StateNetworkName calls it', () => {
	assert.equal(networkText('mainnet'), 'mainnet');
	assert.equal(networkText('testnetnet'), 'mainnet');
	assert.equal(networkText('calibrationnet'), 'calibrationnet');
	assert.throws(() => networkText('main net'), /letters/);
});

test('a name may be as long as the roster allows', () => {
	const longest = 'a'.repeat(limits.rosterNameChars);
	assert.equal(nameText(longest), longest);
	assert.throws(() => nameText(`${longest}a`), /1 to 64/);
});

test('every command that names sectors takes lists and ranges, and refuses a group of thousands', () => {
	for (const command of ['sectors', 'sectors repair', 'sectors give-up', 'recover']) {
		const parse = (text: string) => parseOnly([...command.split(' '), text]);
		for (const text of ['10-12', '7,123', '1, 2\n5 - 6', '007']) parse(text);
		for (const text of ['1,024', '1 024', '5-1,000', '12-10', '1-2-3', ''])
			assert.throws(() => parse(text), /refuses/, text);
	}
	assert.deepEqual(sectorNumbers('7,10-12', [1]), [1, 7, 10, 11, 12]);
	assert.equal(sectorNumbers('1-10000').length, 10_000);
	assert.throws(() => sectorNumbers('1-10000', [0]), /at most 10000/);
});
