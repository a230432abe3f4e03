/** `init` finds the program that proves each miner, records it, and saves no more power than the node needs. */
import assert from 'node:assert/strict';
import { appendFile, mkdir, mkdtemp, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parse } from 'smol-toml';
import { SOCKETS } from '../../../../../src/io/chain/lotus-chain.ts';
import { loadConfig, parseConfig } from '../../../../../src/node/base/config/config.ts';
import { openHome } from '../../../../../src/node/base/home/home.ts';
import { loadRoster } from '../../../../../src/node/base/membership/roster-file.ts';
import { probeProgram } from '../../../../../src/node/monitoring/observations/miner-software/probes/probe.ts';
import { checkSoftware } from '../../../../../src/node/operations/doctor/software.ts';
import { residentCliWith } from '../../../../support/cli.ts';
import { dispatch, jsonServer } from '../../../../support/fakes/json-server.ts';
import { SENDER } from '../../../../support/founder.ts';
import { recordedResult } from '../../../../support/lotus-replay.ts';
import { startCurio } from '../../../../support/programs/curio/real/cluster.ts';
import { ADMIN_TOKEN, fakeLotusMiner } from '../../../../support/programs/lotus/api.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

/** A machine with its own files and process list, and a shell in which no variable names a repo. */
async function openMachine(t: TestContext) {
	const root = temporaryFolder('poster-software-', t);
	const at = (path: string) => join(root, path);
	const write = async (files: Record<string, string>) => {
		for (const [path, text] of Object.entries(files)) {
			await mkdir(dirname(at(path)), { recursive: true });
			await writeFile(at(path), text, { mode: 0o600 });
		}
	};
	let pid = 0;
	/** A process without `variables` belongs to another user. */
	const listProcess = async (command: string, variables?: string[]) => {
		const folder = `proc/${++pid}`;
		const words = command.split(' ');
		await write({ [`${folder}/comm`]: `${words[0].slice(0, 15)}\n`, [`${folder}/cmdline`]: words.join('\0') });
		if (variables === undefined) return;
		await write({ [`${folder}/environ`]: variables.join('\0') });
		await symlink(root, at(`${folder}/cwd`));
	};
	const unset = { LOTUS_PATH: '', LOTUS_MINER_PATH: '', CURIO_REPO_PATH: '', DAMOCLES_PATH: '' };
	const env = { ...unset, HOME: root, POSTER_PROC: at('proc'), FIL_PROOFS_PARAMETER_CACHE: at('params') };
	const run = async (...args: string[]) => JSON.parse((await residentCliWith(env, ...args, '--json')).stdout);
	const init = async (...flags: string[]) => {
		const home = await mkdtemp(at('home-'));
		const report = await run('init', '--home', home, '--listen', '127.0.0.1:0', ...flags);
		assert.equal(report.error, undefined);
		const files: Record<string, string> = {};
		for (const entry of await readdir(home, { withFileTypes: true })) {
			if (entry.isFile()) files[entry.name] = await readFile(join(home, entry.name), 'latin1');
		}
		const config = JSON.parse(JSON.stringify(parse(files['config.toml'])));
		return { home, files, config, notes: report.notes.join('\n'), saved: Object.values(files).join() };
	};
	const disk = async (name: string, sector: string) => {
		await write({ [`${name}/sealed/${sector}`]: 'x'.repeat(2048), [`${name}/cache/${sector}/p_aux`]: '' });
		return at(name);
	};
	return { at, write, listProcess, run, init, disk };
}

type Machine = Awaited<ReturnType<typeof openMachine>>;

/** Lotus answers reads without a token. Venus needs one. */
async function openFullNode(t: TestContext, token?: string): Promise<string> {
	const methods = {
		ChainHead: () => recordedResult('000'),
		StateNetworkName: () => 'calibrationnet',
		StateMinerInfo: (_miner, _at) => recordedResult('026'),
	};
	const server = await jsonServer((call, { headers }) =>
		token === undefined || headers.authorization === `Bearer ${token}`
			? dispatch('Filecoin', methods, call)
			: { status: 401, text: '' },
	);
	t.after(server.close);
	return `${server.url}/rpc/v1`;
}

