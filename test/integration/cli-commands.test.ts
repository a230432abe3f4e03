import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { nodeId } from '../../src/domain/ids.ts';
import { withoutSender } from '../../src/domain/roster.ts';
import { homePaths, openHome } from '../../src/node/base/home/home.ts';
import { readSigningKey } from '../../src/node/base/home/operator-key-file.ts';
import { withMiner } from '../../src/node/base/membership/roster-changes.ts';
import { loadRoster, signRoster } from '../../src/node/base/membership/roster-file.ts';
import { CLI_MAIN, residentCli as cli } from '../support/cli.ts';
import { FakeControlSource, serveFakeControl } from '../support/fakes/control-source.ts';
import { found, SENDER } from '../support/founder.ts';
import { assertReleasedJson } from '../support/release.ts';
import { until } from '../support/until.ts';
import { holder, item, computeRun as run, view } from '../support/views.ts';

const root = await mkdtemp(join(tmpdir(), 'poster-cli-'));
after(() => rm(root, { recursive: true, force: true }));
let homes = 0;

const address = '/ip4/192.0.2.1/tcp/4101/p2p/12D3KooWBXvQwoQpTCQoSU6VVCpJBZjoxVqPmwwNMjFi2GuFNqn8';
const twice = (option: string, value: string): readonly string[] => [option, value, option, value];
const newHome = (): string => join(root, `home-${homes++}`);

async function madeHome(): Promise<string> {
	const home = newHome();
	await found(home, '--name', 'op');
	return home;
}

/** Serves the control API of a fake node in the home. */
async function fakeNode(
	t: { after(run: () => Promise<void>): void },
	home: string,
): Promise<FakeControlSource & { close(): Promise<void> }> {
	const opened = await openHome(home);
	const source = new FakeControlSource(
		view([item({ holders: [holder()] })]),
		await loadRoster(opened),
		await readSigningKey(opened, {}),
	);
	const server = await serveFakeControl(source, opened.paths.control);
	t.after(() => server.close());
	return Object.assign(source, { close: () => server.close() });
}

test('a mesh grows: init, invite, init --join, roster add, show, remove', async () => {
	const home = await madeHome();
	const joined = newHome();
	const invite = join(root, 'invite.json');
	assert.equal((await cli('roster', 'invite', '--home', home, '--out', invite, '--address', address)).code, 0);
	assert.equal((await stat(invite)).mode & 0o777, 0o600);
	const join_ = await cli('init', '--home', joined, '--join', invite, '--name', 'p1', '--json');
	const { id, rosterAdd } = JSON.parse(join_.stdout);
	assert.equal(await readFile(homePaths(joined).addresses, 'utf8'), `${address}\n`);
	const words = (rosterAdd as string).split(' ').slice(1);
	assert.equal((await cli(...words, '--home', home)).code, 0, 'the printed line works as it is');
	const { stdout } = await cli('roster', 'show', '--home', home, '--json');
	const roster = JSON.parse(stdout);
	assert.equal(roster.version, 2);
	assert.deepEqual(
		roster.peers.find((peer: { id: string }) => peer.id === id),
		{
			id,
			name: 'p1',
			site: 'main',
			weight: 1,
			slots: 1,
			roles: ['prover'],
			miners: [],
		},
	);
	assert.equal((await cli('roster', 'remove', 'p1', '--home', home)).code, 0);
	const shown = await cli('roster', 'show', '--home', home);
	assert.match(shown.stdout, /^Roster version 3 of the mesh on testing\n {2}f01000 sends from f134/);
	assert.doesNotMatch(shown.stdout, /\bp1\b/);
});

