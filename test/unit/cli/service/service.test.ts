import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { checkService } from '../../../../src/cli/doctor/service.ts';
import { EXIT, exitCodeOf } from '../../../../src/cli/process/exit.ts';
import { InstalledUnit, PROGRAM } from '../../../../src/cli/service/installed.ts';
import { needsOf, requiredVariables } from '../../../../src/cli/service/plan.ts';
import { blockedByUnit } from '../../../../src/cli/service/supervisor.ts';
import { unitText } from '../../../../src/cli/service/unit.ts';
import { carriedVariables, withVariables } from '../../../../src/cli/service/variables.ts';
import { parseConfig } from '../../../../src/node/base/config/config.ts';
import { homePaths } from '../../../../src/node/base/home/home.ts';
import { cliWith } from '../../../support/cli.ts';
import { configured, found } from '../../../support/founder.ts';
import { RELEASE_0_12 } from '../../../support/release.ts';
import { fc } from '../../../support/seeded.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

const OWNER = { name: userInfo().username, folder: '/home/sp' };
const GPU = '[prover]\nslots = [{ kind = "gpu", device = 0, lock_dir = "/tmp/lotus" }]\n';

function unitFor(toml: string, home = '/srv/node', changes = {}) {
	const needs = needsOf(parseConfig(toml, join(home, 'config.toml')), home, OWNER);
	return unitText({ name: 'node', user: OWNER.name, program: [PROGRAM], home, ...needs, ...changes });
}

const read = (text: string) => new InstalledUnit('node', text, true);

/** Doctor's findings for a config and the files in the unit directory. */
async function examine(t, toml: string, filesOf: (home: string) => Record<string, string>) {
	const home = temporaryFolder('poster-service-', t);
	const paths = homePaths(home);
	const files = { '../identity.key': '', '../config.toml': toml, 'multi-user.target.wants/node.service': '' };
	for (const [name, text] of Object.entries({ ...files, ...filesOf(home) })) {
		await mkdir(dirname(join(home, 'units', name)), { recursive: true });
		await writeFile(join(home, 'units', name), text);
	}
	const node = { home: { paths }, config: parseConfig(toml, paths.config) };
	const findings = await Array.fromAsync(checkService(node, paths.config, join(home, 'units')));
	return findings.map(({ status, message }) => `${status}: ${message.replace('node.service ', '')}`);
}