/** Returns the address of the API. */
async function openLotusMiner(t: TestContext, { write }: Machine, repo: string, address = 't01002'): Promise<string> {
	const miner = await fakeLotusMiner();
	t.after(miner.close);
	Object.assign(miner.methods, { ActorAddress: () => address, ActorSectorSize: (_miner) => 2048 });
	const { href } = miner.target;
	await write({ [`${repo}/config.toml`]: '[Sealing]', [`${repo}/api`]: href, [`${repo}/token`]: ADMIN_TOKEN });
	return href;
}

/** Each of its two machines stores the sector of another miner. The first one runs on `machine`, as root. */
async function openCurio(t: TestContext, machine: Machine) {
	const disks = [await machine.disk('near', 's-t01001-1'), await machine.disk('far', 's-t01002-1')];
	const curio = await startCurio(t, { miners: [1001, 1002], machines: disks.map((disk) => ({ storage: [disk] })) });
	await machine.listProcess(`curio run --listen ${curio.machines[0].hostPort.replace('127.0.0.1', '0.0.0.0')}`);
	return { ...curio, disks, urls: curio.machines.map(({ url }) => `${url}/rpc/v0`) };
}

for (const [how, command, variables] of [
	['flags', 'lotus-miner --repo ROOT/srv/lotus --miner-repo=ROOT/srv/miner run', undefined],
	['relative flags', 'lotus-miner -repo srv/lotus --miner-repo ~/miner run', ['HOME=ROOT/srv']],
	['unit', 'lotus-miner run', ['LOTUS_PATH=ROOT/srv/lotus', 'LOTUS_MINER_PATH=ROOT/srv/miner']],
	['FULLNODE_API_INFO', 'lotus-miner run', ['FULLNODE_API_INFO=DAEMON', 'LOTUS_MINER_PATH=ROOT/srv/miner']],
] as const) {
	test(`a lotus-miner and its daemon are found by its ${how}, and recorded without a token`, async (t) => {
		const machine = await openMachine(t);
		const daemon = await openFullNode(t);
		const api = await openLotusMiner(t, machine, 'srv/miner');
		await machine.write({ 'srv/lotus/api': daemon, '.lotusminer/config.toml': '[Sealing]' });
		const fill = (text: string) => text.replaceAll('ROOT', machine.at('')).replace('DAEMON', daemon);
		await machine.listProcess(fill(command), variables?.map(fill));
		const { config, saved } = await machine.init('--roles', 'chain');
		assert.equal(config.chain.url, daemon);
		assert.deepEqual(config.miner_software, [
			{
				program: 'lotus',
				miners: ['f01002'],
				api: [{ url: api }],
				full_nodes: [{ url: daemon }],
				repo: machine.at('srv/miner'),
			},
		]);
		assert.ok(!saved.includes(ADMIN_TOKEN));
	});
}

test('a lotus-miner is recognized whichever sections its config has, and a worker is not taken for one', async (t) => {
	const machine = await openMachine(t);
	const flags = ['--full-node', await openFullNode(t), '--miner', 'f01002', '--from'];
	const stores = JSON.stringify({ StoragePaths: [{ Path: await machine.disk('disk', 's-t01002-1') }] });
	for (const [repo, files, isMiner] of [
		['fees', { 'config.toml': '[Fees]' }, true],
		['empty', { 'config.toml': '', 'journal/log': '', 'datastore/metadata': '' }, true],
		['worker', { 'config.toml': '# Default config:', 'datastore/metadata': '' }, false],
	] as const) {
		await openLotusMiner(t, machine, repo);
		for (const [name, text] of Object.entries({ ...files, 'storage.json': stores })) {
			await machine.write({ [`${repo}/${name}`]: text });
		}
		const { config } = await machine.init(...flags, machine.at(repo));
		assert.equal(config.miner_software?.[0].repo, isMiner ? machine.at(repo) : undefined, repo);
	}
	// The address in a worker's repo is its own, which knows none of the miner's methods.
	await machine.write({ 'worker/api': '/ip4/127.0.0.1/tcp/1/http' });
	const { notes } = await machine.init(...flags.toSpliced(2, 2), machine.at('worker'));
	assert.doesNotMatch(notes, /Skipped/);
});