/** Invalid invocations, with the expected exit code and stderr. */
const refused: readonly (readonly [args: (home: string) => readonly string[], code: number, names: RegExp])[] = [
	[() => ['clams'], 2, /Did you mean claims\?/],
	[() => ['compute'], 2, /--deadline/],
	[(home) => ['compute', '--home', home, '--deadline', '-1'], 2, /integer from 0/],
	[(home) => ['compute', '--home', home, '--deadline', '1', '--miner', 'f1abc'], 2, /Expected a miner address/],
	[() => ['init', '--home', newHome()], 2, /init found no miner/],
	[() => ['init', '--home', newHome(), '--miner', 'f01000', '--sender', 'f01000'], 2, /Expected an f1 or f3 address/],
	[() => ['init', '--home', newHome(), '--join', join(root, 'none')], 3, /does not exist/],
	[(home) => ['init', '--home', home, '--miner', 'f01000', '--sender', SENDER], 3, /already contains identity\.key/],
	[() => ['init', '--home', newHome(), '--join', root], 3, /is a directory\n.*regular file/],
	[() => ['init', '--home', '', '--miner', 'f01000', '--sender', SENDER], 2, /The path is empty/],
	[() => ['init', '--home', newHome(), ...twice('--miner', 'f01000'), ...twice('--sender', SENDER)], 2, /given twice/],
	[
		() => ['init', '--home', newHome(), '--miner', 'f01000', '--miner', 'f02000', ...twice('--sender', SENDER)],
		2,
		/given twice\n.*Each miner needs its own/,
	],
	[
		(home) => ['roster', 'miner', 'add', 'f02000', '--sender', SENDER, '--home', home],
		3,
		/already the sender for f01000\n.*Each miner needs its own/,
	],
	[(home) => ['start', '--home', home, '--config', '/dev/zero'], 3, /not a regular file\n/],
	[(home) => ['roster', 'network', '', '--home', home], 2, /Expected 1 to 64/],
	[
		(home) => ['roster', 'miner', 'add', 'f01000', '--sender', SENDER, '--home', home],
		3,
		/f01000 is already in the roster\n.*miner sender/,
	],
	[(home) => ['roster', 'miner', 'sender', 'f01000', 'f0100', '--home', home], 2, /Expected an f1 or f3 address/],
	[(home) => ['roster', 'invite', '--home', home, '--out', root, '--address', address], 3, /is a directory\n/],
	[
		() => ['devnet', '--dir', join(root, 'chain'), '--genesis', '/dev/zero'],
		1,
		/not a regular file\n.*embedded-chain\.md/,
	],
	[() => ['start', '--home', newHome()], 3, /is not initialized.*poster-node init.*demo --keep.*devnet/s],
	[(home) => ['start', '--home', home, '--config', '/none'], 3, /does not exist/],
	[(home) => ['start', '--home', home, '--bootstrap', '/ip4/127.0.0.1'], 2, /Expected a multiaddr/],
	[(home) => ['start', '--home', home, '--bootstrap', address.slice(0, -4)], 2, /peer id is incomplete/],
	[
		(home) => ['roster', 'invite', '--home', home, '--out', homePaths(home).operatorKey, '--address', address],
		3,
		/already exists and is not an invitation/,
	],
	[(home) => ['claims', '--home', home], 4, /no running node found in.*\n.*poster-node start/],
	[() => ['claims', '--home', newHome()], 4, /poster-node init.*--bootstrap.*demo --keep.*devnet/s],
	[(home) => ['status', '--home', home], 4, /no running node/],
	[(home) => ['roster', 'remove', 'nobody', '--home', home], 3, /no peer nobody\n.*op/],
	[
		(home) => ['roster', 'add', '--home', home, '--id', 'x', '--name', 'n', '--roles', 'prover'],
		3,
		/not an Ed25519 peer id/,
	],
	[
		(home) => ['roster', 'add', '--home', home, '--id', 'x', '--name', 'n', '--roles', 'provr'],
		2,
		/Expected one of chain,/,
	],
	[(home) => ['roster', 'set', 'op', '--home', home], 2, /no option to change was given\n.*roster set op --slots/],
	[(home) => ['roster', 'set', 'nobody', '--home', home, '--slots', '2'], 3, /no peer nobody\n.*op/],
	[(home) => ['roster', 'set', 'op', '--home', home, '--slots', '65'], 2, /integer from 0 to 64/],
	[(home) => ['roster', 'invite', '--home', home, '--out', join(root, 'x')], 2, /needs a bootstrap address/],
];

test('bad input gives an exit code, a reason and advice, without a stack trace', async () => {
	const home = await madeHome();
	for (const [args, code, names] of refused) {
		const line = args(home);
		const result = await cli(...line);
		assert.equal(result.code, code, `${line.join(' ')}: ${result.stderr}`);
		assert.match(result.stderr, names);
		assert.doesNotMatch(result.stderr, /\n {4}at /, line.join(' '));
		assert.equal(result.stdout, '');
	}
});

