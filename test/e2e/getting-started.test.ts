/** Types the first guide, and the practice of the later ones, into Bash. Only the ports and the chain's clock differ. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { DevnetClient } from '../../src/cli/demo/devnet-client.ts';
import { prepareNative, prepareParameters } from '../../src/cli/demo/preparation.ts';
import { shellCommand } from '../../src/text/shell.ts';
import { NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { applySnippet, blocksOf, needOf, withoutSudo } from '../support/guides.ts';
import { page } from '../support/pages.ts';
import { LONG } from '../support/sweep.ts';
import { until } from '../support/until.ts';

const REPOSITORY = join(import.meta.dirname, '../..');
const HELD_PROVER = join(REPOSITORY, 'test/support/fakes/held-prover.ts');
const [prepare, devnet, firstNode, prover, look, kill, outcome, cleanUp, ...install] = blocksOf(
	page('guides/getting-started'),
	'sh',
);
const [practiceStandby] = blocksOf(page('development/embedded-chain').split('## Practice the guides')[1], 'sh');
const eventually = (what: string, holds: () => boolean | Promise<boolean>) => until(what, holds, 300_000, 500);

/** A Bash that exits at the first failure. */
function openTerminal(t: TestContext, env: NodeJS.ProcessEnv) {
	const bash = spawn('bash', ['-e'], { env, cwd: REPOSITORY, detached: true });
	t.after(() => process.kill(-Number(bash.pid), 'SIGKILL'));
	let output = '';
	for (const stream of [bash.stdout, bash.stderr])
		stream.on('data', (text) => {
			output += text;
		});
	/** Returns the output once the lines have run and it matches. */
	return async (lines: string, awaited = /^/) => {
		output = '';
		// Node would make the shell's input non-blocking.
		bash.stdin.write(`{ ${lines}\n} </dev/null; echo PROMPT\n`);
		await eventually(lines, () => bash.exitCode !== null || (output.includes('PROMPT') && awaited.test(output)));
		assert.equal(bash.exitCode, null, `${lines}\n${output}`);
		return output;
	};
}

