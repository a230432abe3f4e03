/**
 * Tests the ways to install a node under a real systemd (machine.sh). Needs root. It has three parts: `package` follows
 * the guides with the Debian package (package.ts), `units` runs the static and generated units from the release archive,
 * and `playbook` runs the Ansible playbook (fleet.ts). A given archive needs its package beside it.
 *
 *     npm run gate -- service [--json] [--only PART] [--archive FILE] [--keep]
 *
 * The package is upgraded during a deadline. The playbook upgrades three hosts from 0.17 while deadlines land, then in
 * shadow mode, and then until a new alarm stops it. With `--json`, the last line is {"ok","landed"}.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { shellCommand } from '../../../src/text/shell.ts';
import { blocksOf } from '../../support/guides.ts';
import { ensureParams } from '../../support/native-fixtures.ts';
import { page } from '../../support/pages.ts';
import { releasedSource } from '../../support/released-source.ts';
import { until } from '../../support/until.ts';
import { runSteps } from './steps.ts';

const { values } = parseArgs({
	options: {
		json: { type: 'boolean' },
		archive: { type: 'string' },
		keep: { type: 'boolean' },
		only: { type: 'string', multiple: true },
	},
});
const PATIENCE_MS = 300_000;
const MAX_EXPOSURE = 3;
const DEFAULT_PARAMS = '/var/tmp/filecoin-proof-parameters';
/** Each is a user, a home and a unit. One home has the characters that a unit must escape. */
const CHAIN = { user: 'lotus', home: '/home/lotus/.poster-node', unit: 'chain' };
const STORAGE = { user: 'store', home: '/home/store/50% of $it', unit: 'storage' };
const STATIC = { user: 'poster-node', home: '/var/lib/poster-node', unit: 'poster-node' };
const PROVER = { user: 'prover', home: '/home/prover/node', unit: 'prover' };

const folder = await mkdtemp(join(tmpdir(), 'poster-service-'));
const run = async (program: string, ...args: string[]) =>
	(await promisify(execFile)(program, args, { timeout: 2 * PATIENCE_MS })).stdout.trim();
const machine = (action: string, ...args: string[]) =>
	run(join(import.meta.dirname, 'machine.sh'), action, join(folder, 'machine'), ...args);
const sh = (script: string) => machine('run', 'bash', '-ec', script);
const quote = (...words: string[]) => shellCommand(words);
const cli = ({ user, home }, words: string) => sh(`runuser -u ${user} -- poster-node ${words} --home ${quote(home)}`);
const show = ({ unit }, property: string) => sh(`systemctl show --value -p ${property} ${unit}`);
const editConfig = ({ home }, script: string) => sh(`sed -i ${quote(script, `${home}/config.toml`)}`);
const install = ({ home, unit }, variables = '') =>
	sh(`${variables} poster-node service --install --name ${unit} --home ${quote(home)}`);
const wait = (what: string, condition: () => Promise<boolean>) => until(what, condition, PATIENCE_MS, 1000);

let devnet = { url: '', dir: '', init: '', tokenFile: '' };
let landed = 0;
let landedOnHosts = 0;
let archive = '';

async function chainCall(method: string, ...params: unknown[]) {
	const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
	const token = `-H "Authorization: Bearer $(cat ${devnet.dir}/token-admin)"`;
	const answer = JSON.parse(await sh(`curl -sS ${token} ${quote('--json', body, devnet.url.replace(/^ws/, 'http'))}`));
	assert.equal(answer.error, undefined);
	return answer.result;
}

/** The chain advances only here, so a slow machine misses no deadline. */
async function landProofAt(epoch: number) {
	const { Height } = await chainCall('Filecoin.ChainHead');
	await chainCall('Devnet.Mine', Math.max(1, epoch - Height), 0);
	await wait('a proof is in the mpool', async () => (await chainCall('Filecoin.MpoolPending', []))?.length > 0);
	await chainCall('Devnet.Mine', 2, 0);
	assert.equal((await chainCall('Devnet.Stats')).acceptedPartitions, landed + 1);
	landed++;
}

async function joinMesh(node, roles: string, flags: string) {
	await cli(CHAIN, `roster invite --name ${node.unit} --roles ${roles} --out /tmp/${node.unit}.invite`);
	await sh(`chown ${node.user} /tmp/${node.unit}.invite`);
	await cli(node, `init --join /tmp/${node.unit}.invite ${flags}`);
}

