import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMinerList } from '../../../../../src/node/setup/discovery/miner-list.ts';
import { fc } from '../../../../support/seeded.ts';

function assertBoth(texts: readonly string[]): void {
	for (const text of texts) assert.deepEqual(parseMinerList(text), [1000, 1001], text);
}

test('a list is read as people type it, or paste it from a chat', () => {
	assertBoth([
		'f01000,f01001',
		' F01000; t01001 1000 ',
		'\uFEFFMiner ID\r\nf01000\r\n\r\nf01001,\r\nf01000\r\n',
		'# our fleet, rack 1\n- f01000 # replaces f0999\n- 1001\n#f01002',
		'# our fleet, rack 1\nf01000,f01001',
		'[\n  "f01000",\n  "f01001"\n]',
		'{"miners": [1000, 1001]}',
		'矿工号\nf01000，f01001',
		'矿工号：ｆ０１０００、f01001。',
		'Hi Bob, these are the miners for 2026:\n```text\nf01000, f01001\n```',
		'Miners: `f01000` and **f01001**.',
		'1. f01000 (Oslo, rack #2)\n2) f01001\u200b',
		'> - [x] [f01000](https://explorer.invalid/f01000)\n> • f01001',
		'Miners,,\nf01000,f01001,',
		'Miner\n1000\n1001',
	]);
});

test('a name may follow each address, unless it could hide a miner', () => {
	assertBoth([
		'f01000 Oslo\nf01001 Bern, rack 2',
		'f01000,"Acme, Inc"\nf01001\t北京1号',
		'Miner Name\n- f01000 - Oslo # 2026\n- f01001: 2号机房',
		'f01000 and f01001\n',
	]);
	for (const text of ['f01000 Oslo f01001 Bern\n', 'f01000,fO1001\n', 'f01000 or 1001\n', '1000 Oslo\n', 'f01000,all'])
		assert.throws(() => parseMinerList(text), { code: 'bad-value' }, text);
});

test('a table is read as spreadsheets, wikis and terminals write it', () => {
	assertBoth([
		'Site,Miner,Sectors\nOslo,f01000,2349\nBern,f01001,4698',
		'miner\tpower\nf01000\t5 PiB\nf01001\t4 PiB',
		'Site,Miner\nRack #1,f01000\n#2,f01001',
		'Site,Miner\n"#ops",f01000\n# moved in May\nBern,f01001',
		'Miner,Site\nf01000,Oslo\n#f01002,Rome\nf01001,Bern',
		'Customer,Sectors,Miner\n"Acme, Inc",1500,f01000\n"Two\nlines, ""quoted""",1600,f01001',
		'Customer\tSectors\tMiner\n\t1500\t1000\nAcme\t\t1001',
		'#,Miner,Sectors\n1,f01000,1500\n2,f01001,1600',
		'ID,Miner\n1,1000\n2,1001',
		',miner_id\n0,1000\n1,1001',
		'Miner owner,Miner\nf0900,f01000\nf0900,f01001',
		'Owner,Node\nf0900,f01000\nf0900,f01001',
		'Provider,Miner ID\nAcme,f01000\nAcme,f01001',
		'sep=;\nMiners, March 2026;;\n;;\nSite;Miner;PiB\nOslo;f01000;1,5\nBern;f01001;2,5\nTotal;2;4',
		'Site,Miner\nOslo,f01000\nSite,Miner\nBern,="f01001"',
		'机房,矿工号\n北京，一号,f01000\n上海,f01001',
		'## Fleet\n\n| Site | Miner |\n|:--|--:|\n| Oslo, 1 | `f01000` |\n| | **f01001** |',
		'| Miner |\n|---|\n| f01000 |\n| f01001 |',
		'||Sectors||Miner||\n|1500|1000|\n|1600|1001|',
		'{| class="wikitable"\n! Sectors !! Miner\n|-\n| 1500 || f01000\n|-\n| 1600 || f01001\n|}',
		'Site      Miner    Sectors\nNew York  f01000   1500\nBern      f01001   1600',
	]);
});