test('--wallet refuses a file that is no key, or the key of another address', async (t) => {
	const machine = await openMachine(t);
	const PrivateKey = Buffer.alloc(32, 1).toString('base64');
	const key = Buffer.from(JSON.stringify({ Type: 'secp256k1', PrivateKey })).toString('hex');
	const init = async (text, sender) => {
		await machine.write({ wallet: text });
		const signing = ['--sender', sender, '--wallet', machine.at('wallet')];
		const flags = ['--full-node', await openFullNode(t), '--miner', 'f01002', ...signing];
		return (await machine.run('init', '--home', machine.at('home'), ...flags)).error?.message;
	};
	assert.match(await init('notes', SENDER), /is not usable as a key file/);
	const [, address] = /holds the key of (f1\w+), which is no --sender/.exec(await init(key, SENDER));
	assert.equal(await init(key, address), undefined);
});

test("each lotus-miner's entry has its own daemon, whichever full node the mesh uses", async (t) => {
	const machine = await openMachine(t);
	const wanted = [];
	for (const miner of ['f01001', 'f01002']) {
		const daemon = await openFullNode(t);
		const api = await openLotusMiner(t, machine, miner, miner);
		await machine.listProcess(`lotus-miner --miner-repo ${miner} run`, [`FULLNODE_API_INFO=${daemon}`]);
		wanted.push({ miners: [miner], api: [{ url: api }], full_nodes: [{ url: daemon }] });
	}
	assert.match((await machine.init()).notes, /Skipped the lotus-miner that runs in \S+f01002\. .*--from/);
	const flags = ['--full-node', await openFullNode(t), '--from', machine.at('f01001'), machine.at('f01002')];
	for (const adapter of [[], ['--attach', 'lotus']])
		assert.partialDeepStrictEqual((await machine.init(...adapter, ...flags)).config.miner_software, wanted);
});

test("Damocles' entry has the running manager's address, and the token that Venus needs", async (t) => {
	const machine = await openMachine(t);
	const venus = await openFullNode(t, 'venus-token');
	await machine.write({
		'srv/sector-manager.cfg': `[Common.API]\nChain = "${venus}"\nToken = "venus-token"\n[[Miners]]\nActor = 1001`,
	});
	const stopped = await machine.init('--from', machine.at('srv'));
	assert.deepEqual(stopped.config.miner_software[0].api, []);
	assert.match(stopped.notes, /add its address to miner_software.api/);

	await machine.listProcess(`damocles-manager --home ${machine.at('srv')} daemon run --listen :1790 --poster`, []);
	await machine.write({ given: 'venus-token' });
	const { config } = await machine.init('--token-file', machine.at('given'));
	assert.deepEqual(config.miner_software, [
		{
			program: 'damocles',
			miners: ['f01001'],
			api: [{ url: 'http://127.0.0.1:1790/rpc/v0' }],
			full_nodes: [{ url: venus, token_file: 'chain-token' }],
			config_file: machine.at('srv/sector-manager.cfg'),
		},
	]);
});

