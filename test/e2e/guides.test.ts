/** Runs the guides' commands through a shell, in an empty home directory, on a mesh with the names that they use. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { DevnetClient } from '../../src/cli/demo/devnet-client.ts';
import { prepareNative, prepareParameters } from '../../src/cli/demo/preparation.ts';
import { CLI_MAIN, NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { freePort } from '../support/free-port.ts';
import { applySnippet, blocksOf, guideCommands, needOf } from '../support/guides.ts';
import { copyParams } from '../support/native-fixtures.ts';
import { page } from '../support/pages.ts';
import { until } from '../support/until.ts';

const STEPS = [
	'poster-node start --home ~/mesh/chain',
	'poster-node roster invite --name storage-1 --roles storage --out storage.invite',
	'poster-node start --home ~/mesh/storage --invite storage.invite --storage ~/.poster-devnet/sectors-1000',
	'poster-node roster invite --name prover-1 --roles prover --out prover.invite',
	'poster-node start --home ~/mesh/prover --invite prover.invite',
];
const PATIENCE_MS = 300_000;
/** These commands disturb the others, so they run last. */
const DISRUPTIVE = /^poster-node (stop|start$|bench|init --join gpu-1|roster (remove|network|miner sender ))/;

/** A shell whose `poster-node` is this checkout. It tracks which of the guides' commands have not run yet. */
async function openShell(t: TestContext, native: string) {
	const home = await mkdtemp(join(tmpdir(), 'poster-guides-'));
	const env = { ...process.env, ...NOTHING_TO_DISCOVER, HOME: home, POSTER_NATIVE: native };
	const waiting = new Set(guideCommands().filter((command) => needOf(command) === undefined));
	const examples = new Map<string, string>();
	const runs = [];
	t.after(async () => {
		for (const { child } of runs) child.kill();
		await Promise.all(runs.map(({ closed }) => closed));
		await rm(home, { recursive: true, force: true });
	});

	/** Replaces the example values, and waits until the command has ended or, if it keeps running, has printed. */
	async function run(command: string, flags = '', exitCode = 0) {
		waiting.delete(command);
		let line = `${command} ${flags}`;
		for (const [example, value] of examples) line = line.replace(example, () => value);
		assert.match(line, /^poster-node /);
		const script = line.replace('poster-node', () => 'exec "$0" "$1"');
		const child = spawn('sh', ['-c', script, process.execPath, CLI_MAIN], { env, cwd: home });
		child.stdin.end();
		const result = { child, stdout: '', stderr: '', closed: once(child, 'close') };
		runs.push(result);
		for (const name of ['stdout', 'stderr']) {
			child[name].on('data', (text) => {
				result[name] += text;
			});
		}
		const keepsRunning = /^poster-node (start|devnet|claims --watch)/.test(line);
		await Promise.race([result.closed, ...(keepsRunning ? [once(child.stdout, 'data')] : [])]);
		assert.equal(
			child.signalCode ?? child.exitCode,
			keepsRunning ? null : exitCode,
			`${line}\n${result.stdout}${result.stderr}`,
		);
		if (line.includes('--watch')) child.kill();
		return result;
	}

	/** The first command in the guides that starts with these words and has not run. */
	function next(words: string): string {
		const command = [...waiting].find((one) => `${one} `.startsWith(`poster-node ${words} `));
		assert.ok(command, `the guides have no further \`${words}\``);
		return command;
	}

	const json = async (words: string) => JSON.parse((await run(`poster-node ${words} --json`)).stdout);
	return { home, waiting, examples, run, next, json };
}

/** Stands for the webhook, Alertmanager and dead man's switch. */
async function openReceiver(t: TestContext) {
	const paths = new Set<string>();
	const server = createServer((request, response) => {
		paths.add(request.url.split('/')[1]);
		request.resume().on('end', () => response.end());
	}).listen(0, '127.0.0.1');
	await once(server, 'listening');
	t.after(() => server.close().closeAllConnections());
	return { paths, url: `http://127.0.0.1:${server.address().port}` };
}

