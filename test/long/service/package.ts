/**
 * Installs the Debian package on two hosts, and types the guides' commands there as a user with sudo. Prints the number
 * of landed proofs. main.ts starts it. VERBOSE=1 shows the output of each command.
 *
 *     unshare --net node test/long/service/package.ts PACKAGE
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import type { DevnetClient } from '../../../src/cli/demo/devnet-client.ts';
import { RISK_DELAY_EPOCHS } from '../../../src/node/monitoring/observations/sectors/miner-watch.ts';
import { shellCommand } from '../../../src/text/shell.ts';
import { applySnippet, blocksOf, shellLinesOf } from '../../support/guides.ts';
import { epochsOf } from '../../support/mesh-bench.ts';
import { page } from '../../support/pages.ts';
import { until } from '../../support/until.ts';
import { CONTROLLER, createBridge, Host, PATIENCE_MS, run } from './hosts.ts';
import {
	createMiner,
	DAEMON_REPO,
	DEADLINES,
	MINER_REPO,
	startMiner,
	stopMiner,
	TEST_PARAMETERS,
} from './miner-host.ts';
import { runSteps } from './steps.ts';

const HOME = '/var/lib/poster-node';
const RAID = '/home/lotus/raid';
const [RESCUED, UPGRADED] = DEADLINES;

const deb = resolve(process.argv[2]);
const folder = await mkdtemp(join(tmpdir(), 'poster-package-'));
const newerDeb = join(folder, 'poster-node_99_test.deb');
const hosts = [new Host(folder, 'miner', 11), new Host(folder, 'gpu-1', 12)];
const [first, prover] = hosts;
let chain: DevnetClient;
let joinLine = '';
let minersFiles = '';
const notifications: string[] = [];

const quote = (...words: string[]): string => shellCommand(words);
const json = async (words: string) => JSON.parse(await first.sh(`poster-node ${words} --json || true`));
const permissions = (): Promise<string> => first.sh('getfacl -Rp /home/lotus');

/** Returns the line's output, and fails unless it succeeds. */
async function type(host: Host, line: string): Promise<string> {
	console.error(`  ${host.name}$ ${line}`);
	const output = await host.sh(`runuser -l deploy -c ${quote(line)} </dev/null 2>&1`);
	if (process.env.VERBOSE) console.error(output);
	return output;
}

/** The first line of a page's shell blocks that contains these words. */
function fromManual(name: string, words: string): string {
	const line = shellLinesOf(page(name)).find((one) => one.includes(words));
	assert.ok(line, `${name}.md has no \`${words}\``);
	return line;
}

function printed(output: string, command: RegExp): string {
	assert.match(output, command);
	return command.exec(output)[0];
}

/** Mines one epoch first, so that several long waits in a row do not look like a stalled chain. */
async function wait(what: string, holds: () => Promise<boolean>): Promise<void> {
	await chain.call('Devnet.Mine', [1, 0]);
	await until(what, holds, PATIENCE_MS, 3000);
}

async function mineTo(epoch: number): Promise<void> {
	await chain.call('Devnet.Mine', [Math.max(1, epoch - (await chain.height())), 0]);
	await wait('the node follows', async () => (await json('status')).epoch >= epoch);
}

async function install(host: Host, file: string): Promise<string> {
	await host.sh(`ln -s ${quote(file)} ~deploy/`);
	return type(host, fromManual('guides/getting-started', 'apt install').replace(/poster-node_\S+/, basename(file)));
}

async function addToConfig(section: string, adapt: (snippet: string) => string): Promise<void> {
	const snippet = blocksOf(page('guides/watch'), 'toml').find((block) => block.startsWith(section));
	const config = applySnippet(await first.sh(`cat ${HOME}/config.toml`), adapt(snippet));
	await first.sh(`echo ${quote(config)} >${HOME}/config.toml`);
}

async function waitUntilSafe(): Promise<void> {
	await wait('the miner is safe', async () => (await json('status')).verdicts[0]?.state === 'safe');
}