test('a closed stdout ends a command quietly', async () => {
	const home = await madeHome();
	const command = `set -o pipefail; "${process.execPath}" "${CLI_MAIN}" roster show --json --home "${home}" | true`;
	const shell = spawn('bash', ['-c', command], { stdio: ['ignore', 'ignore', 'pipe'] });
	const [[code], complaint] = await Promise.all([once(shell, 'close'), text(shell.stderr)]);
	assert.deepEqual([code, complaint], [0, '']);
});

test('fails immediately if the cache directory cannot be created', {
	skip: process.platform !== 'linux',
}, async (t) => {
	const { POSTER_NATIVE: _, ...env } = process.env;
	const devnet = spawn(process.execPath, [CLI_MAIN, 'devnet', '--json', '--dir', join(root, 'no-cache')], {
		env: { ...env, XDG_CACHE_HOME: '/proc/poster' },
	});
	t.after(() => devnet.kill('SIGKILL'));
	const [[code], answer] = await Promise.all([once(devnet, 'close'), text(devnet.stdout)]);
	assert.equal(code, 3);
	assert.equal(JSON.parse(answer).error.code, 'file-io');
});

test('with --json a failure is one JSON object on stdout; with --verbose it shows its stack', async () => {
	const home = newHome();
	const json = await cli('start', '--home', home, '--json');
	assert.equal(JSON.parse(json.stdout).error.code, 'home-missing');
	assert.equal(json.code, 3);
	assert.match((await cli('--verbose', 'start', '--home', home)).stderr, /code: home-missing\n.*\n {4}at /);
});

test('with --json a wrong command line is one JSON object too, and nothing else', async () => {
	const wrong: readonly (readonly [args: readonly string[], message: RegExp, advice: RegExp])[] = [
		[['claims', '--wach', '--json'], /unknown option '--wach'/, /Did you mean --watch/],
		[['compute', '--deadline', 'x', '--json'], /'x' is invalid.*integer/, /--help/],
		[['frobnicate', '--json'], /unknown command 'frobnicate'/, /--help/],
		[['roster', 'add', '--json'], /'--id <peer id>' not specified/, /--help/],
		[['init', '--home', newHome(), '--json'], /init found no miner/, /Example/],
	];
	for (const [args, message, advice] of wrong) {
		const { code, stdout, stderr } = await cli(...args);
		assert.equal(code, 2, args.join(' '));
		assert.equal(stderr, '', args.join(' '));
		const { error } = JSON.parse(stdout);
		assert.equal(error.code, 'usage');
		assert.match(error.message, message);
		assert.match(error.advice, advice);
	}
});

test('a misspelled option, test parameters on mainnet or a world-readable key prevents startup', async () => {
	const home = newHome();
	await cli('init', '--home', home, '--miner', 'f01000', '--sender', SENDER);
	const config = join(home, 'config.toml');
	await writeFile(config, '[provr]\n');
	const misspelt = await cli('start', '--home', home);
	assert.equal(misspelt.code, 3);
	assert.match(misspelt.stderr, /unknown option or section "provr"; did you mean "prover"\?/);
	await writeFile(config, `[proofs]\ntest_parameters = "${root}"\n`);
	assert.match((await cli('start', '--home', home)).stderr, /test_parameters is refused on mainnet/);
	await chmod(join(home, 'identity.key'), 0o644);
	const open = await cli('start', '--home', home);
	assert.equal(open.code, 5);
	assert.match(open.stderr, /chmod 600/);
});

test('a benchmark is refused if the lock directory of a GPU slot is not writable', async () => {
	const home = await madeHome();
	const locks = join(root, 'locks');
	await mkdir(join(locks, 'bellman.gpu.lock'), { recursive: true });
	await writeFile(homePaths(home).config, `[prover]\nslots = [{ kind = "gpu", lock_dir = "${locks}" }]`);
	const { code, stderr } = await cli('bench', 'prove', '--home', home);
	assert.equal(code, 3, stderr);
	assert.match(stderr, /lock_dir: .*bellman\.gpu\.lock cannot be opened\n.*poster-node service --install/);
});