for (const [how, poster, ...variables] of [
	['share a home', '--home ROOT/.damocles-manager daemon run'],
	['share a config', '--home ROOT/empty daemon run --conf-dir ROOT/.damocles-manager'],
	['have a home each', '--home ROOT/poster daemon run'],
	['have a config each', 'daemon run', 'DAMOCLES_CONF_DIR=ROOT/poster', 'DAMOCLES_PATH=ROOT/.damocles-manager'],
	['have a home each, one of an older release', 'daemon run', 'HOME=ROOT/old'],
]) {
	test(`of two Damocles managers that ${how}, the one with --poster is probed and attached`, async (t) => {
		const machine = await openMachine(t);
		const settings = `[Common.API]\nChain = "${await openFullNode(t)}"\n[[Miners]]\nActor = 1001`;
		const homes = ['.damocles-manager', 'poster', 'old/.venus-sector-manager'];
		for (const home of homes) await machine.write({ [`${home}/sector-manager.cfg`]: settings });
		// The ext-provers of the other manager say nothing about the poster.
		if (how.includes('each')) await machine.write({ '.damocles-manager/ext-prover.cfg': '[[WinPost]]' });
		await machine.listProcess('damocles-manager daemon run --miner --poster=false', [`HOME=${machine.at('')}`]);
		await machine.listProcess(
			`damocles-manager ${poster.replaceAll('ROOT', machine.at(''))} --poster --listen :2789`,
			variables.map((one) => one.replace('ROOT', machine.at(''))),
		);
		const { config } = await machine.init('--attach', 'damocles');
		assert.deepEqual(config.damocles_worker.managers, ['http://127.0.0.1:2789/rpc/v0']);
		assert.deepEqual(
			config.miner_software.map(({ api }) => api),
			[[{ url: 'http://127.0.0.1:2789/rpc/v0' }]],
		);
	});
}

test('a flag wins over the running Curio, and that wins over a saved layer', async (t) => {
	const machine = await openMachine(t);
	const [saved, running, given] = [await openFullNode(t), await openFullNode(t), await openFullNode(t)];
	const [curio] = (await startCurio(t, { miners: [1001, 1002], machines: [{}] })).machines;
	await machine.listProcess(`curio run --listen ${curio.hostPort}`, [`FULLNODE_API_INFO=${running}`]);
	await machine.write({
		'base.toml': `[Apis]\nChainApiInfo = ["${saved}"]\n[[Addresses]]\nMinerAddresses = ["f01001", "f01003"]`,
		'others.txt': 'f01004',
	});
	const taken = async (...flags: string[]) => {
		const { home, config, notes } = await machine.init('--from', machine.at('base.toml'), ...flags);
		const { roster } = await loadRoster(await openHome(home));
		return [
			roster.miners.map(({ miner }) => miner).sort((a, b) => a - b),
			config.chain.url,
			/Skipped f01003, which/.test(notes),
		];
	};
	assert.deepEqual(await taken(), [[1001, 1002], running, true]);
	assert.deepEqual(await taken(machine.at('others.txt')), [[1001, 1002, 1004], running, true]);
	assert.deepEqual(await taken('--miner', 'f01003', '--full-node', given), [[1003], given, false]);
});

test("the running lotus-miner's daemon wins over a repo at the usual place", async (t) => {
	const machine = await openMachine(t);
	const daemon = await openFullNode(t);
	await openLotusMiner(t, machine, '.lotusminer');
	await machine.write({ '.lotus/api': await openFullNode(t) });
	await machine.listProcess('lotus-miner run', [`HOME=${machine.at('')}`, `FULLNODE_API_INFO=${daemon}`]);
	assert.equal((await machine.init('--roles', 'chain')).config.chain.url, daemon);
});

test('a full node behind a Sophon gateway passes the probe, and a refused token is no outage', async (t) => {
	const gateway = await jsonServer((call, { headers, url }) => {
		if (headers.authorization !== 'Bearer good') return { status: 401, text: '' };
		const isForwarded = headers['x-venus-api-namespace'] === 'v1.FullNode' && url === '/rpc/v1';
		return dispatch('Filecoin', isForwarded ? { ChainHead: () => ({ Height: 7 }) } : {}, call);
	});
	t.after(gateway.close);
	const probe = async (token: string) => {
		const record = { program: 'damocles', miners: [1001], api: [], fullNodes: [`${token}:${gateway.url}`] };
		return (await probeProgram(record, SOCKETS, t.signal)).fullNodes[0];
	};
	assert.equal((await probe('good')).height, 7);
	assert.equal((await probe('wrong')).isRefusing, true);
});

