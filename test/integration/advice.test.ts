/** Each case provokes an error, does what its advice says, and then needs a node that works. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFile, chmod, copyFile, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { configuredRoles, parseConfig } from '../../src/node/base/config/config.ts';
import { commandsIn } from '../support/advice.ts';
import { residentCli } from '../support/cli.ts';
import { configured, found, succeeds } from '../support/founder.ts';
import { nodeProcess } from '../support/node-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';

const root = temporaryFolder("poster o'advice ");
const [op, member, backup] = ['op', 'member', 'member.backup'].map((name) => join(root, name));
const LISTEN = ['--listen', '/ip4/127.0.0.1/tcp/0'];

const roster = (line: string) => succeeds('roster', ...line.split(' '), '--home', op);
const status = async (home: string) => JSON.parse((await residentCli('status', '--home', home, '--json')).stdout);
const joinWith = (ticket: string) => succeeds('init', '--home', member, '--join', ticket.trim(), ...LISTEN);

async function adviceOf(home: string, ...words: string[]): Promise<string> {
	return JSON.parse((await residentCli(...words, '--home', home, '--json')).stdout).error.advice;
}

/** A command without --home runs on the operator's machine. Returns the last output. */
async function follow(advice: string): Promise<string> {
	assert.match(advice, /`/);
	let output = '';
	for (const [program, ...words] of commandsIn(advice, { BACKUP: backup, NAME: 'm', ROLES: 'bootstrap' })) {
		if (program !== 'poster-node') execFileSync(program, words);
		else output = await succeeds(...words, ...(words.includes('--home') ? [] : ['--home', op]));
	}
	return output;
}

async function untilFollows(): Promise<void> {
	const { version } = JSON.parse(await roster(`set op --site s${(await status(op)).rosterVersion} --json`));
	await until('the member gets a new roster', async () => (await status(member)).rosterVersion === version);
}

async function assertWorks(t: TestContext): Promise<void> {
	const [[, , , home]] = commandsIn(await adviceOf(member, 'status'));
	const node = nodeProcess(t, home);
	await node.started;
	await untilFollows();
	await node.stop();
}

test('advice works when it is typed', async (t) => {
	await found(op, '--name', 'op');
	await configured(op);
	await nodeProcess(t, op).started;
	const INVITE = 'invite --name m --roles bootstrap --site oslo --miners f01000';
	let ticket = await roster(INVITE);

	await t.test('a revoked invitation is replaced with the same terms', async (each) => {
		await roster('revoke m');
		ticket = await follow(await adviceOf(member, 'init', '--join', ticket.trim(), ...LISTEN));
		await joinWith(ticket);
		const { peers } = JSON.parse(await roster('show --json'));
		assert.partialDeepStrictEqual(peers, [{ name: 'm', site: 'oslo', miners: [1000] }]);
		await assertWorks(each);
	});

	await t.test('a lost or damaged file comes from another member or from a backup', async (each) => {
		await succeeds('backup', backup, '--home', member);
		for (const name of ['identity.key', 'mesh.key', 'operator.pub', 'roster.cbor']) {
			const file = join(member, name);
			for (const damage of [() => rm(file), () => writeFile(file, 'damaged')]) {
				await damage();
				const advice = await adviceOf(member, 'roster', 'show');
				assert.equal(advice.includes('another member'), name !== 'identity.key', advice);
				if (name !== 'identity.key') {
					await copyFile(join(op, name), file);
					await succeeds('roster', 'show', '--home', member);
					await damage();
				}
				await follow(advice.split('Without a backup')[0]);
			}
		}
		await chmod(join(member, 'mesh.key'), 0o644);
		await follow(await adviceOf(member, 'roster', 'show'));
		await assertWorks(each);
	});

	await t.test('a machine that has lost its identity, or its whole home, joins again', async (each) => {
		await rm(join(member, 'identity.key'));
		ticket = await follow((await adviceOf(member, 'roster', 'show')).split('Without a backup')[1]);
		await joinWith(ticket);
		await rm(member, { recursive: true });
		await joinWith(await follow(await adviceOf(member, 'init', '--join', ticket.trim(), ...LISTEN)));
		await rm(member, { recursive: true });
		await follow(await adviceOf(op, 'roster', ...INVITE.split(' ')));
		await joinWith(await roster(INVITE));
		await assertWorks(each);
	});

	await t.test('a running member returns after its removal is undone, and after its miner is removed', async (each) => {
		await nodeProcess(each, member).started;
		await untilFollows();
		const { undo } = JSON.parse(await roster('remove m --json'));
		await until('it is disconnected', async () => (await status(member)).connected === 0);
		await follow(`\`${undo.join()}\``);
		await roster('miner add f02000');
		await roster('set m --add-miners f02000');
		await follow(await adviceOf(op, 'roster', 'miner', 'remove', 'f02000'));
		await roster('miner remove f02000');
		await untilFollows();
	});

	await t.test('an appended example adds its roles, and keeps what init wrote', async () => {
		const file = join(member, 'config.toml');
		await appendFile(file, '[curio]\n');
		const text = await readFile(file, 'utf8');
		const before = parseConfig(text, file);
		assert.ok(before.proofs.fetchOnStart);
		for (const names of [['all-in-one'], ['bootstrap', 'chain-submitter', 'storage', 'prover']]) {
			const examples = names.map((name) => readFile(join(import.meta.dirname, `../../bootstrap/${name}.toml`), 'utf8'));
			const config = parseConfig(text + (await Promise.all(examples)).join(''), file);
			assert.partialDeepStrictEqual(config, before);
			assert.deepEqual(configuredRoles(config), ['chain', 'storage', 'prover', 'submitter']);
		}
	});
});
