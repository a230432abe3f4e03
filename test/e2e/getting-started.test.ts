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
	const land = async () => {
		await eventually('a proof is pending', async () => (await chain.call('Filecoin.MpoolPending', [[]]))?.length > 0);
		await chain.call('Devnet.Mine', [8, 0]);
	};
	const shows = (lines: string, pattern: RegExp) =>
		eventually(String(pattern), async () => pattern.test(await type(lines)));
	return { home, native, started, chain, type, shows, mineTo, land };
}

test('the first guide lands a proof, and another one although its prover is killed', async (t) => {
	const { home, native, started, chain, type, shows, mineTo, land } = await startChain(t);
	const printed = async (lines: string, command: RegExp) => command.exec(await type(lines, command))[0];
	const init = firstNode.replace(/.*…/, `${started.init} --listen 127.0.0.1:0`);
	const joinLine = await printed(init, /poster-node start --bootstrap .*(?=\n)/);
	await shows('poster-node compute --deadline 4 || echo exit $?', /no prover for f01000.*--bootstrap.*exit 1/s);
	// The provers withhold their proofs on demand, so the kill comes in time on any machine.
	const held = join(home, 'held');
	const worker = join(home, 'worker');
	await writeFile(worker, `#!/bin/sh\nexec ${shellCommand([process.execPath, HELD_PROVER, held, native])} "$@"`, {
		mode: 0o755,
	});
	await type(`POSTER_NATIVE='${worker}'`);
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

test('a node climbs from evaluate over watching and shadowing to standby, and lands a proof', async (t) => {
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

test('an attached node on the embedded chain gets a sender and lands a proof, without an RPC call', async (t) => {
	const { started, chain, type, mineTo, land } = await startChain(t);
	await type(`${started.attach} --listen 127.0.0.1:0`);
	await type('sed -i s/:9820/:0/ ~/.poster-node/config.toml');
	await type('poster-node params fetch\nposter-node start &', /is running/);
	assert.match(await type(practiceStandby), /no sender yet.*has a sender for f01000/s);
	await mineTo(62);
	await land();
	assert.equal((await chain.stats()).acceptedPartitions, 1);
});