test('text that could be misread is refused with the line and the reason', () => {
	for (const [text, reason] of [
		['f0100O\nf01001', /line 1: .*"f0100O"/],
		['fO1000\nf01001', /line 1: .*"fO1000"/],
		['Rack #1 f01000\nf01001', /line 1: .*"Rack"/],
		['f01000 #1, f01001 #2', /"#1"/],
		['Miners:\nf01000\nOwner: f0900', /line 3: .*"Owner:"/],
		['f01000\n~~f01001~~', /line 2: /],
		['f01000-f01005', /"f01000-f01005"/],
		['miner\nf01000\n\n1,001', /line 4: 1,001 could be one miner or several/],
		['f01000,1500\nf01001,1600', /line 1: 1500 could be a miner or another number/],
		['Miner Sectors\n1000 1500', /line 2: 1000 could be a miner or another number/],
		['f01000\nf01001\n2', /line 3: 2 could be/],
		['Miner,Site\n#N/A,Oslo\n1001,Bern', /line 2: .*"#N\/A"/],
		['#REF!\nf01001', /line 1: .*"#REF!"/],
		['Old,New\nf01000,f01001', /line 1: columns 1 and 2 could both/],
		['Owner,Worker\nf0900,f0901', /line 1: no column holds the miners/],
		['Site,Sectors\nOslo,1500', /line 1: no column holds the miners/],
		['Customer,Sectors,Miner\nAcme, Inc,1500,f01000', /line 2: the cells do not match the header in line 1/],
		['Customer,Sectors,Miner\nAcme, Inc,1500,1000', /line 2: the cells do not match/],
		['Site,Miner,Sectors\nOslo,f01000,1500\nf01001,1600', /line 3: 1600 is among addresses/],
		['Site,Miner\nOslo,\nBern,f01001', /line 2: column 2 has no miner/],
		['Site,Miner\n#ops,f01000\nBern,f01001', /line 2: this could be a comment or a row/],
		['Miner,Owner\nf01000,f0900\n"f01001,f0900\nf01002,f0900', /line 3: a quote is never closed/],
		['Site,Miner\n"Two\nlines",f01000\nBern,1.23E+06', /line 4: .*"1.23E\+06"/],
	] as const) {
		assert.throws(() => parseMinerList(text), { code: 'bad-value', message: reason }, text);
	}
	for (const empty of ['', '# none', 'miner']) assert.throws(() => parseMinerList(empty), { code: 'bad-value' });
});

test('an error quotes no item that could be a secret', () => {
	assert.throws(() => parseMinerList('f01000 eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9'), /such as "f01000"$/);
});

test('the other cells of an exported table never change its miners', async () => {
	const pieces = fc.constantFrom('Acme', '1500', ' ', '  ', ',', ';', '|', '\t', '\n', '"', ' #1', '，', "'");
	const cell = fc.array(pieces, { maxLength: 4 }).map((parts) => parts.join(''));
	const rows = fc.array(fc.tuple(cell, fc.integer({ min: 1000, max: 4_000_000 }), cell), { minLength: 1 });
	const property = fc.property(rows, fc.constantFrom(',', ';', '\t'), fc.boolean(), (table, delimiter, isBare) => {
		const quote = (text: string) =>
			/["\n]/.test(text) || text.includes(delimiter) ? `"${text.replaceAll('"', '""')}"` : text;
		const lines = [['Site', 'Miner', 'Note'], ...table.map(([a, id, b]) => [a, `${isBare ? '' : 'f0'}${id}`, b])];
		const text = lines.map((cells) => cells.map(quote).join(delimiter)).join('\r\n');
		assert.deepEqual(parseMinerList(text), [...new Set(table.map(([, id]) => id))]);
	});
	await fc.assert(property, { seed: 55, numRuns: 300 });
});