async function serviceFindings(node) {
	const text = await cli(node, 'doctor --json').catch(({ stdout }) => stdout);
	const findings = JSON.parse(text).checks.filter(({ check }) => check === 'service');
	return findings.map(({ status, message }) => `${status}: ${message}`).join('\n');
}

/** Type=notify: when `systemctl` returns, the node answers. */
async function enable(node) {
	await sh(`systemctl enable --now ${node.unit}`);
	const { pid } = JSON.parse(await cli(node, 'status --json'));
	assert.equal(await show(node, 'MainPID'), String(pid));
	assert.equal(await sh(`ps -o user:32= -p ${pid}`), node.user);
	assert.equal(await sh(`systemd-analyze verify ${node.unit}.service 2>&1`), '');
	const exposure = Number(/: ([\d.]+) /.exec(await sh(`systemd-analyze security ${node.unit} | tail -1`))[1]);
	process.stderr.write(`  ${node.unit}.service has exposure ${exposure}\n`);
	assert.ok(exposure <= MAX_EXPOSURE);
}

/** It has no timeout, because it may have to compile the worker. */
async function build(script: string, out: string, ...flags: string[]) {
	const { stdout } = await promisify(execFile)(process.execPath, [script, '--out', out, ...flags]);
	return stdout.trim().split('\n').at(-1);
}

async function setUp() {
	const parameters = await ensureParams();
	await machine('start');
	await sh(`tar -xzf ${quote(resolve(archive))} -C /opt
		ln -sf /opt/poster-node-*/bin/poster-node /usr/local/bin/
		for user in lotus store prover; do useradd --create-home $user; done
		rm -rf ${DEFAULT_PARAMS}
		install -D -m 644 -t /srv/test-params ${quote(parameters)}/v28-*
		install -d -o lotus /srv/devnet
		systemd-run -u devnet -p User=lotus -p StandardOutput=file:/tmp/devnet.json -p StandardError=journal \\
			poster-node devnet --dir /srv/devnet --sectors 4 --epoch-ms 30000 --paused --json --test-parameters /srv/test-params`);
	await wait('the devnet runs', async () => (await sh('systemctl is-active -q devnet; cat /tmp/devnet.json')) !== '');
	devnet = JSON.parse(await sh('cat /tmp/devnet.json'));
}

async function startChainNode() {
	await cli(CHAIN, `${devnet.init.replace('poster-node ', '')} --name chain --roles chain,submitter`);
	await editConfig(CHAIN, '/^url = /d; /^token_file = /d');
	await assert.rejects(install(CHAIN), { code: 3, stderr: /--preserve-env=FULLNODE_API_INFO/ });
	const token = await sh(`cat ${devnet.tokenFile}`);
	const output = await sh(
		`SUDO_USER=lotus FULLNODE_API_INFO=${token}:${devnet.url} poster-node service --install --name chain`,
	);
	assert.match(output, /sudo systemctl enable --now chain/);
	assert.ok(!(output + (await sh('systemctl cat chain; systemctl show chain'))).includes(token));
	assert.equal(await sh('stat -c %U:%a /etc/poster-node/chain.env'), 'root:600');
	// A second installation keeps the saved value.
	await install(CHAIN);
	await enable(CHAIN);
}

async function startStorageNode() {
	await sh('mkdir -p /mnt/{hung,dead,late,added}/sealed');
	await joinMesh(STORAGE, 'storage', '--listen 4102 --storage /mnt/hung --storage /mnt/dead --storage /mnt/late');
	// A FUSE mount hangs while nobody answers on its device, and fails once the device is closed.
	const fuse = 'exec 7<>/dev/fuse; mount -i -t fuse -o fd=7,rootmode=40000,user_id=0,group_id=0,allow_other none';
	await sh(`systemd-run -u hung bash -c '${fuse} /mnt/hung; exec sleep infinity'; ${fuse} /mnt/dead`);
	await wait('the mount hangs', async () => (await sh('cat /proc/mounts')).includes('/mnt/hung'));
	await install(STORAGE);
	await enable(STORAGE);
	const pid = await show(STORAGE, 'MainPID');
	// Deadline 0 has its sectors on the first disk, and deadline 1 on the second.
	for (const [disk, numbers] of [
		['late', '{0,1}'],
		['added', '{2,3}'],
	]) {
		await sh(`mount -t tmpfs tmpfs /mnt/${disk}; cd /srv/devnet/sectors-1000
			cp -r --parents {sealed,cache}/s-t01000-${numbers} /mnt/${disk}; chmod -R a+rX /mnt/${disk}`);
	}
	await sh('systemctl stop hung; umount -l /mnt/hung /mnt/dead');
	await editConfig(STORAGE, 's|"/mnt/late"|&, "/mnt/added"|');
	await sh('systemctl reload storage');
	assert.equal(await show(STORAGE, 'MainPID'), pid);
}

