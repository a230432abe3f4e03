/** Runs the devnet section of docs/getting-started.md through a shell, in an empty home directory. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { DevnetClient } from '../../src/cli/demo/devnet-client.ts';
import { prepareNative, prepareParameters } from '../../src/cli/demo/preparation.ts';
import { CLI_MAIN, NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { freePort } from '../support/free-port.ts';
import { page } from '../support/pages.ts';
import { until } from '../support/until.ts';

const PATIENCE_MS = 300_000;

test('five commands after init give a three-node mesh that lands a proof', async (t) => {
	const section = page('getting-started').split('## Try three nodes on the devnet')[1].split('\n## ')[0];
	const [devnet, init, ...commands] = [...section.matchAll(/```sh\n(.*?)\n```/gs)].flatMap(([, block]) =>
		block.split('\n'),
	);
	assert.ok(commands.length <= 5);

	const native = await prepareNative(() => undefined);
	const parameters = await prepareParameters(native, () => undefined);
	const home = await mkdtemp(join(tmpdir(), 'poster-page-'));
	const env = { ...process.env, ...NOTHING_TO_DISCOVER, HOME: home, POSTER_NATIVE: native };
	const runs = [];
	t.after(async () => {
		for (const { child } of runs) child.kill();
		await Promise.all(runs.map(({ closed }) => closed));
		await rm(home, { recursive: true, force: true });
	});
	/** Waits until the command has succeeded or is running. */
	async function shell(line) {
		assert.match(line, /^poster-node /);
		const child = spawn('sh', ['-c', line.replace('poster-node', () => 'exec "$0" "$1"'), process.execPath, CLI_MAIN], {
			env,
		});
		const run = { child, stdout: '', stderr: '', closed: once(child, 'close') };
		runs.push(run);
		for (const name of ['stdout', 'stderr']) {
			child[name].on('data', (text) => {
				run[name] += text;
			});
		}
		await (/^poster-node (start|devnet)/.test(line)
			? Promise.race([run.closed, once(child.stdout, 'data')])
			: run.closed);
		assert.ok(!child.exitCode, `${line}\n${run.stderr}`);
		return run;
	}

	// The test uses free ports and cached parameters. The chain waits for the nodes, so that load costs only time.
	const started = JSON.parse(
		(await shell(`${devnet} --port 0 --paused --json --test-parameters '${parameters}'`)).stdout,
	);
	const port = await freePort();
	await shell(`${init.replace('poster-node init --full-node …', started.init)} --listen 127.0.0.1:${port}`);
	const results = [];
	for (const command of commands) results.push(await shell(command.replace('/tcp/4101', `/tcp/${port}`)));
	assert.match(results.at(-1).stderr, /Fetching window 2KiB parameters +\[#+\] +100 %.*parameters from member/s);

	const chain = await DevnetClient.open(started);
	await chain.call('Devnet.Mine', [40, 0]);
	await chain.call('Devnet.Resume');
	await until('the first node logs the proof', () => results[0].stderr.includes('"included"'), PATIENCE_MS, 200);
	const deadlines = await chain.call('Filecoin.StateMinerDeadlines', ['f01000', []]);
	assert.ok(
		deadlines.some(
			({ PostSubmissions, DisputableProofCount }) => PostSubmissions.length > 1 || DisputableProofCount > 0,
		),
	);
	const { peers } = JSON.parse((await shell('poster-node roster show --json --home ~/mesh/disks')).stdout);
	assert.deepEqual(peers.map(({ roles }) => roles.join()).sort(), ['chain,submitter', 'prover', 'storage']);
});