test("Curio's entry lists every machine, and the home gets tokens instead of its secret", async (t) => {
	const machine = await openMachine(t);
	const curio = await openCurio(t, machine);
	const { config, files, saved, notes } = await machine.init('--from', curio.layerFile);
	const api = curio.urls.map((url) => ({ url, token_file: 'miner-read-token' }));
	assert.deepEqual(config.miner_software, [
		{ program: 'curio', miners: ['f01001', 'f01002'], api, full_nodes: [], max_fee_fil: '5 FIL' },
	]);
	assert.deepEqual(config.storage, {
		paths: [curio.disks[0]],
		proxy: [{ url: curio.urls[0], token_file: 'miner-token' }],
	});
	assert.equal(files['miner-read-token'].trim(), curio.token('read'));
	assert.equal(files['miner-token'].trim(), curio.token('admin'));
	for (const encoding of ['base64', 'hex', 'latin1'] as const)
		assert.ok(!(saved + notes).includes(curio.secret.toString(encoding)));
	assert.match(notes, /admin token .* storage\.proxy.*removal of sectors.*miner-read-token can only read/s);
	assert.doesNotMatch(notes, /not watched/);

	const attached = await machine.init('--attach', 'curio', '--from', curio.layerFile);
	assert.deepEqual(attached.config.miner_software[0].api, api);
});

test("Curio's entry lists all 300 machines of a large cluster, and the node accepts it", async (t) => {
	const machine = await openMachine(t);
	const { machines, layerFile } = await startCurio(t, { miners: [1001], machines: Array(300).fill({}) });
	await machine.listProcess(`curio run --listen ${machines[0].hostPort}`);
	const { config, home } = await machine.init('--from', layerFile);
	assert.equal(config.miner_software[0].api.length, machines.length);
	await loadConfig(join(home, 'config.toml'));
});

test('a node that reads nothing through Curio gets no admin token', async (t) => {
	const machine = await openMachine(t);
	const curio = await openCurio(t, machine);
	for (const flags of [
		['--storage', curio.disks.join()],
		['--roles', 'prover'],
		['--miner', 'f01001'],
	]) {
		const { saved } = await machine.init(...flags, '--from', curio.layerFile);
		assert.ok(saved.includes(curio.token('read')) && !saved.includes(curio.token('admin')), flags[0]);
	}
});