async function proveWithStaticUnit() {
	const [useradd, copy] = blocksOf(page('service').split('## The static unit')[1], 'sh')[0].split('\n');
	await sh(`${useradd}\n${copy}`.replaceAll('sudo ', '').replace('VERSION', '*'));
	// This stand-in records whether the real program could have loaded the kernel module.
	await sh(`printf '#!/bin/sh\\necho $(id -u) $(grep NoNewPrivs /proc/self/status) "$@" >/run/modprobe\\n' |
		install /dev/stdin /usr/bin/nvidia-modprobe`);
	await joinMesh(STATIC, 'prover', '--listen 4103');
	await editConfig(STATIC, `s|^test_parameters = .*|test_parameters = "${DEFAULT_PARAMS}"|`);
	await enable(STATIC);
	assert.match(await sh(`ls ${DEFAULT_PARAMS}`), /\.params$/m);
	assert.equal(await sh('cat /run/modprobe'), '0 NoNewPrivs: 0 -c 0 -u');
	assert.equal(await show(STATIC, 'TimeoutStartUSec'), 'infinity');
	await landProofAt(26);
	assert.match(await serviceFindings(STATIC), /^ok/);
}

async function uninstall() {
	const [, commands] = blocksOf(page('service').split('## Uninstall')[1], 'sh');
	await sh(commands.replaceAll('sudo ', ''));
	assert.equal(await show(STATIC, 'LoadState'), 'not-found');
	assert.equal(await sh('pgrep -u poster-node || true'), '');
}

async function outdateUnit() {
	await joinMesh(PROVER, 'prover', '--listen 4104');
	const own = `[Service]\nEnvironment=IPFS_GATEWAY=http://127.0.0.1:1/\nExecStart=poster-node start --home ${PROVER.home} --slots 1`;
	await sh(`echo ${quote(own)} >/etc/systemd/system/prover.service`);
	assert.match(await install(PROVER), /sets IPFS_GATEWAY.*prover\.service\.old.*does not pass --slots/s);
	await sh(`install -d -o prover /srv/params; printf '[spool]\\npath = "/run/spool"\\n' >>${PROVER.home}/config.toml`);
	await editConfig(PROVER, 's|^test_parameters = .*|test_parameters = "/srv/params"|');
	assert.match(await serviceFindings(PROVER), /^fail: .* parameters to \/srv\/params\nfail: .* spool to \/run\/spool/);
	await assert.rejects(sh('systemctl start prover'));
	assert.equal(await show(PROVER, 'ActiveState'), 'failed');
	assert.equal(await show(PROVER, 'NRestarts'), '0');
	assert.match(await show(PROVER, 'StatusText'), /write \/srv\/params.*poster-node service --install/);
}

async function proveWithGeneratedUnit() {
	await sh(/(?<=`sudo )install -d [^`]+\/run\/spool/.exec(await install(PROVER))[0]);
	await install(PROVER);
	await enable(PROVER);
	assert.match(await sh('ls /srv/params'), /\.params$/m);
	await landProofAt(86);
	assert.match(await serviceFindings(PROVER), /^ok/);
}

async function hang() {
	assert.equal(await show(PROVER, 'WatchdogUSec'), '5min');
	await sh('echo POSTER_WATCHDOG_SEC=40 >>/etc/poster-node/prover.env; systemctl restart prover');
	const pid = await show(PROVER, 'MainPID');
	await sh(`sed -i /WATCHDOG/d /etc/poster-node/prover.env; kill -STOP ${pid}`);
	await wait('systemd restarts the node', async () => !['0', pid].includes(await show(PROVER, 'MainPID')));
}

/** The devnet does not return, and readiness does not wait for it. */
async function reboot() {
	await machine('stop');
	await machine('start');
	for (const node of [CHAIN, STORAGE, PROVER]) {
		await wait(`${node.unit} is ready`, async () => (await show(node, 'ActiveState')) === 'active');
	}
	assert.equal(await sh('stat -c %U /run/spool'), 'prover');
}