async function startChain(t: TestContext) {
	const native = await prepareNative(() => undefined);
	const parameters = await prepareParameters(native, () => undefined);
	const home = await mkdtemp(join(tmpdir(), 'poster-trial-'));
	const env = { ...process.env, ...NOTHING_TO_DISCOVER, HOME: home, POSTER_NATIVE: native };
	const type = openTerminal(t, env);
	t.after(() => rm(home, { recursive: true, force: true, maxRetries: 3 }));
	await type(prepare);
	// With mainnet's epochs a deadline lasts half an hour, so load costs only time. The test mines to get ahead.
	const flags = `--port 0 --epoch-ms 30000 --sectors 12 --json --test-parameters '${parameters}'`;
	const event = /\{"event":"started".*\n/;
	const started = JSON.parse(event.exec(await type(`TMPDIR=~ ${devnet.replace('&', `${flags} &`)}`, event))[0]);
	const chain = await DevnetClient.open(started);
	const mineTo = async (height: number) => chain.call('Devnet.Mine', [Math.max(0, height - (await chain.height())), 0]);
	let landed = 0;
	const land = async () => {
		const isPending = async () => (await chain.call('Filecoin.MpoolPending', [[]]))?.length > 0;
		// The chain's own clock may mine the message between two polls.
		const isMined = async () => (await chain.stats()).acceptedPartitions > landed;
		await eventually('a proof is sent', async () => (await isPending()) || isMined());
		landed++;
		await chain.call('Devnet.Mine', [8, 0]);
	};
	const shows = (lines: string, pattern: RegExp) =>
		eventually(String(pattern), async () => pattern.test(await type(lines)));
	const printed = async (lines: string, command: RegExp) => command.exec(await type(lines, command))[0];
	/** Later provers withhold their proofs while the returned file exists, so a kill comes in time on any machine. */
	const useHeldProvers = async () => {
		const held = join(home, 'held');
		const worker = join(home, 'worker');
		await writeFile(worker, `#!/bin/sh\nexec ${shellCommand([process.execPath, HELD_PROVER, held, native])} "$@"`, {
			mode: 0o755,
		});
		await type(`POSTER_NATIVE='${worker}'`);
		return held;
	};
	return { home, started, chain, type, shows, printed, useHeldProvers, mineTo, land };
}

test('the first guide lands a proof, and another one although its prover is killed', async (t) => {
	const { home, started, chain, type, shows, printed, useHeldProvers, mineTo, land } = await startChain(t);
	const init = firstNode.replace(/.*…/, `${started.init} --listen 127.0.0.1:0`);
	const joinLine = await printed(init, /poster-node start --bootstrap .*(?=\n)/);
	await shows('poster-node compute --deadline 4 || echo exit $?', /no prover for f01000.*--bootstrap.*exit 1/s);
	const held = await useHeldProvers();
	const addProver = async (name: string) => {
		const lines = prover.replace(/.*…/, `${joinLine} --listen 127.0.0.1:0`).replaceAll('prover-1', name);
		await type(await printed(lines, /poster-node roster add .*(?=\n)/), /is running/);
	};
	await addProver('prover-1');
	// It took `init`, `start`, `start --bootstrap` and one admission until the second machine proves.
	assert.match(await type('poster-node compute --deadline 4'), /1 of 1 partition proven.*prover-1/s);
	await addProver('prover-2');
	await mineTo(26);
	await land();
	await shows('poster-node claims', /prover-\d +landed/);
	await shows('poster-node status', /f01000: safe/);
	assert.match(await type(look), /1 of 1 partition proven.*http:/s);

	await writeFile(held, '');
	await mineTo(86);
	// The proof may have begun before `tail`, so it reads the whole logs.
	await type(kill.replace('-n0', '-n+1').replace('"post"', '"post".*"deadline":1,'));
	await rm(held);
	await land();
	await shows(outcome, /landed.*landed.*f01000: safe.*\[member-down\]/s);
	await type('grep takeover prover-?.log');
	assert.partialDeepStrictEqual(await chain.stats(), { acceptedPartitions: 2, missedPartitions: 0 });

	await type(cleanUp);
	assert.ok(!existsSync(join(home, '.poster-node')));
	for (const line of install.join('').trim().split('\n')) assert.ok(needOf(line.replace(/ +#.*/, '')), line);
});

test('a node climbs from evaluate over watching and shadowing to standby, and lands a proof', LONG, async (t) => {
	const { home, started, chain, type, shows, mineTo, land } = await startChain(t);
	// No system proves here, so evaluate would wait for the reads of deadline 0.
	await mineTo(33);
	const [init] = /poster-node init .*/.exec(await type(started.evaluate));
	await type(`${init} --name chain-1 --listen 127.0.0.1:0`);
	await type('poster-node params fetch\nposter-node start &', /is running/);
	await shows('poster-node status', /f01000: safe/);
	await shows('poster-node status', /f01000: watch, until the mesh has a prover/);

	const shadow = page('guides/watch').split('## Shadow')[1];
	const config = join(home, '.poster-node/config.toml');
	await writeFile(config, applySnippet(await readFile(config, 'utf8'), blocksOf(shadow, 'toml')[0]));
	await type(
		withoutSudo(blocksOf(shadow, 'sh')[0]).replace(/sudo .*/, 'poster-node stop; wait $!; poster-node start &'),
		/is running/,
	);
	await shows('poster-node claims', /chain-1 +proven/);
	assert.ok(!(await chain.call('Filecoin.MpoolPending', [[]]))?.length);

	await type(practiceStandby);
	await mineTo(62);
	await land();
	assert.equal((await chain.stats()).acceptedPartitions, 1);
});

test('an attached node on the embedded chain gets a sender and lands a proof, without an RPC call', LONG, async (t) => {
	const { started, chain, type, mineTo, land } = await startChain(t);
	await type(`${started.attach} --listen 127.0.0.1:0`);
	await type('sed -i s/:9820/:0/ ~/.poster-node/config.toml');
	await type('poster-node params fetch\nposter-node start &', /is running/);
	assert.match(await type(practiceStandby), /no sender yet.*has a sender for f01000/s);
	await mineTo(62);
	await land();
	assert.equal((await chain.stats()).acceptedPartitions, 1);
});

test('the guide to a full mesh lands a proof without its first prover and its first chain machine', LONG, async (t) => {
	const { home, started, chain, type, shows, printed, useHeldProvers, mineTo, land } = await startChain(t);
	// Each machine is a home directory, a service is a background job, and a CPU slot stands for each card.
	const on = (name: string, lines: string) => `HOME=${home}/${name}; mkdir -p ~\n${lines}`;
	const guide = page('guides/full-mesh')
		.replaceAll(/sudo (-u poster-node -- )?/g, '')
		.replaceAll(/start --service([^#\n]*).*/g, 'start $1 --listen 127.0.0.1:0 2>~/log & echo $! >~/pid')
		.replace(/ssh chain-2 (.*)\/var\/lib\//, '$1~/../chain-2/.')
		.replace('/var/lib/', '~/.')
		.replace('http://127.0.0.1:1234', started.url)
		.replaceAll('/mnt/', './')
		.replace('--gpus 2,3', '--slots 2');
	const blocks = blocksOf(guide, 'sh');
	const [first, second, storage, gpu, compute, checks, senders, copyKey, standBy, claims, detail, takeOver] = blocks;
	assert.equal(blocks.at(-1), takeOver);

	const init = first.replace('poster-node init', started.evaluate.replace('evaluate', 'init'));
	const address = await printed(on('chain-1', init), /(?<=--bootstrap )\/.*(?=\n)/);
	const add = async (name: string, lines: string) => {
		const admission = await printed(on(name, lines.replace('ADDRESS', address)), /poster-node roster add .*(?=\n)/);
		await type(on('chain-1', admission), /is running/);
	};
	await add('chain-2', second);
	await type(`cp -r ${started.dir}/sectors-1000 disk-1; mkdir -p disk-2/{sealed,cache}`);
	await add('storage-1', storage);
	const held = await useHeldProvers();
	for (const name of ['gpu-1', 'gpu-2']) await add(name, gpu.replace('gpu-1', name));
	assert.match(await type(compute), /1 of 1 partition proven.*gpu-\d/s);
	await shows('poster-node status', /f01000: safe/);
	await type(checks);

	// This chain has no owner who could authorize a new key, so one that the miner accepts replaces it.
	const withToken = `${senders.trim()} --token-file ${started.dir}/token-admin`;
	await type(`${withToken}\ncp ${started.miners[0].keyFile} ~/.poster-node/keys/f01000.key\n${senders}${copyKey}`);
	await type(on('chain-2', withToken));
	await shows(on('chain-1', standBy), /submitter +chain-\d, chain-\d/);

	await mineTo(26);
	await shows(claims, /f01000 +0 .*gpu-\d +proven/);
	await writeFile(held, '');
	await mineTo(62);
	await land();
	// A withheld proof looks slow, so the other prover may have started a copy, which shows as "+1".
	const busyProver = /gpu-\d(?=( \+1)? +proving)/;
	await shows(claims, busyProver);
	const victim = await printed(claims, busyProver);
	// Like a machine without its cable, a stopped process closes no connection.
	await type(`kill -STOP $(cat ${home}/${victim}/pid)`);
	await shows(detail, new RegExp(`${victim} +expired`));
	await rm(held);
	await shows(claims, /f01000 +1 .*gpu-\d +proven/);

	// chain-1 dies before the second deadline opens, so only chain-2 can sign its proof.
	await type('kill -9 $(cat ~/pid)');
	await type(on('chain-2', `${takeOver.trim()} --operator-key ~/../chain-1/.poster-node/operator.key`));
	assert.equal((await chain.stats()).acceptedPartitions, 1);
	await mineTo(88);
	await land();
	assert.partialDeepStrictEqual(await chain.stats(), { acceptedPartitions: 2, missedPartitions: 0 });
});
