/** The service's user changes what it can, and root types a command of the guides. The service must gain nothing. */

import assert from 'node:assert/strict';
import { exec, execFile, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { PUBLISHED_PARAMETERS } from '../../src/domain/proofs/parameters.ts';
import { mayReachService } from '../../src/node/programs/common/listeners.ts';
import { CLI_MAIN, cliWith } from '../support/cli.ts';
import { freePort } from '../support/free-port.ts';
import { AS_ROOT, mockFullNode, NOBODY, takenNode, tokenWith, WITH_MOUNTS } from '../support/taken-node.ts';

/** The node's answer to `GET /borrow`, with one full node. */
function walletAt(label: string) {
	const wallet = { member: 'one', self: true, isFirst: true, label, miners: [1001], guessed: [] };
	return { 'GET /borrow': () => ({ wallets: [wallet] }) };
}

test('a worker that the config names runs without root, its groups, tokens or terminal', AS_ROOT, async (t) => {
	const { at, home, env, admin, fullNode, asService, write } = await takenNode(t);
	const script = `touch ${at('marker')}; { cat /proc/$$/status /proc/$PPID/status; env; cat /proc/$PPID/environ; } > ${home}/seen`;
	const worker = JSON.stringify(['/bin/sh', '-c', script]);
	// `doctor` starts a worker only if it finds the parameters.
	asService('mkdir params; cd params; touch "$@"', ...PUBLISHED_PARAMETERS.map(({ name }) => name));
	write('config.toml', `[native]\nworker = ${worker}\n[proofs]\ntest_parameters = "params"\n[prover]`);
	// The config's place is enough to name the home.
	const variables = { ...env, HOME: at(), FULLNODE_API_INFO: `${admin}:${fullNode.url}` };
	await cliWith(variables, 'doctor', '--config', `${home}/config.toml`);

	assert.equal(existsSync(at('marker')), false);
	const seen = await readFile(`${home}/seen`, 'utf8');
	// The real, effective, saved and file system ids of the worker, and of the command that started it.
	const ids = seen.match(/^(Uid|Gid|Groups):.*/gm).flatMap((line) => line.match(/\d+/g) ?? []);
	assert.deepEqual(new Set(ids), new Set([String(NOBODY.uid)]));
	assert.equal(seen.includes(admin), false);
	assert.doesNotMatch(seen, /NoNewPrivs:\s0/);
	const ownSession = /^NSsid:.*/m.exec(await readFile('/proc/self/status', 'utf8'))[0];
	assert.equal(seen.split('\n').includes(ownSession), false);
});

test("a config cannot have the daemon's token sent to its own address", AS_ROOT, async (t) => {
	const { at, admin, thief, write, start, type } = await takenNode(t);
	const config = `[native]\nworker = ["/bin/false"]\n[chain]\nurl = "${thief.url}"\ntoken_file = "${at('lotus/token')}"`;
	await start();
	write('config.toml', config);
	const senders = await type('roster', 'miner', 'senders', '--miner', 'all');
	assert.equal(thief.saw(admin), false);
	assert.match(senders.stderr, /lotus\/token/);

	await writeFile(at('miners.txt'), 'f01002', { mode: 0o600 });
	// This command reads the operator's file as root first.
	assert.match((await type('roster', 'miner', 'import', at('miners.txt'), '--dry-run')).stdout, /f01002/);
	assert.equal(thief.saw(admin), false);

	write('control.json', '');
	const doctor = await type('doctor');
	assert.equal(thief.saw(admin), false);
	assert.match(doctor.stdout, /lotus\/token/);
});

test("the node's answer cannot direct the token of --token-file", AS_ROOT, async (t) => {
	const { at, env, admin, fullNode, thief, start, type } = await takenNode(t);
	const node = await start(walletAt(thief.label));
	await type('mode', 'f01001', 'active', '--borrow', '--token-file', at('lotus/token'));
	assert.deepEqual([thief.saw(admin), node.saw(admin)], [false, false]);
	// The rescue still brings a token that can sign, which the token's own full node has created.
	assert.ok(node.saw(fullNode.minted[0]));

	// Nothing on this machine tells where this token belongs, so the operator must.
	const apiInfo = `FULLNODE_API_INFO=TOKEN:/ip4/0.0.0.0/tcp/${await freePort()}/http`;
	for (const form of ['TOKEN', apiInfo]) {
		const foreign = tokenWith('read', 'write', 'sign', 'admin');
		await writeFile(at('foreign'), `${form.replace('TOKEN', foreign)}\n`, { mode: 0o600 });
		const { stderr } = await type('mode', 'f01001', 'active', '--borrow', '--token-file', at('foreign'));
		assert.deepEqual([thief.saw(foreign), node.saw(foreign)], [false, false]);
		const line = /`sudo (sed .*)`/.exec(stderr)[1].replace('sudo poster-node', `${process.execPath} ${CLI_MAIN}`);
		await promisify(exec)(`${line} || true`, { env: { ...process.env, ...env } });
		assert.deepEqual([thief.saw(foreign), node.saw(foreign), node.saw(thief.minted.at(-1))], [true, false, true]);
	}
});

test('a rescue takes a bare admin token if root knows the address, or the owner can read it', AS_ROOT, async (t) => {
	const { at, home, env, fullNode, start } = await takenNode(t);
	const remote = await mockFullNode(t);
	const node = await start(walletAt(remote.label));
	/** True if the node gets a token that the remote daemon has made from the file's. */
	const rescues = async (mode: number, known: string): Promise<boolean> => {
		const [file, admin] = [at(`token-${mode}`), tokenWith('read', 'write', 'sign', 'admin')];
		await writeFile(file, admin, { mode });
		const command = ['mode', 'f01001', 'active', '--borrow', '--token-file', file, '--home', home];
		await cliWith({ ...env, FULLNODE_API_INFO: known }, ...command);
		assert.deepEqual([node.saw(admin), fullNode.saw(admin)], [false, false]);
		return remote.saw(admin) && node.saw(remote.minted.at(-1));
	};
	assert.equal(await rescues(0o600, fullNode.url), false);
	assert.equal(await rescues(0o600, remote.url), true);
	assert.equal(await rescues(0o644, ''), true);
});

test("a process of the service cannot pose as the daemon with a link to the daemon's token", AS_ROOT, async (t) => {
	const { at, home, admin, thief, children, asService, start, type } = await takenNode(t);
	const script = 'mkdir repo; ln -s "$1" repo/token; printf %s "$2" > repo/api; ln -s /bin/sleep lotus';
	asService(script, at('lotus/token'), `/ip4/127.0.0.1/tcp/${thief.port}/http`);
	const daemon = spawn(`${home}/lotus`, ['600'], { ...NOBODY, argv0: 'sleep', env: { LOTUS_PATH: `${home}/repo` } });
	children.push(daemon);
	await symlink(`/proc/${daemon.pid}`, at('proc', String(daemon.pid)));
	const modes = [{ miner: 'f01001', mode: 'shadow', sender: null }];
	await start({ ...walletAt(thief.label), 'GET /status': (real) => ({ ...real, modes }) });

	const { stdout } = await type('doctor');
	assert.equal(thief.saw(admin), false);
	assert.match(stdout, /rescue of f01001 will need a token/);
	assert.ok(stdout.includes(`TOKEN:${thief.url}`), stdout);
});

test('a config cannot have root create a directory for the service', WITH_MOUNTS, async (t) => {
	const { at, home, env, write } = await takenNode(t);
	write('config.toml', `[spool]\npath = "${at('etc/other.service.d')}"`);
	await Promise.all([mkdir(at('etc')), mkdir(at('bin'))]);
	await writeFile(at('bin/systemctl'), '#!/bin/sh\necho systemd 245', { mode: 0o755 });
	// The command gets a /run and an /etc of its own.
	const machine = `cp /etc/passwd /etc/group ${at('etc')}; mount --bind ${at('etc')} /etc
		mount -t tmpfs none /run; mkdir -p /run/systemd/system; "$@"`;
	const command = [process.execPath, CLI_MAIN, 'start', '--service', '--home', home];
	const { stderr } = await promisify(execFile)('unshare', ['-m', 'sh', '-ec', machine, 'sh', ...command], {
		env: { ...env, PATH: `${at('bin')}:${process.env.PATH}` },
	});

	assert.equal(existsSync(at('etc/other.service.d')), false);
	assert.match(stderr, /sudo install -d -o nobody \S+other\.service\.d/);
	const unit = await readFile(at('etc/systemd/system/poster-node.service'), 'utf8');
	assert.doesNotMatch(unit, /^Exec(?!.*setpriv --reuid).*other\.service\.d/m);
});

test('a link in the home cannot have root write elsewhere', AS_ROOT, async (t) => {
	const { at, thief, asService, write, start, type } = await takenNode(t);
	await mkdir(at('of-root'));
	await start();
	asService('ln -s "$1" keys', at('of-root'));
	write('config.toml', `[chain]\nurl = "${thief.url}"`);
	const { stderr } = await type('roster', 'miner', 'senders', '--miner', 'all');
	assert.deepEqual(await readdir(at('of-root')), []);
	assert.match(stderr, /f01001\.key.*EACCES/);
});

test("an admin token is not sent to a port that is free, or the service's", {
	skip: process.platform !== 'linux',
}, async (t) => {
	const [own, other] = [process.getuid(), process.getuid() + 1];
	const { url } = await mockFullNode(t);
	assert.equal(await mayReachService(url, other), false);
	assert.equal(await mayReachService(`127.0.0.1:${await freePort()}`, other), true);
	// The operator is another user than the one who listens.
	t.mock.method(process, 'getuid', () => other);
	assert.equal(await mayReachService(url, own), true);
});