test('a roster of another operator in the home is refused', async () => {
	const home = await madeHome();
	const other = await madeHome();
	await writeFile(homePaths(home).roster, await readFile(homePaths(other).roster));
	const result = await cli('roster', 'show', '--home', home);
	assert.equal(result.code, 5);
	assert.match(result.stderr, /is not signed by the operator/);
});

test("a key that is not the operator's changes nothing", async () => {
	const home = await madeHome();
	const other = await madeHome();
	const { operatorKey, roster } = homePaths(home);
	const before = await readFile(roster);
	await writeFile(operatorKey, await readFile(homePaths(other).operatorKey));
	const result = await cli('roster', 'set', 'op', '--slots', '2', '--home', home);
	assert.equal(result.code, 3, result.stderr);
	assert.match(
		result.stderr,
		/operator\.key is not a usable key: it belongs to 12D3\w+, but the operator of this mesh is 12D3/,
	);
	assert.deepEqual(await readFile(roster), before);
});

test('claims and status ask the running node, and treat a refused token or a dead port as not running', async (t) => {
	const home = await madeHome();
	await fakeNode(t, home);
	const table = await cli('claims', '--home', home);
	assert.match(
		table.stdout,
		/^prover-1 on testing, epoch 120, 1 of 1 other member connected\n\nID +Miner .*\nabababab +f01000 +7 +0 +2349 +prover-2/,
	);
	const report = JSON.parse((await cli('claims', '--home', home, '--json')).stdout);
	assert.equal(report.claims[0].holders[0].name, 'prover-2');
	assert.match((await cli('status', '--home', home)).stdout, /^Node +prover-1/);
	const { control } = homePaths(home);
	const content = JSON.parse(await readFile(control, 'utf8'));
	await writeFile(control, JSON.stringify({ ...content, token: 'wrong' }));
	assert.equal((await cli('claims', '--home', home)).code, 4, 'the node of another home may have the port');
	await writeFile(control, JSON.stringify({ ...content, url: 'http://127.0.0.1:1' }));
	assert.equal((await cli('claims', '--home', home)).code, 4);
});

test('claims --watch reconnects after the node restarts', async (t) => {
	const home = await madeHome();
	const first = await fakeNode(t, home);
	const watch = spawn(process.execPath, [CLI_MAIN, 'claims', '--watch', '--json', '--home', home]);
	t.after(() => watch.kill('SIGKILL'));
	const told = { reports: 0, remarks: '' };
	createInterface({ input: watch.stdout }).on('line', (line) => {
		told.reports += JSON.parse(line).node === 'prover-1' ? 1 : 0;
	});
	watch.stderr.setEncoding('utf8').on('data', (text: string) => {
		told.remarks += text;
	});
	await until('it shows the first node', () => told.reports > 0);
	await first.close();
	await until('it says that it waits', () => told.remarks.includes('Waiting for it to return'));
	const before = told.reports;
	await fakeNode(t, home);
	await until('it shows the second node', () => told.reports > before);
	watch.kill('SIGINT');
	const [code] = await once(watch, 'close');
	assert.equal(code, 0, told.remarks);
});

test("a roster change builds on the running node's roster and is sent there first", async (t) => {
	const home = await madeHome();
	const source = await fakeNode(t, home);
	const before = await readFile(homePaths(home).roster);
	const id = '12D3KooWBXvQwoQpTCQoSU6VVCpJBZjoxVqPmwwNMjFi2GuFNqn8';
	assert.equal(
		(await cli('roster', 'add', '--home', home, '--id', id, '--name', 'x', '--roles', 'chain,prover')).code,
		0,
	);
	assert.equal(source.roster().roster.version, 2);
	// Make the file stale, as after downtime. The running node's version takes precedence.
	await writeFile(homePaths(home).roster, before);
	assert.equal((await cli('roster', 'set', 'op', '--site', 'attic', '--home', home)).code, 0);
	const given = ['--name', 'y', '--site', 'cellar', '--weight', '2', '--slots', '3', '--miners', 'f01000'];
	const set = await cli('roster', 'set', 'x', '--home', home, ...given);
	assert.match(
		set.stdout,
		/^Roster version 4: changed name, site, weight, slots, miners of x\.\nThe running node is publishing it/,
	);
	assert.equal(
		(await cli('roster', 'set', id, '--home', home, '--roles', 'prover,storage', '--miners', 'all')).code,
		0,
	);
	const { version, peers } = source.roster().roster;
	assert.equal(version, 5);
	const changed = { id, name: 'y', site: 'cellar', weight: 2, slots: 3, roles: ['storage', 'prover'], miners: [] };
	assert.deepEqual(
		peers.filter(({ name }) => name !== 'op'),
		[changed],
	);
	assert.equal(peers.find(({ name }) => name === 'op')?.site, 'attic');
	assert.deepEqual(await readFile(homePaths(home).roster), before, 'only the running node writes the file');
});