test('the unit makes writable what the config writes to, and depends on no storage', () => {
	const text = unitFor(`${GPU}[storage]\npaths = ["/mnt/sectors"]\n[spool]\npath = "/run/spool"
		[proofs]\nparams = "/srv/params"\nfetch_on_start = true\n[native]\ngpu_backend = "opencl"`);
	assert.deepEqual(read(text).words('ReadWritePaths'), [
		...['/srv/node', '-/srv/params', '-/run/spool', '-/tmp/lotus', '-/home/sp/.rust-gpu-tools'],
	]);
	assert.doesNotMatch(text, /sectors/);
	assert.deepEqual(text.match(/(?<=setpriv .* mkdir -p .*" \S+ ).*/g), ['/run/spool']);
	assert.deepEqual(read(unitFor('[proofs]\nparams = "/srv/params"')).words('ReadWritePaths'), ['/srv/node']);
});

test('only a node that may use a GPU sees devices and loads the kernel module', () => {
	for (const [toml, gpu] of [
		['[prover]', false],
		[GPU, true],
		['[prover]\nexternal = [{ bin = "/opt/prover" }]', true],
	]) {
		assert.equal(/^ExecStartPre=-\+.*nvidia-modprobe -c 0 -u$/m.test(unitFor(toml)), gpu);
		assert.equal(/^(PrivateDevices|ProtectClock)=/m.test(unitFor(toml)), !gpu);
	}
});

test('paths are escaped for systemd and read back', () => {
	const home = '/srv/50% of "$it"';
	const text = unitFor('', home);
	assert.ok(text.includes('start --home "/srv/50%% of \\"$$it\\""\n'));
	assert.ok(text.includes('ReadWritePaths="/srv/50%% of \\"$it\\""\n'));
	assert.equal(read(text).path('--home'), home);
	assert.equal(read('ExecStart=poster-node start \\\n --home=/srv/node/').path('--home'), '/srv/node');
});

test('no value adds a line to the unit, or joins two', async () => {
	// As systemd splits a file: NUL and CR also end a line, and a final backslash continues it.
	const keysOf = (changes: object): string[] =>
		unitFor(GPU, '/srv/node', changes)
			.replaceAll('\\\n', ' ')
			.split(/[\0\r\n]/)
			.map((line) => line.split('=')[0]);
	const places = (text: string): object[] => [
		...['name', 'user', 'home', 'config'].map((key) => ({ [key]: text })),
		...['mounted', 'own', 'hidden', 'runtime'].map((key) => ({ view: { mounted: ['/root/a'], [key]: [text] } })),
		{ program: [text] },
		{ writable: [{ path: `/tmp/${text}`, use: 'spool' }] },
	];
	const usual = places('a').map(keysOf);
	const unit = fc.constantFrom('User=0', ...'\0\n\r\t\u0085\u2028\\"\' #;%$:/a'.split(''));
	const keepsLines = fc.property(fc.string({ unit, maxLength: 4 }), (text) => {
		for (const [index, changes] of places(text).entries()) {
			try {
				assert.deepEqual(keysOf(changes), usual[index]);
			} catch (error) {
				if (error.code !== 'config-invalid' || !/\p{Cc}|\\$/u.test(text)) throw error;
			}
		}
	});
	await fc.assert(keepsLines, { numRuns: 200 });
});

test('a unit is read back with the lines that systemd sees', () => {
	const path = '/tmp/a\u2028Environment=FORGED=1\u2028';
	assert.equal(read(unitFor('', '/srv/node', { writable: [{ path, use: 'spool' }] })).variables().FORGED, undefined);
});

test('the unit of release 0.12 still tells which directories it shows', async () => {
	const unit = read(await readFile(join(RELEASE_0_12.dir, 'poster-node.service'), 'utf8'));
	assert.deepEqual(unit.mounted(), ['/home/lotus/raid', '/home/lotus/.lotusminer']);
});

test('the config names the variables that it needs', async (t) => {
	const file = join(temporaryFolder('poster-service-', t), 'config.toml');
	for (const [toml, names] of [
		['[chain]\nurl = "http://127.0.0.1:1234"', []],
		['[chain]\n[lotus_worker]', ['FULLNODE_API_INFO', 'MINER_API_INFO']],
		['[lotus_worker]\napi_info = ["$A", "$B"]\n[storage]\nproxy = "$A"', ['A', 'B']],
		['[[miner_software]]\napi = ["$A"]\nfull_nodes = "$B"', ['A', 'B']],
		['[prover]\nexternal = [{ bin = "/opt/prover", args = ["$A"] }]', []],
		['[remote_vanilla]\n[storage]\ncurio_secret_file = "secret"', []],
	]) {
		await writeFile(file, toml);
		assert.deepEqual(await requiredVariables(file), names, toml);
	}
});

test("the environment file keeps the operator's lines, and does not pin an archive's worker", () => {
	const env = { A: 'new', OTHER: 'x', https_proxy: 'proxy:1', POSTER_NATIVE: join(dirname(PROGRAM), 'poster-native') };
	const text = withVariables('# Mine\nA=old\nB=kept\n', carriedVariables(['A', 'B', 'constructor'], env));
	assert.equal(text, "# Mine\nB=kept\nA='new'\nhttps_proxy='proxy:1'\n");
	assert.throws(() => withVariables('', { A: 'secret\nB=1' }), { message: 'A contains a quote or a line break' });
});

test('doctor is silent without a unit for this home, and content with a fitting one', async (t) => {
	assert.deepEqual(await examine(t, GPU, () => ({ 'node.service': unitFor(GPU) })), []);
	assert.deepEqual(await examine(t, GPU, (home) => ({ 'node.service': unitFor(GPU, home) })), ['ok: fits the config']);
});

test('doctor names each difference between the unit and the config', async (t) => {
	const toml = `${GPU}[lotus_worker]\n[proofs]\nparams = "/srv/none"\nfetch_on_start = true`;
	const old = (home) => ({ 'node.service': unitFor('', home, { user: 'other', program: ['/opt/gone/poster-node'] }) });
	assert.deepEqual(await examine(t, toml, old), [
		`fail: runs as other, but the home belongs to ${OWNER.name}`,
		'fail: starts /opt/gone/poster-node, which does not exist',
		'fail: does not let the node write its parameters to /srv/none',
		'fail: does not let the node write its GPU locks to /tmp/lotus',
		'fail: hides the GPUs from the node',
		'fail: does not set MINER_API_INFO, which the config needs',
	]);
});

test('doctor follows drop-ins', async (t) => {
	for (const line of ['ReadWritePaths=/mnt', 'ProtectSystem=full']) {
		const files = (home) => ({ 'node.service': unitFor('', home), 'node.service.d/override.conf': line });
		assert.deepEqual(await examine(t, '[spool]\npath = "/mnt/spool"', files), ['ok: fits the config']);
	}
});

test('a directory that the unit keeps read-only ends the restarts, but one that may be mounted later does not', () => {
	const unit = read(unitFor('[spool]\npath = "/mnt/fast/spool"'));
	const failure = (path: string, code = 'EROFS') =>
		new Error('start', { cause: Object.assign(new Error(), { code, path }) });
	const error = blockedByUnit(failure('/srv/params/lock'), '/srv/node', unit);
	assert.equal(exitCodeOf(error), EXIT.home);
	assert.match(
		error.advice,
		/sudo (POSTER_NODEJS=\S+ )?\S+poster-node service --install --home \/srv\/node`, then `sudo systemctl restart node`/,
	);
	for (const other of [failure('/mnt/fast'), failure('/srv/node/store'), failure('/srv/params', 'ENOSPC')]) {
		assert.equal(blockedByUnit(other, '/srv/node', unit), undefined);
	}
});

test('`service` prints a unit without the token, and the command that installs it', async (t) => {
	const home = join(temporaryFolder('poster-service-', t), 'home');
	await found(home);
	await configured(home, '[chain]\n');
	const env = { FULLNODE_API_INFO: 'aaaa.bbbb.cccc:/ip4/127.0.0.1/tcp/1234/http' };
	const { code, stdout, stderr } = await cliWith(env, 'service', '--home', home, '--name', 'second');
	assert.equal(code, 0, stderr);
	assert.deepEqual(read(stdout).words('ExecStart'), [PROGRAM, 'start', '--home', home]);
	assert.deepEqual(read(stdout).words('User'), [OWNER.name]);
	assert.equal(read(stdout).variables().POSTER_NODEJS, process.execPath);
	assert.match(
		stderr,
		/sudo --preserve-env=FULLNODE_API_INFO\S* (POSTER_NODEJS=\S+ )?\S+poster-node service --install --home \S+ --name second/,
	);
	assert.doesNotMatch(stdout + stderr, /bbbb/);
});