test("the guides' commands work as written", async (t) => {
	const native = await prepareNative(() => undefined);
	const parameters = await prepareParameters(native, () => undefined);
	const { home, waiting, examples, run, next, json } = await openShell(t, native);
	const receiver = await openReceiver(t);

	// With mainnet's epochs a deadline lasts half an hour, so load costs only time. The test mines to get ahead.
	const flags = `--port 0 --epoch-ms 30000 --json --test-parameters '${parameters}'`;
	const started = JSON.parse((await run('poster-node devnet --sectors 90', flags)).stdout);
	const chain = await DevnetClient.open(started);
	const mine = (epochs: number) => chain.call('Devnet.Mine', [epochs, 0]);
	const landNextMessage = async () => {
		const isPending = async () => (await chain.call('Filecoin.MpoolPending', [[]]))?.length > 0;
		await until('a message is in the mpool', isPending, PATIENCE_MS, 200);
		await mine(2);
	};
	const port = await freePort();
	examples.set('f02000', 'f01000');
	examples.set('f3NEW…', started.faucet).set('f3…', started.faucet).set('/mnt/sectors', `${started.dir}/sectors-1000`);
	await run(started.init, `--home ~/mesh/chain --name chain-1 --roles chain,submitter --listen 127.0.0.1:${port}`);
	// The other guides use the default home.
	await symlink(join(home, 'mesh/chain'), join(home, '.poster-node'));
	const config = join(home, 'mesh/chain/config.toml');
	const metrics = `127.0.0.1:${await freePort()}`;
	const monitoring = blocksOf(page('monitoring'), 'toml')
		.join('')
		.replaceAll(/^(\w+)( = \[?")https?:[^"]+/gm, `$1$2${receiver.url}/$1`)
		.replace('192.0.2.11:4151', metrics);
	await writeFile(config, applySnippet(await readFile(config, 'utf8'), monitoring));
	const results = [];
	for (const step of STEPS) results.push(await run(step));
	const [firstNode] = results;

	await t.test('five commands after init give a three-node mesh that lands a proof', async () => {
		assert.match(results.at(-1).stderr, /Fetching window 2KiB parameters +\[#+\] +100 %.*parameters from member/s);
		await mine(26);
		await landNextMessage();
		await until('the first node logs the proof', () => firstNode.stderr.includes('"included"'), PATIENCE_MS, 200);
		assert.equal((await chain.stats()).acceptedPartitions, 1);
		const { peers } = await json('roster show --home ~/mesh/storage');
		assert.deepEqual(peers.map(({ roles }) => roles.join()).sort(), ['chain,submitter', 'prover', 'storage']);
	});

	await t.test('the monitoring snippets reach their receivers and serve metrics', async () => {
		await run(next('alerts test'));
		assert.deepEqual([...receiver.paths].sort(), ['alertmanager', 'heartbeat', 'webhook']);
		assert.match(await (await fetch(`http://${metrics}/metrics`)).text(), /^poster_/m);
	});

	await t.test('evaluate passes every step, and names the init command of the next guide', async () => {
		const setup = started.evaluate.replace('poster-node evaluate', '');
		const { steps, next: init } = JSON.parse((await run(next('evaluate'), `${setup} --json`)).stdout);
		assert.equal(steps.map(({ status }) => status).join(), 'passed,passed,passed,passed');
		const documented = next('init --roles chain,storage');
		const withoutName = documented.replace(' --name chain-1', '');
		assert.ok(init.startsWith(withoutName));
		await run(documented, `${init.slice(withoutName.length)} --home ~/watcher`);
	});

	await t.test('doctor passes', async () => {
		await run(next('doctor'));
		await run(next('doctor --report'));
	});

	await t.test('recover declares faulty sectors', async () => {
		await chain.call('Devnet.FaultSectors', ['f01000', [17, 1]]);
		await mine(2);
		await Promise.all([run(next('recover 17')), landNextMessage()]);
		assert.deepEqual(await chain.call('Filecoin.StateMinerRecoveries', ['f01000', []]), [17, 1]);
	});

	await t.test('a dry run can be reset and removed', async () => {
		await run(next('compute'));
		const { claims } = await json('claims --all');
		examples.set('3fa9c1d2', claims.find(({ kind }) => kind === 'dry').work.slice(0, 8));
		await run(next('claims reset'));
		await run(next('claims remove'));
	});

	await t.test('watch mode and a spare key are set while every member runs', async () => {
		await run(next('roster operator add'));
		// This mesh has landed the latest proof, and has no miner software.
		await run(next('mode f01000 watch'), '--force');
		await json('mode f01000 active');
		await run(next('mode f01000 shadow'), '--force');
		await json('mode f01000 active');
	});

	await t.test('new machines get a home', async () => {
		assert.match((await run(started.attach, '--home ~/watching')).stdout, /mode +watch/);
		await run(next('init --miner'), '--home ~/attached');
		await run(next('roster invite --out'));
		assert.match((await run(next('init --join invite.json'), '--home ~/by-hand')).stdout, /roster add/);
		await run('poster-node roster invite --name joined --roles bootstrap --out INVITATION');
		await run(next('init --join INVITATION'), '--home ~/joined');
	});

	await t.test('the remaining commands succeed', async (each) => {
		assert.match((await run(next('bans lift'), '--json', 1)).stdout, /ban-unknown/);
		// The generator checks and keeps existing files.
		await copyParams(join(home, 'test-params'));
		for (const command of waiting) if (!DISRUPTIVE.test(command)) await each.test(command, () => run(command));
	});

	await t.test('machines stop, start and leave', async () => {
		await run(next('stop --drain'), '--home ~/mesh/prover');
		await run(next('bench prove --self-test'), '--home ~/mesh/prover --repeat 1');
		// Another page's example has revoked the guide's invitation.
		await run('poster-node roster invite --name gpu-1 --roles prover --out gpu-1.invite');
		await run(next('init --join gpu-1.invite'), '--home ~/gpu-1');
		await run(next('roster remove'));
		await run(next('roster miner sender'));
		await run('poster-node stop');
		await firstNode.closed;
		await run(next('start'));
		assert.match((await run(next('roster network'), '', 1)).stderr, /full node .* not on calibrationnet/);
	});

	assert.deepEqual([...waiting], []);
});