async function serviceFindings(): Promise<{ status: string; message: string; fix: string }[]> {
	return (await json('doctor')).checks.filter(({ check, status }) => check === 'service' && status !== 'ok');
}

/** What the tokens in the home permit. Tokens are JWTs, which list that in their middle part. */
async function heldPermissions(): Promise<string[]> {
	const claims = await first.sh(`grep -rahoP 'eyJ[\\w-]+\\.\\KeyJ[\\w-]+' ${HOME} /etc/poster-node || true`);
	return claims
		.split('\n')
		.filter(Boolean)
		.flatMap((part) => JSON.parse(Buffer.from(part, 'base64url').toString()).Allow);
}

async function landProofs(total: number): Promise<void> {
	await wait('a proof has landed', async () => {
		if ((await chain.call('Filecoin.MpoolPending', [[]]))?.length > 0) await chain.call('Devnet.Mine', [2, 0]);
		return (await chain.stats()).acceptedPartitions === total;
	});
}

async function setUp(): Promise<void> {
	const tree = join(folder, 'newer');
	await run('dpkg-deb', '--raw-extract', deb, tree);
	await run('sed', '-i', 's/^Version: .*/Version: 99/', join(tree, 'DEBIAN/control'));
	await run(
		'sed',
		'-i',
		's/"version": ".*"/"version": "99.0.0"/',
		join(tree, 'usr/lib/poster-node/files/package.json'),
	);
	await run('dpkg-deb', '-Znone', '--build', tree, newerDeb);

	await createBridge();
	// Only the system's store of the first host has the receiver's certificate.
	const pemFile = join(folder, 'receiver.pem');
	const subject = ['-subj', '/CN=receiver', '-addext', `subjectAltName=IP:${CONTROLLER}`];
	await run(
		'openssl',
		'req',
		'-x509',
		'-newkey',
		'rsa:2048',
		'-nodes',
		...subject,
		'-keyout',
		pemFile,
		'-out',
		pemFile,
	);
	const pem = await readFile(pemFile, 'utf8');
	const receiver = createServer({ key: pem, cert: pem }, (request, response) => {
		void text(request).then((body) => {
			notifications.push(body);
			response.end();
		});
	});
	await once(receiver.listen(8080, CONTROLLER), 'listening');
	for (const host of hosts) {
		await host.boot();
		// The hosts reach no package archive, and nobody answers apt's questions.
		await host.sh(`rm -rf /var/lib/apt/lists/*; echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/yes`);
	}
	await first.sh(`echo ${quote(pem)} | openssl x509 >>/etc/ssl/certs/ca-certificates.crt`);
	chain = await createMiner(first);
	minersFiles = await permissions();
}

