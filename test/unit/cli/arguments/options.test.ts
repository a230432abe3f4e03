import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nameText, networkText } from '../../../../src/cli/arguments/options.ts';
import { sectorNumbers } from '../../../../src/cli/arguments/sector-lists.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { parseOnly } from '../../../support/parse-only.ts';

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

test('a flag for several paths takes a pattern, whether or not the shell has expanded it', () => {
	using folder = mkdtempDisposableSync(join(tmpdir(), 'poster-options-'));
	const [one, two, odd, pattern, unmatched] = ['d1', 'd2', 'x,[1]', 'd*', 'e*'].map((name) => join(folder.path, name));
	for (const path of [one, two, odd]) mkdirSync(path);
	for (const [command, ...names] of [
		['init', 'storage', 'wallet', 'from'],
		['start', 'storage', 'wallet'],
		['evaluate', 'storage', 'from'],
		['params fetch', 'source'],
	]) {
		for (const name of names) {
			const flag = `--${name}`;
			const paths = (...words) => parseOnly([...command.split(' '), ...words, '--json'])[name];
			for (const words of [[flag, one, two], [`${flag}=${pattern}`], [flag, one, flag, two], [flag, `${one},${two}`]])
				assert.deepEqual(paths(...words), [one, two], `${command} ${words.join(' ')}`);
			assert.deepEqual(paths(flag, odd, unmatched), [odd, unmatched]);
		}
	}
});
