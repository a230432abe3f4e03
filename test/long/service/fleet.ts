/**
 * Runs the Ansible playbook over SSH on three hosts, and prints the number of landed proofs. main.ts starts it.
 *
 *     unshare --net node test/long/service/fleet.ts OLD_ARCHIVE NEW_ARCHIVE
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { ensureParams } from '../../support/native-fixtures.ts';
import { until } from '../../support/until.ts';
import { CONTROLLER, createBridge, Host, PATIENCE_MS, run } from './hosts.ts';
import { runSteps } from './steps.ts';

const PLAYBOOK = resolve(import.meta.dirname, '../../../bootstrap/ansible/fleet.yaml');
const EPOCH_MS = 30_000;
const WEBHOOK_SECRET = 'f3c1a9d07be24c65';
const ALERTS = `[alerts]\nwebhook = ["http://${CONTROLLER}:8080/${WEBHOOK_SECRET}"]\n`;

const [oldArchive, newArchive] = process.argv.slice(2).map((path) => resolve(path));
const folder = await mkdtemp(join(tmpdir(), 'poster-fleet-'));
const key = join(folder, 'key');
const log = join(folder, 'ansible.log');
// Neither this order nor that of the names is the order of an upgrade.
const hosts = ['disks', 'gpu', 'main'].map((name, index) => new Host(folder, name, 11 + index));
const [disks, gpu, main] = hosts;
const variables: Record<string, Record<string, unknown>> = {
	disks: { poster_user: 'lotus', poster_home: '/srv/50% node', poster_roles: ['storage'], poster_storage: ['/mnt/a'] },
	gpu: { poster_roles: ['prover'], poster_gpus: 'none', poster_settings: ALERTS },
	main: { poster_user: 'lotus', poster_settings: ALERTS },
};
const pages: string[] = [];
/** Every invitation starts with the second one. */
const secrets = [WEBHOOK_SECRET, 'poster-invite.'];
let devnet = { url: '', init: '', tokenFile: '' };
let adminToken = '';
let landed = 0;

const wait = (what: string, holds: () => Promise<boolean>) => until(what, holds, PATIENCE_MS, 2000);
const cli = async (words: string) => JSON.parse(await main.sh(`runuser -u lotus -- poster-node ${words} --json`));
const pids = () => Promise.all(hosts.map((host) => host.pid()));

async function chainCall(method: string, ...params: unknown[]) {
	const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
	const headers = { authorization: `Bearer ${adminToken}` };
	const answer = await (await fetch(devnet.url.replace(/^ws/, 'http'), { method: 'POST', headers, body })).json();
	assert.equal(answer.error, undefined);
	return answer.result;
}

/** The chain runs in real time, and skips ahead here. `epochs` count from the opening of the next deadline to land. */
async function skipTo(epochs: number) {
	const { PeriodStart, CurrentEpoch } = await chainCall('Filecoin.StateMinerProvingDeadline', 'f01000', []);
	const epoch = ((PeriodStart + 2880) % 2880) + 60 * landed + epochs;
	if (epoch > CurrentEpoch) await chainCall('Devnet.Mine', epoch - CurrentEpoch, 0);
	await wait('the first node follows', async () => (await cli('status')).epoch >= epoch);
}

async function landDeadline() {
	await skipTo(5);
	await wait(`deadline ${landed} has landed`, async () => {
		if ((await chainCall('Filecoin.MpoolPending', []))?.length > 0) await chainCall('Devnet.Mine', 2, 0);
		return (await chainCall('Devnet.Stats')).acceptedPartitions > landed;
	});
	await skipTo(12);
	assert.deepEqual(await chainCall('Filecoin.StateMinerFaults', 'f01000', []), [0]);
	landed++;
}

interface PlayOptions {
	readonly hasDeadlines?: boolean;
	readonly flags?: readonly string[];
	readonly onRestart?: () => Promise<void>;
}

/**
 * With `hasDeadlines`, each host's turn starts nine epochs before a challenge. The deadline lands only after the
 * playbook has started to wait. Ansible is paused while the chain skips ahead, and during `onRestart`.
 */
