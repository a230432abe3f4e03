/** The commands that inspect or stop a running node. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { nodeId } from '../../../src/domain/ids.ts';
import { homePaths } from '../../../src/node/base/home/home.ts';
import { CLI_MAIN, residentCli as cli } from '../../support/cli.ts';
import { until } from '../../support/until.ts';
import { fakeNode, madeHome } from './homes.ts';

test('claims and status ask the running node, and treat a refused token or a dead port as not running', async (t) => {
	const home = await madeHome();
	await fakeNode(t, home);
	const table = await cli('claims', '--home', home);
	assert.match(
		table.stdout,
		/^prover-1 on testing, epoch 120, 1 of 1 other member connected\n\nID +Miner .*\nabababab +f01000 +7 +0 +2349 +prover-2/,
	);
	const report = JSON.parse((await cli('claims', '--home', home, '--json')).stdout);
	assert.equal(report.claims[0].holders[0].name, 'prover-2');
	assert.match((await cli('status', '--home', home)).stdout, /^Node +prover-1/);
	const { control } = homePaths(home);
	const content = JSON.parse(await readFile(control, 'utf8'));
	await writeFile(control, JSON.stringify({ ...content, token: 'wrong' }));
	assert.equal((await cli('claims', '--home', home)).code, 4, 'the node of another home may have the port');
	await writeFile(control, JSON.stringify({ ...content, url: 'http://127.0.0.1:1' }));
	assert.equal((await cli('claims', '--home', home)).code, 4);
});

test('claims --watch reconnects after the node restarts', async (t) => {
	const home = await madeHome();
	const first = await fakeNode(t, home);
	const watch = spawn(process.execPath, [CLI_MAIN, 'claims', '--watch', '--json', '--home', home]);
	t.after(() => watch.kill('SIGKILL'));
	const told = { reports: 0, remarks: '' };
	createInterface({ input: watch.stdout }).on('line', (line) => {
		told.reports += JSON.parse(line).node === 'prover-1' ? 1 : 0;
	});
	watch.stderr.setEncoding('utf8').on('data', (text: string) => {
		told.remarks += text;
	});
	await until('it shows the first node', () => told.reports > 0);
	await first.close();
	await until('it says that it waits', () => told.remarks.includes('Waiting for it to return'));
	const before = told.reports;
	await fakeNode(t, home);
	await until('it shows the second node', () => told.reports > before);
	watch.kill('SIGINT');
	const [code] = await once(watch, 'close');
	assert.equal(code, 0, told.remarks);
});

test('bans are shown, and lifted by name; lifting an unknown ban fails', async (t) => {
	const home = await madeHome();
	const source = await fakeNode(t, home);
	assert.match((await cli('bans', '--home', home)).stdout, /No peers are banned/);
	source.banned = [
		{ peer: source.roster().roster.peers[0]?.id ?? nodeId(''), reason: 'garbage', leftMs: 59_000, times: 1 },
	];
	const shown = await cli('bans', '--home', home, '--json');
	assert.deepEqual(JSON.parse(shown.stdout).bans[0].name, 'op');
	assert.match((await cli('bans', '--home', home)).stdout, /op +garbage +59s +1/);
	const lifted = await cli('bans', 'lift', 'op', '--home', home, '--json');
	assert.equal(lifted.code, 0);
	assert.ok(JSON.parse(lifted.stdout).lifted);
	assert.deepEqual(source.banned, []);
	const again = await cli('bans', 'lift', 'op', '--home', home);
	assert.equal(again.code, 1);
	assert.match(again.stderr, /op is not banned here/);
});

test('stop requests a shutdown', async (t) => {
	const home = await madeHome();
	const source = await fakeNode(t, home);
	assert.equal((await cli('stop', '--home', home)).code, 0);
	assert.equal(source.stops, 1);
});