test('a roster command fails with the way to repeat it if a concurrent edit wins while it runs', async (t) => {
	const home = await madeHome();
	const source = await fakeNode(t, home);
	const base = source.current;
	const key = await readSigningKey(await openHome(home), source.current.roster);
	const accept = source.accept.bind(source);
	source.accept = async (bytes) => {
		const own = await accept(bytes);
		await accept(signRoster(withMiner(withMiner(base.roster, withoutSender(7)), withoutSender(8)), key).bytes);
		return own;
	};
	const { code, stderr } = await cli('roster', 'set', 'op', '--site', 'attic', '--home', home);
	assert.equal(code, 5, stderr);
	assert.match(stderr, /version 3 lacks the change of the member op\n.*roster set 12D3\w+ --site attic/);
});

test('a new operator key never replaces a file, and a spare is not written into the home', async () => {
	const home = await madeHome();
	const { operatorKey } = homePaths(home);
	const before = await readFile(operatorKey);
	for (const [options, exit, pattern] of [
		[[], 3, /never overwritten\n.*add --out FILE/],
		[['--out', join(home, 'spare.key')], 2, /inside the home/],
		[['--out', join(root, 'unmounted', 'spare.key')], 2, /does not exist/],
	]) {
		const { code, stderr } = await cli('roster', 'operator', 'add', 'spare', '--home', home, ...options);
		assert.equal(code, exit, stderr);
		assert.match(stderr, pattern);
	}
	assert.deepEqual([await readFile(operatorKey), (await loadRoster(await openHome(home))).roster.version], [before, 1]);
});

test('compute follows its run, saves the proofs, and fails if a partition is unproven', async (t) => {
	const home = await madeHome();
	const source = await fakeNode(t, home);
	const out = join(root, 'proofs');
	source.runs.set('run-1', run);
	const done = await cli('compute', '--home', home, '--deadline', '7', '--out', out);
	assert.equal(done.code, 0, done.stderr);
	assert.match(done.stdout, /1 of 2 partitions proven/);
	assert.deepEqual(JSON.parse(await readFile(join(out, 'f01000-deadline-7-partition-0.json'), 'utf8')), {
		miner: 'f01000',
		deadline: 7,
		partition: 0,
		randomness: run.randomness,
		proofType: 10,
		skipped: [],
		proof: 'AAAA',
	});
	const asked = source.asked.length;
	const nowhere = await cli('compute', '--home', home, '--deadline', '7', '--out', join(home, 'identity.key'));
	assert.equal(nowhere.code, 3);
	assert.match(nowhere.stderr, /identity\.key.*\n.*a directory is needed/);
	assert.equal(source.asked.length, asked, 'nothing is proven that could not be saved');
	source.runs.set('run-1', { ...run, state: 'failed' });
	assert.equal((await cli('compute', '--home', home, '--deadline', '7')).code, 1);
	source.runs.set('run-1', { ...run, state: 'empty', partitions: [] });
	const empty = await cli('compute', '--home', home, '--deadline', '7', '--partition', '2', '--miner', 'f01000');
	assert.equal(empty.code, 0);
	assert.match(empty.stdout, /has nothing to prove/);
	const refusedRun = await cli('compute', '--home', home, '--deadline', '48');
	assert.equal(refusedRun.code, 1);
	assert.match(refusedRun.stderr, /deadlines are 0 to 47\n {2}Take one\./);
	assert.deepEqual(source.asked.map(({ partition, miner, submit }) => ({ partition, miner, submit }))[2], {
		partition: 2,
		miner: 1000,
		submit: false,
	});
});