async function watch(): Promise<void> {
	await install(first, deb);
	// Only a private chain needs these two flags.
	const evaluate = `${fromManual('guides/evaluate', 'node evaluate')} --epoch 30s --test-parameters ${TEST_PARAMETERS}`;
	const init = printed(await type(first, evaluate), /sudo poster-node init .*/);
	const flags = init.replace('sudo poster-node init --roles chain,storage', '');
	await type(first, fromManual('guides/watch', 'init --roles') + flags);
	const started = await type(first, fromManual('guides/watch', 'start --service'));
	joinLine = printed(started, /sudo poster-node start --service --bootstrap \S+/);
	assert.equal(await first.sh(`ps -o user:32= -p ${await first.pid()}`), 'poster-node');
	assert.equal(await first.sh('systemd-analyze verify poster-node.service 2>&1'), '');
	await waitUntilSafe();

	for (const words of ['doctor', 'status', 'roster operator add']) await type(first, fromManual('guides/watch', words));
	await addToConfig('[alerts]', (snippet) => snippet.replaceAll(/https:[^"]+/g, `https://${CONTROLLER}:8080/`));
	for (const words of ['reload', 'alerts test']) await type(first, fromManual('guides/watch', words));
	assert.notDeepEqual(notifications, []);
}

async function findHomes(): Promise<void> {
	await assert.rejects(type(first, 'poster-node status'), { stdout: /Repeat the command with sudo/ });
	await type(first, 'poster-node init --miner f02000 --sector-size 32GiB --roles bootstrap');
	assert.match(await type(first, 'sudo poster-node roster show'), /f02000/);
	await first.sh('rm -r ~deploy/.poster-node');
}

/** Reads with the user and the mounts of the running service. */
async function readAsService(path: string): Promise<string> {
	const user = '--reuid poster-node --regid poster-node --init-groups';
	return first.sh(`nsenter -t ${await first.pid()} -m setpriv ${user} cat ${path}`);
}

async function readSecrets(): Promise<void> {
	assert.match(await first.sh(`cat /proc/${await first.pid()}/status`), /^CapEff:\s+0+$/m);
	assert.match(await readAsService(`${MINER_REPO}/config.toml`), /Proving/);
	const secrets = [DAEMON_REPO, MINER_REPO].flatMap((repo) => [`${repo}/keystore/key`, `${repo}/token`]);
	for (const path of [...secrets, '/etc/curio.env', '/home/lotus/.bashrc']) {
		await first.sh(`test -s ${path}`);
		await assert.rejects(readAsService(path), { stderr: /^cat: .*(Permission denied|No such file)/ });
	}
}

/** The sectors move to a new store, whose disk is mounted in the closed home. */
async function addRaid(): Promise<void> {
	await first.sh(`install -d -o lotus -g lotus /srv/raid ${RAID}; mount --bind /srv/raid ${RAID}; cd ${MINER_REPO}
		echo '{"ID": "raid", "CanStore": true}' >${RAID}/sectorstore.json
		sed -i 's|]|, {"Path": "${RAID}"}]|' storage.json
		for kind in sealed cache; do install -d -o lotus -g lotus ${RAID}/$kind; mv $kind/* ${RAID}/$kind; done`);
	const findPage = (): string | undefined => notifications.find((body) => body.includes('let the service see'));
	await wait('the node misses the path', async () => JSON.stringify(await json('alerts')).includes(RAID));
	await mineTo((await chain.height()) + RISK_DELAY_EPOCHS + 1);
	await wait('a page names the cause', async () => findPage() !== undefined);
	assert.doesNotMatch(notifications.join(), /from a backup/);
	assert.doesNotMatch(JSON.parse(findPage()).fix, /`poster-node /);
	await type(first, printed(findPage(), /sudo poster-node service [^`]+/));
	await waitUntilSafe();
}

/** The disk returns as a share without ACLs, which admits only root, and then only the group of lotus. */
async function remountRaid(): Promise<void> {
	const pid = await first.pid();
	const share = (options: string): Promise<string> =>
		first.sh(
			`systemd-run -p Type=forking sshfs -o ssh_command=/usr/local/bin/local-ssh${options} host:/srv/raid ${RAID}`,
		);
	await first.sh(`printf '#!/bin/sh\\nexec /usr/lib/openssh/sftp-server\\n' | install /dev/stdin /usr/local/bin/local-ssh
		umount ${RAID}; chmod 750 /srv/raid`);
	const advice = async (): Promise<string> => (await json('status')).verdicts[0].advice ?? '';
	await wait('the verdict has the unmount', async () => /restore the mount/i.test(await advice()));
	await share('');
	await wait('the node asks for allow_other', async () => (await advice()).includes('allow_other'));
	assert.match(await type(first, 'sudo poster-node doctor || true'), /allow_other/);
	await first.sh(`umount ${RAID}`);
	await share(',allow_other,default_permissions');
	await wait('the node asks for the group', async () => (await advice()).includes('usermod'));
	assert.equal(await first.pid(), pid);
	await type(first, printed(await advice(), /\(getent group [^`]+/));
	await waitUntilSafe();
	await readSecrets();
	assert.doesNotMatch(await first.sh('cat /proc/mounts'), /poster-node-views/);
	minersFiles = await permissions();
}

/** needrestart sees that a library of the running node was replaced. The prover's host runs nothing else of ours. */
async function updateLibrary(): Promise<void> {
	const pid = await prover.pid();
	const report = await prover.sh(`library=$(grep -om1 '/\\S*libstdc++\\S*' /proc/${pid}/maps)
		cp $library $library.new; mv $library.new $library; needrestart -l -r a 2>&1`);
	assert.match(report, /deferred:.*poster-node/s);
	assert.equal(await prover.pid(), pid);
}

async function shadow(): Promise<void> {
	await install(prover, deb);
	const line = fromManual('guides/watch', '--bootstrap').replace(/.*ADDRESS/, joinLine);
	const admit = async (): Promise<void> => {
		const screen = (): Promise<string> => prover.sh('cat ~deploy/screen || true');
		await wait('the prover asks for admission', async () => (await screen()).includes('roster add'));
		await type(first, printed(await screen(), /sudo poster-node roster add .*/));
	};
	await Promise.all([type(prover, `${line} >screen`), admit()]);
	await mineTo(epochsOf(RESCUED).challenge + 1);
	await wait('the mesh has a proof', async () => /gpu-1 +proven/.test(await first.sh('poster-node claims')));
	assert.ok(!(await chain.call('Filecoin.MpoolPending', [[]]))?.length);
	assert.deepEqual(await heldPermissions(), []);
}

async function rescue(): Promise<void> {
	await stopMiner(first);
	await mineTo(epochsOf(RESCUED).open + 10);
	await type(first, fromManual('guides/stand-by', '--borrow'));
	const held = await heldPermissions();
	assert.ok(held.includes('sign') && !held.includes('admin'), held.join());
	await landProofs(1);
}

/** The prover's workers are frozen, so the proof is still due when the upgrade has ended. Then new workers must start. */
async function upgrade(): Promise<void> {
	const pids = await Promise.all(hosts.map((host) => host.pid()));
	const workers = (): Promise<string> => prover.sh(`pgrep -d ' ' -P ${pids[1]} poster-native`);
	const programs = async (): Promise<string> =>
		prover.sh(`for pid in ${await workers()}; do readlink /proc/$pid/exe; done | sort -u`);
	const [frozen, before] = [await workers(), await programs()];
	await prover.sh(`kill -STOP ${frozen}`);
	await mineTo(epochsOf(UPGRADED).open + 10);
	for (const host of hosts) assert.match(await install(host, newerDeb), /sudo systemctl restart poster-node/);
	// On a slow machine, the node has replaced them by now.
	await prover.sh(`kill -KILL ${frozen} || true`);
	await landProofs(2);
	assert.deepEqual(await Promise.all(hosts.map((host) => host.pid())), pids);
	assert.equal(await programs(), before);
	await mineTo(epochsOf(UPGRADED).close + 2);
	assert.deepEqual(await chain.call('Filecoin.StateMinerFaults', ['f01000', []]), [0]);
	for (const deadline of DEADLINES) await chain.pushDisputes(1000, deadline);
	await chain.call('Devnet.Mine', [3, 0]);
	assert.partialDeepStrictEqual((await chain.stats()).disputes, { survived: 2, lost: 0 });
}

async function giveBack(): Promise<void> {
	await startMiner(first);
	await type(first, 'sudo poster-node mode f01000 standby');
	// Only a proof of lotus-miner would end the rescue, and the stand-in makes none. The stage `lotus` tests that way.
	await assert.rejects(type(first, 'sudo poster-node mode f01000 shadow'), { code: 5 });
	await type(first, 'sudo poster-node mode f01000 shadow --force');
	await wait('the node drops its token', async () => (await heldPermissions()).length === 0);
}

async function restart(): Promise<void> {
	const [pending] = await serviceFindings();
	assert.match(pending.message, /not been restarted/);
	await type(first, printed(pending.fix, /sudo systemctl [^`]+/));
	assert.equal((await json('status')).version, '99.0.0');
	assert.deepEqual(await serviceFindings(), []);
	await first.sh('dpkg-reconfigure poster-node');
	assert.equal(await first.sh('ls /usr/lib/poster-node/versions | wc -l'), '2');
}

async function proveOnFirstNode(): Promise<void> {
	await addToConfig('[prover]', (snippet) => snippet);
	for (const line of shellLinesOf(page('guides/watch').split('## Shadow')[1])) await type(first, line);
	assert.ok((await json('status')).roles.includes('prover'));
	assert.equal(await first.sh(`find ${HOME} ! -user poster-node`), '');
	assert.equal(await permissions(), minersFiles);
}

/** One new disk is private to lotus, and another is in a home directory that the unit does not open yet. */
async function addClosedDisks(): Promise<void> {
	await first.sh(`for disk in /srv/private/disk /root/disk; do
			mkdir -p $disk; cp -r /srv/raid/{sealed,cache} ${MINER_REPO}/{update,update-cache} $disk
			sed -i 's|]|, {"Path": "'$disk'"}]|' ${MINER_REPO}/storage.json
		done
		chown -R lotus: /srv/private; chmod -R go= /srv/private; chmod 700 /root
		poster-node reload`);
	const failures = async (): Promise<{ fix: string }[]> =>
		(await json('doctor')).checks.filter(({ check, status }) => /service|storage/.test(check) && status !== 'ok');
	const fixes = (await failures()).flatMap(({ fix }) => fix.match(/(?<=`)sudo [^`]+/g) ?? []);
	assert.notDeepEqual(fixes, []);
	for (const fix of new Set(fixes)) if (!fix.endsWith('doctor')) await type(first, fix);
	await wait('the node reads both disks', async () => (await failures()).length === 0);
	for (const disk of ['/srv/private/disk', '/root/disk']) await readAsService(`${disk}/cache/s-t01000-0/p_aux`);
	await readSecrets();
}

async function purge(): Promise<void> {
	const keys = (): Promise<string> => first.sh(`cd ${HOME}; sha256sum *.key; stat -c %U *.key`);
	const before = await keys();
	await type(first, 'sudo poster-node backup node.backup');
	await type(first, fromManual('service', 'apt purge'));
	assert.equal(await keys(), before);
	assert.equal(await first.sh('pgrep -u poster-node || ls -d /usr/lib/poster-node || true'), '');
	assert.equal(await first.sh('systemctl show --value -p LoadState poster-node'), 'not-found');
}

async function restore(): Promise<void> {
	await first.sh(`rm -r ${HOME} ~deploy/*.deb`);
	await install(first, deb);
	const restored = await type(first, 'sudo poster-node restore node.backup');
	await type(first, printed(restored, /sudo poster-node start.*/));
	await waitUntilSafe();
}

try {
	await runSteps({
		'boot two hosts, one with a miner of the user lotus': setUp,
		'the first machine watches': watch,
		'a personal home comes first': findHomes,
		'the service reads settings, but no key or token': readSecrets,
		"the page's fix shows the service a new store in the closed home": addRaid,
		'an unmount and a new mount reach the verdict, with the fix for their file system': remountRaid,
		'a second machine joins, and the mesh shadows without a token': shadow,
		'one command rescues a deadline': rescue,
		'an upgrade during a deadline restarts nothing, and the proof lands': upgrade,
		'an automatic update restarts nothing': updateLibrary,
		'the way back drops the token': giveBack,
		'doctor asks for the restart': restart,
		"the first node proves too, and the miner's permissions are unchanged": proveOnFirstNode,
		"doctor's fixes make closed disks readable": addClosedDisks,
		'a purge keeps the keys': purge,
		"a backup restores the service's home": restore,
	});
	console.log((await chain.stats()).acceptedPartitions);
} catch (error) {
	process.exitCode = 1;
	const state = 'journalctl -u poster-node -u devnet -n 15 | cut -c-400; poster-node status';
	for (const host of hosts) console.error(await host.sh(`${state} || true`).catch(String));
	console.error(error);
} finally {
	for (const host of hosts) await host.erase();
	await rm(folder, { recursive: true });
	process.exit();
}
