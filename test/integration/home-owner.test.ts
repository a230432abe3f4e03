/** Commands that root runs beside a node of another user. The gate's stage `package` tests the same under systemd. */

import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, statSync } from 'node:fs';
import { chmod, chown, lchown, mkdir, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { homeOwner, isFixedFile } from '../../src/cli/privileges/owners.ts';
import { PUBLISHED_PARAMETERS } from '../../src/domain/proofs/parameters.ts';
import { CLI_MAIN, cli, cliWith } from '../support/cli.ts';
import { SENDER } from '../support/founder.ts';
import { AS_ROOT, MINER_UID, NOBODY, takenNode, WITH_MOUNTS } from '../support/taken-node.ts';

const OPERATOR_UID = 64002;
const CHECKOUT = resolve(import.meta.dirname, '../..');

async function folderOf(uid: number, path: string, mode = 0o755): Promise<string> {
	await mkdir(path, mode);
	await chown(path, uid, uid);
	return path;
}

function succeeded({ code, stdout, stderr }): string {
	assert.equal(code, 0, stdout + stderr);
	return stdout;
}

const filesNotOfNobody = (home: string): string => String(execFileSync('find', [home, '!', '-user', 'nobody']));

test('no change that its user can make turns a home into one of root', AS_ROOT, async (t) => {
	const { at, home, asService } = await takenNode(t);
	await writeFile(at('secret'), '', { mode: 0o600 });
	asService('ln -sf "$1" identity.key; ln -sf "$1" mesh.key', at('secret'));
	assert.equal(await homeOwner(home), NOBODY.uid);
	asService('rm ./*');
	assert.equal(await homeOwner(home, true), NOBODY.uid);
	// The home is stored in another directory of that user.
	asService('ln -s "$1" linked', at());
	assert.equal(await homeOwner(join(home, 'linked'), true), NOBODY.uid);
	assert.equal(await homeOwner(join(home, 'missing')), NOBODY.uid);
});

test("root's own node stays root's, also in another user's directory", AS_ROOT, async (t) => {
	const { at, home } = await takenNode(t);
	assert.equal(await homeOwner(join(home, 'new'), true), 0);
	execFileSync('chown', ['-R', '0:0', home]);
	await lchown(home, OPERATOR_UID, OPERATOR_UID);
	await symlink(home, at('link'));
	assert.deepEqual([await homeOwner(home), await homeOwner(at('link'))], [0, 0]);
});

test("a spare key and a backup belong to their directory's owner, and root can use both", AS_ROOT, async (t) => {
	const { at, home, type } = await takenNode(t);
	const folder = await folderOf(OPERATOR_UID, at('operator'), 0o700);
	const [spare, backup] = [join(folder, 'spare.key'), join(folder, 'node.backup')];
	succeeded(await type('roster', 'operator', 'add', 'spare', '--out', spare));
	succeeded(await type('roster', 'miner', 'remove', 'f01001', '--operator-key', spare));
	succeeded(await type('backup', backup));
	assert.deepEqual([(await stat(spare)).uid, (await stat(backup)).uid], [OPERATOR_UID, OPERATOR_UID]);
	assert.equal(filesNotOfNobody(home), '');

	const restored = await folderOf(NOBODY.uid, at('restored'));
	succeeded(await cli('restore', backup, '--home', restored));
	assert.equal(filesNotOfNobody(restored), '');
});

test("`init` finds the daemon as root, and saves a home without that daemon's token", AS_ROOT, async (t) => {
	const { at, env, admin, fullNode } = await takenNode(t);
	const home = await folderOf(NOBODY.uid, at('new'));
	const flags = ['--miner', 'f01000', '--sender', SENDER, '--network', 'testing', '--roles', 'chain'];
	succeeded(await cliWith(env, 'init', '--home', home, ...flags));
	assert.equal(filesNotOfNobody(home), '');
	const saved = await Promise.all((await readdir(home)).map((name) => readFile(join(home, name), 'utf8')));
	assert.deepEqual([saved.join().includes(fullNode.url), saved.join().includes(admin)], [true, false]);

	// A submitter needs a token, but this mock does not say what one permits.
	const other = await folderOf(NOBODY.uid, at('submitter'));
	const { stderr } = await cliWith(env, 'init', '--home', other, ...flags.with(-1, 'chain,submitter'));
	assert.match(stderr, /admin token cannot be exchanged/);
	assert.deepEqual(await readdir(other), []);
});

test("a machine joins with an invitation that only root's operator can read", AS_ROOT, async (t) => {
	const { at, env, start, type } = await takenNode(t);
	await start();
	const invite = join(await folderOf(OPERATOR_UID, at('operator'), 0o700), 'two.invite');
	succeeded(await type('roster', 'invite', '--name', 'two', '--roles', 'bootstrap', '--out', invite));
	const home = await folderOf(NOBODY.uid, at('two'));
	assert.match(succeeded(await cliWith(env, 'init', '--join', invite, '--home', home)), /Joined the mesh as two/);
	assert.equal(filesNotOfNobody(home), '');
});

test(
	"`params fetch` writes as the directory's owner, and only where more than the config points",
	AS_ROOT,
	async (t) => {
		const { at, write, type } = await takenNode(t);
		const folder = await folderOf(MINER_UID, at('params'));
		write('config.toml', `[proofs]\nparams = "${folder}"`);
		// The published files are not at hand, so the gateway looks at the directory while the download runs.
		const owners = [];
		const gateway = createServer((_, response) => {
			for (const name of readdirSync(folder)) owners.push(statSync(join(folder, name)).uid);
			response.writeHead(404).end();
		}).listen(0, '127.0.0.1');
		t.after(() => gateway.close());
		await once(gateway, 'listening');
		const source = `http://127.0.0.1:${(gateway.address() as AddressInfo).port}/`;
		const fetch = ['params', 'fetch', '--for', 'verify', '--size', '2KiB', '--source', source];
		assert.ok((await type(...fetch)).stderr.includes(`--dir ${folder}`));
		assert.deepEqual(owners, []);

		await type(...fetch, '--dir', folder);
		assert.deepEqual(new Set(owners.splice(0)), new Set([MINER_UID]));

		// A parameter file shows what the directory is for, unless the node's user could swap that directory.
		const file = join(folder, PUBLISHED_PARAMETERS.at(-1).name);
		execFileSync('install', ['-o', String(MINER_UID), '/dev/null', file]);
		await type(...fetch);
		assert.deepEqual(new Set(owners), new Set([MINER_UID]));
		await chmod(at(), 0o777);
		assert.equal(isFixedFile(file, NOBODY.uid), false);
	},
);

test("`sectors repair` runs this installation's worker as the store's owner, only in a store", AS_ROOT, async (t) => {
	const { at, home, env, start } = await takenNode(t);
	const store = await folderOf(MINER_UID, at('store'));
	await mkdir(join(store, 'sealed'));
	const script = `#!/bin/sh\necho "$@" > ${store}/call\necho '{"done":{"error":null}}'`;
	await writeFile(at('worker'), script, { mode: 0o755 });
	const sectors = [{ sector: 1, state: 'live', holders: [], commR: 'bagb', pAux: null }];
	const plan = { miner: 'f01000', minerId: 1000, proofType: 10, threads: 1, unsearched: [], sectors };
	const hostile = { worker: ['/bin/false'], storage: [store, at('lotus')] };
	await start({ 'POST /sectors/repair/plan': () => ({ ...plan, ...hostile }) });

	succeeded(await cliWith({ ...env, POSTER_NATIVE: at('worker') }, 'sectors', 'repair', '1', '--home', home));
	assert.equal((await stat(join(store, 'call'))).uid, MINER_UID);
	const call = await readFile(join(store, 'call'), 'utf8');
	assert.deepEqual([call.includes(store), call.includes(at('lotus'))], [true, false]);
});

test(
	'the program, the home and the repo may be in closed directories, whose rest stays hidden',
	WITH_MOUNTS,
	async (t) => {
		const { at, home, env } = await takenNode(t);
		const machine = `mount -t tmpfs -o mode=755 none /mnt; mkdir /mnt/program; mount --rbind ${CHECKOUT} /mnt/program
		mkdir -m 700 /mnt/alice /mnt/lotus; mkdir /mnt/alice/program /mnt/lotus/repo /mnt/lotus/sectors /mnt/lotus/notes
		cp -a ${home} /mnt/alice/node; mount --move /mnt/program /mnt/alice/program; mount --rbind /mnt /home; umount -l /mnt
		echo '{"StoragePaths": [{"Path": "/home/lotus/sectors"}]}' > /home/lotus/repo/storage.json
		echo '[prover]' > /home/lotus/notes/base.toml
		show() { cp "$1" /home/alice/node/config.toml; ${process.execPath} /home/alice/program/src/cli/main.ts config show --home /home/alice/node 2>&1; }
		show ${at('repo.toml')}; ! show ${at('notes.toml')}`;
		await writeFile(at('repo.toml'), '[storage]\nlotus_storage = ["/home/lotus/repo"]');
		await writeFile(at('notes.toml'), 'extends = "/home/lotus/notes/base.toml"');
		const { stdout } = await promisify(execFile)('unshare', ['-m', 'sh', '-ec', machine], {
			env: { ...process.env, ...env },
		});
		assert.match(stdout, /\/home\/lotus\/sectors/);
		assert.match(stdout, /error: .*notes\/base\.toml/);
	},
);

test('`service` names what its user cannot read, and never advises opening a token', AS_ROOT, async (t) => {
	const { at, write, type } = await takenNode(t);
	const [repo, token] = [at('repo'), at('lotus/token')];
	await mkdir(repo, 0o700);
	await writeFile(join(repo, 'storage.json'), JSON.stringify({ StoragePaths: [{ Path: at() }] }));
	const chain = `[chain]\nurl = "http://127.0.0.1:1"\ntoken_file = "${token}"`;
	write('config.toml', `${chain}\n[storage]\nlotus_storage = ["${repo}"]`);
	const problems = async (): Promise<string[]> =>
		JSON.parse(succeeded(await type('service', '--json'))).notes.filter((note) => /cannot read/.test(note));

	const [ofRepo, ofToken] = await problems();
	assert.ok(ofRepo.includes(`setfacl -m u:nobody:x ${repo}\``), ofRepo);
	assert.match(ofToken, /token\. Give the node a file of its own/);
	await chmod(repo, 0o711);
	assert.deepEqual(await problems(), [ofToken]);
});

test(
	"root's `init` creates its own node beside that of sudo's caller, unless the machine has a service",
	WITH_MOUNTS,
	async (t) => {
		const { at, home, env } = await takenNode(t);
		await Promise.all(['root', 'alice'].map((name) => mkdir(at(name))));
		await symlink(home, at('alice/.poster-node'));
		const init = async (...accounts: readonly string[]) => {
			const all = [`root:x:0:0::${at('root')}:/bin/sh`, `alice:x:${NOBODY.uid}:1::${at('alice')}:/bin/sh`, ...accounts];
			await writeFile(at('passwd'), `${all.join('\n')}\n`);
			const machine = `mount --bind ${at('passwd')} /etc/passwd; "$@" 2>&1 || true`;
			const command = [
				process.execPath,
				CLI_MAIN,
				'init',
				'--network',
				'testing',
				'--miner',
				'f01000',
				'--sender',
				SENDER,
			];
			const variables = { ...process.env, ...env, HOME: at('root'), SUDO_USER: 'alice' };
			return (await promisify(execFile)('unshare', ['-m', 'sh', '-c', machine, 'sh', ...command], { env: variables }))
				.stdout;
		};
		assert.ok((await init()).startsWith(`Initialized ${at('root/.poster-node')} `));
		await rm(at('root/.poster-node'), { recursive: true });
		assert.match(await init('poster-node:x:64003:64003:poster-node service:/var/lib/poster-node:'), /already contains/);
	},
);

test("a unit that runs as root keeps doing so, and otherwise root's files get their fix", WITH_MOUNTS, async (t) => {
	const { at, home, env, type } = await takenNode(t);
	await chown(join(home, 'mesh.key'), 0, 0);
	assert.ok((await type('roster', 'show')).stderr.includes(`sudo chown -R nobody: ${home}/`));

	await mkdir(at('units/system'), { recursive: true });
	await writeFile(at('units/system/node.service'), `[Service]\nExecStart=/bin/poster-node start --home ${home}\n`);
	const machine = `mount --bind ${at('units')} /etc/systemd; "$@"`;
	const command = [process.execPath, CLI_MAIN, 'roster', 'show', '--home', home];
	const { stdout } = await promisify(execFile)('unshare', ['-m', 'sh', '-ec', machine, 'sh', ...command], {
		env: { ...process.env, ...env },
	});
	assert.match(stdout, /f01001/);
});