test('an interrupted compute cancels its run', async (t) => {
	for (const signal of ['SIGINT', 'SIGTERM'] as const) {
		const home = await madeHome();
		const source = await fakeNode(t, home);
		source.runs.set('run-1', { ...run, state: 'running' });
		const child = spawn(process.execPath, [CLI_MAIN, 'compute', '--home', home, '--deadline', '7'], {
			stdio: ['ignore', 'ignore', 'pipe'],
		});
		t.after(() => child.kill('SIGKILL'));
		const ended = once(child, 'close');
		// The command prints this once the run has started.
		await once(child.stderr, 'data');
		child.kill(signal);
		await until('the run is taken back', () => source.cancelled.includes('run-1'));
		source.runs.set('run-1', { ...run, state: 'cancelled' });
		assert.deepEqual(await ended, [1, null], signal);
	}
});

test('bans are shown, and lifted by name; lifting an unknown ban fails', async (t) => {
	const home = await madeHome();
	const source = await fakeNode(t, home);
	assert.match((await cli('bans', '--home', home)).stdout, /No peers are banned/);
	source.banned = [
		{ peer: source.roster().roster.peers[0]?.id ?? nodeId(''), reason: 'garbage', leftMs: 59_000, times: 1 },
	];
	const shown = await cli('bans', '--home', home, '--json');
	assert.deepEqual(JSON.parse(shown.stdout).bans[0].name, 'op');
	assert.match((await cli('bans', '--home', home)).stdout, /op +garbage +59s +1/);
	const lifted = await cli('bans', 'lift', 'op', '--home', home, '--json');
	assert.equal(lifted.code, 0);
	assertReleasedJson('bans lift', JSON.parse(lifted.stdout));
	assert.deepEqual(source.banned, []);
	const again = await cli('bans', 'lift', 'op', '--home', home);
	assert.equal(again.code, 1);
	assert.match(again.stderr, /op is not banned here/);
});

test('winning-prover returns an error per failed request, and exits on a line without an id', async (t) => {
	const home = await madeHome();
	await fakeNode(t, home);
	const zeros = Array.from({ length: 32 }, () => 0);
	const task = (proof_type: string, ...replicas: readonly object[]) => ({
		miner_id: 1000,
		proof_type,
		replicas,
		seed: zeros,
	});
	const replica = { sector_id: 1, comm_r: zeros };
	const requests = [
		[{ id: 1 }, /expected object/],
		[{ id: 2, task: task('StackedDrgWinning2KiBV1') }, /replicas/],
		[{ id: 3, task: task('StackedDrgWindow2KiBV1_2', replica) }, /expected a WinningPoSt proof type/],
		[{ id: 4, task: task('StackedDrgWinning2KiBV1', replica, replica) }, /replicas/],
		[{ id: 5, task: { ...task('StackedDrgWinning2KiBV1', replica), seed: [300] } }, /seed/],
	] as const;
	const child = spawn(process.execPath, [CLI_MAIN, 'winning-prover', '--home', home]);
	t.after(() => child.kill());
	child.stdin.write(requests.map(([request]) => `${JSON.stringify(request)}\n`).join(''));
	const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
	assert.equal((await lines.next()).value, 'winning_post processor ready');
	for (const [{ id }, why] of requests) {
		const answer = JSON.parse(String((await lines.next()).value));
		assert.deepEqual([answer.id, answer.output], [id, null]);
		assert.match(answer.err_msg, why);
	}
	child.stdin.write('garbage\n');
	const [[code], complaint] = await Promise.all([once(child, 'close'), text(child.stderr)]);
	assert.equal(code, 1);
	assert.match(complaint, /not a Damocles ext-prover request/);
});

test('stop requests a shutdown', async (t) => {
	const home = await madeHome();
	const source = await fakeNode(t, home);
	assert.equal((await cli('stop', '--home', home)).code, 0);
	assert.equal(source.stops, 1);
});

test('the version is that of the package', async () => {
	const { version } = JSON.parse(await readFile(join(import.meta.dirname, '../../package.json'), 'utf8'));
	assert.equal((await cli('version')).stdout, `${version}\n`);
	assert.deepEqual(JSON.parse((await cli('version', '--json')).stdout), { version });
});