test('the repo that a move to Curio left behind does not count as the miner software', async (t) => {
	const machine = await openMachine(t);
	await openCurio(t, machine);
	await machine.write({ '.lotusminer/config.toml': '[Sealing]', '.lotus/api': await openFullNode(t) });
	for (const command of ['evaluate', 'init'])
		assert.match(
			(await machine.run(command)).error.advice,
			/install -m 600 .* curio config get base\) > base.toml`.* --from base.toml/,
		);
	const { config } = await machine.init('--miner', 'f01001');
	assert.deepEqual(
		config.miner_software.map(({ program }) => program),
		['curio'],
	);
});

test('evaluate needs no layer beside a Curio with one machine', async (t) => {
	const machine = await openMachine(t);
	const [curio] = (await startCurio(t, { miners: [1001], machines: [{}] })).machines;
	await machine.listProcess(`curio run --listen ${curio.hostPort}`);
	assert.match((await machine.run('evaluate')).error.message, /found no full node/, 'it goes on to the next check');
});

test('init says that the storage of a Curio whose machines name no store is not watched', async (t) => {
	const machine = await openMachine(t);
	const curio = await startCurio(t, { miners: [1001], machines: [{}, {}] });
	await machine.listProcess(`curio run --listen ${curio.machines[0].hostPort}`);
	assert.match((await machine.init('--from', curio.layerFile)).notes, /Curio's storage is not watched/);
});

for (const proof of ['WindowPoSt', 'WinningPoSt']) {
	test(`init says that the ${proof} worker which a lotus-miner needs is not watched`, async (t) => {
		const machine = await openMachine(t);
		await machine.write({ 'repo/config.toml': `[Proving]\nDisableBuiltin${proof} = true` });
		const { notes } = await machine.init('--from', machine.at('repo'), '--miner', 'f01001');
		assert.match(notes, new RegExp(`DisableBuiltin${proof}.*not watched`));
	});
}

test('a Curio that cannot be asked is named with the reason, and no address is guessed', async (t) => {
	const machine = await openMachine(t);
	const curio = await startCurio(t, { miners: [1001], machines: [{}, {}] });
	const [near, far] = curio.machines;
	const check = async (layer: string, apis: number, note: RegExp) => {
		const { config, notes } = await machine.init('--from', layer);
		assert.equal(config.miner_software[0].api.length, apis);
		assert.match(notes, note);
	};
	await check(curio.layerFile, 0, /no Curio runs on this machine.*export CURIO_LISTEN=.*--preserve-env/);
	await machine.listProcess('curio run', [`CURIO_LISTEN=${near.hostPort}`]);
	const other = await startCurio(t, { miners: [1001], machines: [] });
	await check(other.layerFile, 0, /refused the token.*StorageRPCSecret/);
	await far.kill();
	await check(curio.layerFile, 1, new RegExp(`does not answer at ${far.hostPort}`));
	curio.database.isRunning = false;
	await check(curio.layerFile, 0, /Info failed/);
});

test('the empty file that a failed `curio config get` leaves is named as such', async (t) => {
	const machine = await openMachine(t);
	await machine.write({ 'base.toml': '' });
	const { error } = await machine.run('evaluate', '--from', machine.at('base.toml'));
	assert.match(`${error.message} ${error.advice}`, /base\.toml is empty .*curio\.env.*; curio config get base/);
});

test('doctor gives a home without an entry one to paste, and then probes what it names', async (t) => {
	const machine = await openMachine(t);
	const fullNode = await openFullNode(t);
	const created = await machine.init('--miner', 'f01001', '--full-node', fullNode);
	assert.match(created.notes, /Found no program that proves f01001/);
	const home = await openHome(created.home);
	const { roster } = await loadRoster(home);
	const onlyFinding = async () => {
		const node = { home, roster, config: await loadConfig(home.paths.config), isStopped: true };
		const findings = await Array.fromAsync(checkSoftware(node, SOCKETS));
		assert.equal(findings.length, 1);
		return findings[0];
	};
	const { status, fix } = await onlyFinding();
	assert.equal(status, 'skip', 'a warning would fail `doctor --strict` after an upgrade');

	const [curio] = (await startCurio(t, { miners: [1001], machines: [{}] })).machines;
	const entry = fix
		.slice(fix.indexOf('\n'))
		.replace('lotus', 'curio')
		.replace('http://HOST:2345', curio.url)
		.replace('http://HOST:1234', fullNode);
	assert.doesNotMatch(entry, /^[^#\n]*HOST/m);
	await appendFile(home.paths.config, entry);
	assert.equal((await onlyFinding()).status, 'ok');
	await curio.kill();
	const dead = await onlyFinding();
	assert.equal(dead.status, 'warn');
	assert.ok(dead.fix.includes(`Start Curio on ${curio.hostPort}`));
});

test("doctor's entry for an attached Curio names Curio and all its miners", async (t) => {
	const machine = await openMachine(t);
	const created = await machine.init('--miner', 'f01001,f01002', '--full-node', await openFullNode(t));
	const home = await openHome(created.home);
	const { roster } = await loadRoster(home);
	const config = parseConfig(`${created.files['config.toml']}\n[curio]\nlisten = "127.0.0.1:9820"`, home.paths.config);
	const [{ fix }] = await Array.fromAsync(checkSoftware({ home, roster, config }, SOCKETS));
	assert.match(fix, /program = "curio"\nminers = \["f01001", "f01002"\]\napi = \["http:\/\/HOST:12300"\]/);
});

test('a first node fetches a missing verifying key at its start, but never the 61 GB of a prover', async (t) => {
	const machine = await openMachine(t);
	const flags = ['--miner', 'f01001', '--full-node', await openFullNode(t), '--roles'];
	assert.equal((await machine.init(...flags, 'chain')).config.proofs.fetch_on_start, true);
	assert.equal((await machine.init(...flags, 'chain,prover')).config.proofs.fetch_on_start, undefined);
});
