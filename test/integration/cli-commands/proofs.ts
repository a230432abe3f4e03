/** The commands that ask a running node for proofs. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { CLI_MAIN, residentCli as cli } from '../../support/cli.ts';
import { until } from '../../support/until.ts';
import { computeRun as run } from '../../support/views.ts';
import { fakeNode, madeHome, root } from './homes.ts';

test('compute follows its run, saves the proofs, and fails if a partition is unproven', async (t) => {
	const home = await madeHome();
	const source = await fakeNode(t, home);
	const out = join(root, 'proofs');
	source.runs.set('run-1', run);
	const done = await cli('compute', '--home', home, '--deadline', '7', '--out', out);
	assert.equal(done.code, 0, done.stderr);
	assert.match(done.stdout, /1 of 2 partitions proven/);
	assert.deepEqual(JSON.parse(await readFile(join(out, 'f01000-deadline-7-partition-0.json'), 'utf8')), {
		miner: 'f01000',
		deadline: 7,
		partition: 0,
		randomness: run.randomness,
		proofType: 10,
		skipped: [],
		proof: 'AAAA',
	});
	const asked = source.asked.length;
	const nowhere = await cli('compute', '--home', home, '--deadline', '7', '--out', join(home, 'identity.key'));
	assert.equal(nowhere.code, 3);
	assert.match(nowhere.stderr, /identity\.key.*\n.*a directory is needed/);
	assert.equal(source.asked.length, asked, 'nothing is proven that could not be saved');
	source.runs.set('run-1', { ...run, state: 'failed' });
	assert.equal((await cli('compute', '--home', home, '--deadline', '7')).code, 1);
	source.runs.set('run-1', { ...run, state: 'empty', partitions: [] });
	const empty = await cli('compute', '--home', home, '--deadline', '7', '--partition', '2', '--miner', 'f01000');
	assert.equal(empty.code, 0);
	assert.match(empty.stdout, /has nothing to prove/);
	const refusedRun = await cli('compute', '--home', home, '--deadline', '48');
	assert.equal(refusedRun.code, 1);
	assert.match(refusedRun.stderr, /deadlines are 0 to 47\n {2}Take one\./);
	assert.deepEqual(source.asked.map(({ partition, miner, submit }) => ({ partition, miner, submit }))[2], {
		partition: 2,
		miner: 1000,
		submit: false,
	});
});

test('an interrupted compute cancels its run', async (t) => {
	for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
		const home = await madeHome();
		const source = await fakeNode(t, home);
		source.runs.set('run-1', { ...run, state: 'running' });
		const child = spawn(process.execPath, [CLI_MAIN, 'compute', '--home', home, '--deadline', '7'], {
			stdio: ['ignore', 'ignore', 'pipe'],
		});
		t.after(() => child.kill('SIGKILL'));
		const ended = once(child, 'close');
		// The command prints this once the run has started.
		await once(child.stderr, 'data');
		child.kill(signal);
		await until('the run is taken back', () => source.cancelled.includes('run-1'));
		source.runs.set('run-1', { ...run, state: 'cancelled' });
		assert.deepEqual(await ended, [1, null], signal);
	}
});