async function play(archive: string, { hasDeadlines = false, flags = [], onRestart }: PlayOptions = {}) {
	const entries = hosts.map(({ name, address }) => [name, { ansible_host: address, ...variables[name] }]);
	const vars = {
		poster_first: 'main',
		poster_archive: archive,
		ansible_user: 'deploy',
		ansible_python_interpreter: '/usr/bin/python3',
		ansible_ssh_common_args: `-F /dev/null -i ${key} -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null`,
	};
	const inventory = join(folder, 'inventory.json');
	await writeFile(inventory, JSON.stringify({ poster: { vars, hosts: Object.fromEntries(entries) } }));
	const before = await pids();
	// Ansible refuses the non-blocking pipes of Node.
	const words = ['-o', 'pipefail', '-c', 'ansible-playbook "$@" 2>&1 | cat', '-', '-vvv', '--diff', '-i', inventory];
	const child = spawn('bash', [...words, ...flags, PLAYBOOK], { stdio: ['ignore', 'pipe', 'inherit'], detached: true });
	const group = -Number(child.pid);
	const exited = once(child, 'exit');
	const whilePaused = async (action: () => Promise<void>) => {
		process.kill(group, 'SIGSTOP');
		await action();
		process.kill(group, 'SIGCONT');
	};
	const waited: string[] = [];
	let output = '';
	try {
		for await (const line of createInterface(child.stdout)) {
			output += `${line}\n`;
			appendFileSync(log, `${line}\n`);
			if (hasDeadlines && line.startsWith('PLAY [Update')) await whilePaused(() => skipTo(-29));
			// The first play prints this task too, although it skips it for a node that runs.
			const isRestarting = line.startsWith('TASK [Link the program') && output.includes('PLAY [Update');
			if (onRestart && isRestarting) await whilePaused(onRestart);
			const name = /RETRYING: \[(\w+).*Wait until no deadline/.exec(line)?.[1];
			if (name === undefined || waited.includes(name)) continue;
			waited.push(name);
			const index = hosts.findIndex((host) => host.name === name);
			assert.equal(await hosts[index].pid(), before[index], `${name} still runs`);
			await landDeadline();
		}
	} catch (error) {
		process.kill(group, 'SIGKILL');
		throw error;
	}
	const [code] = await exited;
	const after = await pids();
	for (const [index, host] of hosts.entries()) {
		const home = `$(tr '\\0' '\\n' </proc/${after[index]}/cmdline | tail -1)`;
		if (after[index] !== '0') secrets.push(JSON.parse(await host.sh(`cat "${home}/control.json"`)).token);
		const shown = output + (await host.sh('journalctl --no-pager | tail -c 900000'));
		for (const secret of secrets) assert.ok(!shown.includes(secret), `${secret} is in the output or the journal`);
	}
	const restarted = hosts.filter((_, index) => after[index] !== before[index]).map(({ name }) => name);
	const changed = [...output.matchAll(/^(\w+) +: ok=\d+ +changed=[1-9]/gm)].map(([, name]) => name);
	return { output, changed, waited, outcome: { ok: code === 0, restarted } };
}

async function lint() {
	await run('sh', '-c', 'cd "$(dirname "$0")" && ansible-lint --offline --strict --profile production .', PLAYBOOK);
}

async function startFirstNode() {
	await createBridge();
	createServer((request, response) => {
		void text(request).then((body) => response.end(() => pages.push(body)));
	}).listen(8080, CONTROLLER);
	await run('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key);
	const parameters = await ensureParams();
	for (const host of hosts) await host.boot(`${key}.pub`);
	await main.sh(`tar -xzf '${oldArchive}' -C /opt
		ln -sf /opt/poster-node-*/bin/poster-node /usr/local/bin/
		install -D -m 644 -t /srv/test-params '${parameters}'/v28-*
		install -d -o lotus /srv/devnet
		systemd-run -u devnet -p User=lotus -p StandardOutput=file:/srv/devnet.json -p StandardError=journal \\
			poster-node devnet --dir /srv/devnet --sectors 16 --epoch-ms ${EPOCH_MS} --host ${main.address} --json \\
			--test-parameters /srv/test-params`);
	const report = () => main.sh('systemctl is-active -q devnet; cat /srv/devnet.json');
	await wait('the devnet runs', async () => (await report()) !== '');
	devnet = JSON.parse(await report());
	adminToken = await main.sh('cat /srv/devnet/token-admin');
	const sectors = await main.sh('tar -cz -C /srv/devnet/sectors-1000 . | base64 -w 0');
	for (const part of sectors.match(/.{1,60000}/g)) await disks.sh(`echo ${part} >>/srv/sectors`);
	await disks.sh('mkdir /mnt/a; base64 -d /srv/sectors | tar -xz -C /mnt/a');
	await cli(`${devnet.init.replace('poster-node ', '')} --name main --roles chain,submitter`);
	await main.sh('SUDO_USER=lotus poster-node service --install; systemctl enable --now poster-node');
}

async function failJoin() {
	const { outcome, output } = await play(oldArchive, { flags: ['--limit', 'gpu', '-e', 'poster_roles=chain'] });
	assert.deepEqual(outcome, { ok: false, restarted: [] });
	assert.match(output, /gpu has not joined.*--full-node/);
}

async function install() {
	assert.deepEqual((await play(oldArchive)).outcome, { ok: true, restarted: ['disks', 'gpu', 'main'] });
	if (landed === 0) await landDeadline();
	for (const host of [disks, gpu]) assert.equal(await host.sh('find /home /srv /etc -name operator.key'), '');
	await wait('the mesh has no incident', async () => (await cli('alerts')).incidents.length === 0);
	pages.length = 0;
	await cli('alerts test');
	assert.notEqual(pages.length, 0, 'the shared settings are in use');
}

async function repeat(archive: string) {
	const { hash } = await cli('roster show');
	const { outcome, changed } = await play(archive);
	assert.deepEqual({ ...outcome, changed }, { ok: true, restarted: [], changed: [] });
	assert.equal((await cli('roster show')).hash, hash);
}

/** Each node must be back in time to prove. That leaves it at most 39 minutes, and about 47 once the deadline has landed. */
async function upgrade() {
	for (const { name } of hosts) variables[name].poster_down_minutes = 40;
	pages.length = 0;
	const { outcome, waited, output } = await play(newArchive, { hasDeadlines: true });
	assert.deepEqual(outcome, { ok: true, restarted: ['disks', 'gpu', 'main'] });
	assert.deepEqual(waited, ['main', 'gpu', 'disks']);
	assert.equal(output.match(/^ +"status": 200,$/gm)?.length, 3, 'each node answers /healthz');
	await landDeadline();
	await repeat(newArchive);
	assert.deepEqual(pages, []);
}

async function refuseSettings(archive: string, limit: string) {
	const config = () => main.sh('cat ~lotus/.poster-node/config.toml');
	const before = await config();
	await writeFile(join(folder, 'typo.json'), JSON.stringify({ poster_settings: ALERTS.replace('"]', ']') }));
	const { outcome, changed, output } = await play(archive, { flags: ['--limit', limit, '-e', `@${folder}/typo.json`] });
	assert.deepEqual({ ...outcome, changed }, { ok: false, restarted: [], changed: ['main'] });
	assert.match(output, /keeps its previous settings.*shared\.toml/);
	assert.deepEqual((await cli('reload')).applied, []);
	assert.equal(await config(), before);
}

/** The machine returns with a second role, whose token is one more secret. */
async function reimage() {
	const member = async () => (await cli('roster show')).peers.find(({ name }) => name === 'gpu');
	await cli('roster set gpu --weight 3 --miners f01000');
	const before = await member();
	await gpu.erase();
	await gpu.boot(`${key}.pub`);
	await wait('it is down', async () => (await cli('nodes')).nodes.some(({ state }) => state === 'down'));
	const token = await main.sh(`cat ${devnet.tokenFile}`);
	secrets.push(token);
	Object.assign(variables.gpu, { poster_roles: 'chain, prover', poster_full_node: `${token}:${devnet.url}` });
	const { outcome } = await play(newArchive, { flags: ['--limit', 'gpu'] });
	assert.deepEqual(outcome, { ok: true, restarted: ['gpu'] });
	assert.deepEqual({ ...(await member()), id: before.id }, { ...before, roles: ['chain', 'prover'] });
	await landDeadline();
}

/** A copy of the new archive, with one more line in the script that starts its program. */
async function repack(name: string, line: string): Promise<string> {
	const archive = join(folder, `${name}.tar.gz`);
	const script = `cd "$0"; tar -xzf "$1"; sed -i "2i $3" poster-node-*/bin/poster-node
		tar -c poster-node-* | gzip -1 >"$2"`;
	await run('sh', '-ec', script, folder, newArchive, archive, line);
	return archive;
}

async function failUpgrade() {
	const broken = await repack('broken', 'test "$1" != start || exit 3');
	assert.deepEqual((await play(broken)).outcome, { ok: false, restarted: ['main'] });
	await landDeadline();
}

/** The next challenge is too close for a safe interval, but no proof needs the nodes. */
async function upgradeWatchers() {
	await cli('mode f01000 shadow --force');
	const options = { hasDeadlines: true, flags: ['-e', 'poster_wait_minutes=0'] };
	const { outcome, waited } = await play(await repack('next', '# another release'), options);
	assert.deepEqual({ ...outcome, waited }, { ok: true, restarted: ['disks', 'gpu', 'main'], waited: [] });
}

/** Mines the changes to the chain, and waits until the mesh has a critical alarm with this code, or no longer has one. */
async function waitForAlarm(code: string, isActive = true) {
	await chainCall('Devnet.Mine', 2, 0);
	await wait(`${code} is ${isActive ? 'raised' : 'cleared'}`, async () => {
		const { incidents } = await cli('alerts');
		return incidents.some((one) => one.code === code && one.severity === 'critical') === isActive;
	});
}

/** A lost sector is the old fault. A fee debt begins during the first restart. */
async function stopAtNewAlarm() {
	await disks.sh('rm /mnt/a/sealed/s-t01000-0');
	await chainCall('Devnet.FaultSectors', 'f01000', [0, 1]);
	await waitForAlarm('sectors-faulty');
	const onRestart = async () => {
		await chainCall('Devnet.SetFeeDebt', 'f01000', `${10n ** 18n}`);
		await waitForAlarm('fee-debt');
	};
	const flags = ['-e', 'fleet_check_retries=1'];
	const first = await play(newArchive, { flags, onRestart });
	// Both chain nodes notify by now, so the order of their names decides.
	assert.deepEqual(first.outcome, { ok: false, restarted: ['gpu'] });
	const repeated = await play(newArchive, { flags });
	assert.deepEqual(repeated.outcome, { ok: false, restarted: [] });
	assert.match(repeated.output, /gpu has a failed check or a critical alarm/);

	await chainCall('Devnet.SetFeeDebt', 'f01000', '0');
	await waitForAlarm('fee-debt', false);
	assert.deepEqual((await play(newArchive)).outcome, { ok: true, restarted: ['disks', 'main'] });
}

Object.assign(process.env, {
	ANSIBLE_SSH_CONTROL_PATH_DIR: folder,
	ANSIBLE_HOME: join(folder, 'ansible'),
	ANSIBLE_PIPELINING: 'true',
	LC_ALL: 'C.UTF-8',
});
try {
	await runSteps({
		'ansible-lint accepts the playbook': lint,
		'start a first node of release 0.17 by hand': startFirstNode,
		'a typo in the first settings leaves its config as it was': () => refuseSettings(oldArchive, 'main'),
		'a failed join shows its advice': failJoin,
		'the playbook installs two more': install,
		'an upgrade waits for each deadline and pages nobody, and a second run changes nothing': upgrade,
		'a typo in the settings stops at the first node, and is undone': () => refuseSettings(newArchive, 'all'),
		'a broken archive stops at the first node, which returns to the previous one': failUpgrade,
		'a reimaged machine rejoins': reimage,
		'a mesh that only watches is upgraded without a wait': upgradeWatchers,
		'a new critical alarm stops each run until it is fixed, and an old one does not': stopAtNewAlarm,
	});
	console.log(landed);
} catch (error) {
	process.exitCode = 1;
	console.error((await readFile(log, 'utf8').catch(() => '')).slice(-8000));
	for (const host of hosts) console.error(await host.sh('journalctl -u poster-node -n 15 | cut -c-400').catch(String));
	console.error(error);
} finally {
	for (const host of hosts) await host.erase();
	await rm(folder, { recursive: true });
	process.exit();
}
