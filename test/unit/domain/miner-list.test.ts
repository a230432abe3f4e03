import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minersText, parseMinerList } from '../../../src/domain/miner-list.ts';

test('a list is read as people paste it', () => {
	for (const text of [
		'f01000,f01001',
		' F01000; t01001 1000 ',
		'\uFEFFMiner ID\r\nf01000\r\n\r\nf01001,\r\nf01000\r\n',
		'# our fleet\n- f01000 # rack 1\n- 1001',
		'[\n  "f01000",\n  "f01001"\n]',
		'Site,Miner,Sectors\nOslo,f01000,2349\nBern,f01001,4698',
		'miner\tpower\nf01000\t5 PiB\nf01001\t4 PiB',
	]) {
		assert.deepEqual(parseMinerList(text), [1000, 1001], text);
	}
});

test('an error names the bad item and its line, but no item that could be a secret', () => {
	assert.throws(() => parseMinerList('f0100O\nf01001'), /line 1: .*"f0100O"/);
	assert.throws(() => parseMinerList('miner\nf01000\n\n1,001'), /line 4: 1,001 could be one miner or several/);
	assert.throws(() => parseMinerList('f01000 eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9'), /such as "f01000"$/);
	for (const empty of ['', '# none', 'miner']) assert.throws(() => parseMinerList(empty), { code: 'bad-value' });
});

test('text names at most four miners', () => {
	const text = (count) => minersText(Array.from({ length: count }, (_, index) => `f0${index}`));
	assert.deepEqual([1, 2, 4, 40].map(text), [
		'f00',
		'f00 and f01',
		'f00, f01, f02 and f03',
		'f00, f01, f02 and 37 more miners',
	]);
});