/** The home of `lotus` stays in a directory that the new user cannot enter. */
async function changeToOwnUser() {
	const change = () => sh('SUDO_USER=lotus poster-node service --install --own-user');
	await sh('chmod 750 /home/lotus; userdel -r poster-node');
	await editConfig(CHAIN, `s|^\\[chain\\]$|&\\ntoken_file = "${devnet.tokenFile}"|`);
	await assert.rejects(change(), { stderr: /cannot read \/srv\/devnet\/token-sign/ });
	await editConfig(CHAIN, '/^token_file = /d');
	await assert.rejects(change(), { stderr: /stop --drain/ });
	assert.equal(await sh(`find ${CHAIN.home} ! -user lotus`), '');
	await sh('systemctl stop chain');
	await change();
	assert.match(await sh('SUDO_USER=lotus poster-node start --service'), /is running/);
	assert.equal(await sh(`ps -o user:32= -p ${await show(CHAIN, 'MainPID')}`), 'poster-node');

	// Root has no node, as on a new machine.
	await sh(`rmdir ${STATIC.home}; poster-node service --install --own-user
		poster-node init --miner f01000 --sector-size 32GiB --roles bootstrap --listen 4105
		poster-node start --service`);
	assert.equal(await show(STATIC, 'User'), 'poster-node');
}

/** Runs a script that builds its own network of hosts, and prints how many proofs have landed. */
function runWithHosts(script: string, ...args: string[]) {
	const words = ['--net', process.execPath, join(import.meta.dirname, script), ...args];
	landedOnHosts += Number(execFileSync('unshare', words, { stdio: ['ignore', 'pipe', 'inherit'] }));
}

async function testPackage() {
	const [name] = /\S+\.deb$/m.exec(await readFile(join(dirname(archive), 'SHA256SUMS'), 'utf8'));
	const deb = join(dirname(archive), name);
	const lint = async () => {
		await run('lintian', '--allow-root', '--fail-on', 'error', '--display-level', '>=error', deb);
	};
	await runSteps({ 'lintian finds no error': lint });
	runWithHosts('package.ts', deb);
}

async function rollOut() {
	const source = join(folder, '0.17');
	const script = releasedSource('0.17').extractReleaseScript(source);
	// The playbook needs only the archive, so we save the time for the Debian package.
	const noPackage = 'export const canBuildPackage = () => false;\nexport const buildPackage = undefined;\n';
	await writeFile(join(source, 'scripts/debian-package.ts'), noPackage);
	const old = await build(script, source);
	runWithHosts('fleet.ts', old, archive);
}

async function testUnits() {
	await runSteps({
		'install the archive in a private machine': setUp,
		'a token reaches the node, but not the unit': startChainNode,
		'storage mounts hang, die, appear late and are added by a reload': startStorageNode,
		'the static unit fetches parameters and proves': proveWithStaticUnit,
		'the manual uninstalls it': uninstall,
		'an outdated unit gives advice and does not restart': outdateUnit,
		'the generated unit fetches parameters and proves': proveWithGeneratedUnit,
		'the watchdog restarts a node that hangs': hang,
		'the nodes return after a reboot': reboot,
		'an existing node and a new one get their own user': changeToOwnUser,
	});
	if (!values.keep) await machine('stop');
}

const PARTS = {
	package: testPackage,
	units: testUnits,
	playbook: rollOut,
};

let ok = false;
try {
	const names = values.only ?? Object.keys(PARTS);
	for (const name of names) assert.ok(name in PARTS, `--only takes one of ${Object.keys(PARTS).join(', ')}`);
	archive = values.archive ?? (await build(join(import.meta.dirname, '../../../scripts/release.ts'), folder, '--fast'));
	for (const name of names) await PARTS[name]();
	ok = true;
} catch (error) {
	console.error(error);
	console.error(await sh('journalctl --no-pager -n 40 | cut -c-400').catch(() => 'The machine does not run.'));
} finally {
	if (values.keep) console.error(`The machine keeps running in ${join(folder, 'machine')}.`);
	else await machine('stop').then(() => rm(folder, { recursive: true }));
}
landed += landedOnHosts;
console.log(values.json ? JSON.stringify({ ok, landed }) : `${ok ? 'Passed' : 'Failed'}. Proofs landed: ${landed}.`);
process.exitCode = ok ? 0 : 1;
