/** Discovery from repos on disk, and from a server with the recorded answers of Lotus. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { appendFile, mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { startConfig } from '../../../../../src/cli/commands/start.ts';
import { ROLES, withoutSender } from '../../../../../src/domain/roster.ts';
import { configuredRoles, loadConfig, parseConfig } from '../../../../../src/node/base/config/config.ts';
import { readToken } from '../../../../../src/node/base/config/load/token-file.ts';
import { lotusWorkerMiners } from '../../../../../src/node/base/config/reload/live-targets.ts';
import { draftConfig } from '../../../../../src/node/setup/discovery/draft.ts';
import { saveConfig } from '../../../../../src/node/setup/discovery/save-config.ts';
import { surveyChain, surveyMachine, surveyMiner } from '../../../../../src/node/setup/discovery/survey.ts';
import { cliWith, NOTHING_TO_DISCOVER } from '../../../../support/cli.ts';
import { installSmi } from '../../../../support/fakes/nvidia-smi.ts';
import { SENDER } from '../../../../support/founder.ts';
import { recordedResult } from '../../../../support/lotus-replay.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const TOKEN = 'eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJBbGxvdyI6WyJyZWFkIl19.s3cret';
const READ_TOKEN = `${TOKEN}-read`;
const root = temporaryFolder('poster-discovery-');
const at = (path) => join(root, path);
const answers = {
	'/rpc/v1 Filecoin.StateNetworkName': 'calibrationnet',
	'/rpc/v1 Filecoin.StateMinerInfo': recordedResult('026'),
	'/rpc/v0 Filecoin.ActorAddress': 't01234',
	'/rpc/v0 Filecoin.ActorSectorSize': 2048,
	'/rpc/v0 Filecoin.StorageLocal': { a: at('disk'), b: at('elsewhere') },
};
async function respond(request, response) {
	if (request.url === '/down') return void request.socket.destroy();
	const token = request.headers.authorization?.replace('Bearer ', '');
	if (token !== TOKEN && token !== READ_TOKEN) return void response.writeHead(401).end();
	const { id, method, params } = await json(request);
	if (token === READ_TOKEN && method === 'Filecoin.StorageLocal') {
		const message = "missing permission to invoke 'StorageLocal' (need 'admin')";
		return void response.end(JSON.stringify({ id, error: { code: 1, message } }));
	}
	// A Sophon gateway forwards a call to the full node only if it has this header.
	if (request.url === '/rpc/v1' && request.headers['x-venus-api-namespace'] !== 'v1.FullNode') {
		return void response.end(JSON.stringify({ id, error: { code: -32601, message: `method '${method}' not found` } }));
	}
	const answer =
		params[0] === 'f09'
			? { error: { code: 1, message: `\u001b[2J${TOKEN} not found` } }
			: { result: answers[`${request.url} ${method}`] };
	response.end(JSON.stringify({ jsonrpc: '2.0', id, ...answer }));
}
const server = createServer((request, response) => void respond(request, response)).listen(0, '127.0.0.1');
await once(server, 'listening');
const API = `/ip4/127.0.0.1/tcp/${server.address().port}/http`;
const DOWN = `http://127.0.0.1:${server.address().port}/down`;
after(() => server.close());

for (const [path, text] of Object.entries({
	'disk/sealed/s-t01777-3': 'x'.repeat(2048),
	'lotus/api': API,
	'lotus/token': TOKEN,
	'miner/config.toml': '[API]\n[Proving]\n[Sealing]\n[Fees]\n  MaxWindowPoStGasFee = "2 FIL"',
	'miner/storage.json': JSON.stringify({ StoragePaths: [{ Path: at('disk') }] }),
	'damocles/sector-manager.cfg': `[Common.API]\nGateway = ["${API}"]\nToken = "${TOKEN}"\n[[Common.PersistStores]]\n[[Common.PersistStores]]\nPath = "${at('disk')}"\n[[Miners]]\nActor = 1001\n[[Miners]]\nActor = 1002`,
	'damocles/ext-prover.cfg': `[[WdPost]]\n[WdPost.Envs]\nCUDA_VISIBLE_DEVICES = "3"\nTMPDIR = "${root}"\nFIL_PROOFS_PARAMETER_CACHE = "/params"\n[[WdPost]]\nBin = "${process.execPath}"\nArgs = ["a,b"]\nConcurrent = 2\nEnvs = { My_Key = "1" }`,
	'curio/storage.json': JSON.stringify({ StoragePaths: [{ Path: at('disk') }] }),
	'layers/base.toml': `[Apis]\nChainApiInfo = ["${TOKEN}:${API}"]\n[Proving]\n[[Addresses]]\nMinerAddresses = ["t01004", "t01005"]`,
	'manager/sector-manager.cfg': `[[Common.PersistStores]]\nPath = "${at('disk')}"\n[[Miners]]\nActor = 1001`,
	'broken/storage.json': '{"StoragePaths":[{"Path":7}]}',
	'empty/storage.json': '{"StoragePaths":null}',
	'winning/ext-prover.cfg': '[[WinPost]]\nEnvs = { FIL_PROOFS_PARAMETER_CACHE = "/winning" }',
	'worker.toml': '[sealing]\nallowed_miners = [1003]\nallowed_sizes = ["64GiB"]\n[[attached]]\nlocation = "./disk"',
})) {
	await mkdir(dirname(at(path)), { recursive: true });
	await writeFile(at(path), text, { mode: 0o700 });
}

installSmi(at('bin'), { cards: [{ uuid: 'GPU-aa' }, { uuid: 'GPU-bb' }, { uuid: 'GPU-cc' }] });

/** Returns the findings, and the config as a node would load it. */
async function discover(flags, env = {}, memoryBytes = 32 * 2 ** 30) {
	const file = join(await mkdtemp(at('home-')), 'config.toml');
	const variables = { ...NOTHING_TO_DISCOVER, PATH: root, POSTER_NATIVE_CUDA: process.execPath, ...env };
	const survey = await surveyMachine(flags, variables, file);
	await surveyMiner(survey);
	await surveyChain(survey);
	const miners = survey.findings.get('miners') ?? [];
	const entries = miners.map((miner) => (flags.sender ? { miner, sender: SENDER } : withoutSender(miner)));
	const { layer, notes } = await draftConfig(survey, {
		file,
		roles: flags.roles,
		miners: entries,
		machine: { memoryBytes },
		proc: at('proc'),
	});
	await saveConfig(file, layer);
	return { config: await loadConfig(file), miners, notes, network: survey.findings.get('network') };
}

test('init needs only the two variables of Lotus, and writes the token only into a file of its own', async () => {
	const env = { FULLNODE_API_INFO: `${DOWN},${TOKEN}:${API}`, MINER_API_INFO: `${TOKEN}:${API}` };
	const { stdout, stderr } = await cliWith(env, 'init', '--home', at('home'), '--json');
	const { network, roles, chosen, notes } = JSON.parse(stdout);
	assert.deepEqual([network, roles], ['calibrationnet', ['chain', 'storage', 'prover']], stdout);
	assert.deepEqual(chosen[1], { setting: 'miners', value: 'f01234', source: 'lotus-miner' });
	assert.match(notes.join(), /not on this machine: .*elsewhere/);
	const { chain, storage, proofs } = await loadConfig(at('home/config.toml'));
	assert.deepEqual([storage.paths, proofs.sectorSizes], [[at('disk')], ['2KiB']]);
	assert.equal(storage.lotusMiner, undefined);
	assert.equal(await readToken(chain.fallback[0].tokenFile), TOKEN);
	assert.doesNotMatch(stdout + stderr + (await readFile(at('home/config.toml'))), /s3cret/);
});

test('of a full node that cannot judge tokens, init keeps only those that claim no more than reading', async () => {
	const jwt = (claims) => `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.c2ln`;
	for (const [token, isKept] of [
		['api-key-of-a-host', true],
		[jwt({ name: 'miner', perm: 'read' }), true],
		[jwt({ name: 'miner', perm: 'write' }), false],
		[jwt({ Allow: ['read', 'write', 'sign', 'admin'] }), false],
	]) {
		const home = await mkdtemp(at('home-'));
		const env = { FULLNODE_API_INFO: `${TOKEN}:${API},${token}:${DOWN}` };
		await cliWith(env, 'init', '--miner', 'f01234', '--roles', 'chain', '--home', home);
		const { tokenFile } = (await loadConfig(join(home, 'config.toml'))).chain.fallback[0];
		assert.equal(tokenFile && (await readToken(tokenFile)), isKept ? token : undefined);
	}
});

test('the repo of a stopped lotus-miner gives the miner, the storage paths and the fee limit', async () => {
	for (const from of [undefined, [at('miner')], [at('miner/config.toml')], [at('miner/storage.json')]]) {
		const env = { LOTUS_PATH: at('lotus'), ...(!from && { LOTUS_MINER_PATH: at('miner') }) };
		const { config, miners } = await discover({ from, sender: [SENDER] }, env);
		assert.deepEqual([miners, config.chain.tokenFile], [[1777], at('lotus/token')]);
		assert.deepEqual([config.storage.lotusStorage].flat(), [at('miner/storage.json')]);
		assert.equal(config.submitter.maxFeeFil, 2n * 10n ** 18n);
	}
});

test('a Damocles home gives the full node, miners, stores, GPUs and external provers', async () => {
	for (const path of ['damocles', 'damocles/ext-prover.cfg']) {
		const { config, miners, network } = await discover({ from: [at(path)] });
		assert.deepEqual([miners, network, config.proofs.params], [[1001, 1002], 'calibrationnet', '/params']);
		assert.deepEqual(configuredRoles(config), ['chain', 'storage', 'prover']);
		assert.deepEqual(config.prover.slots, [{ kind: 'gpu', device: 3, lockDir: root }]);
		assert.partialDeepStrictEqual(config.prover.external, [
			{ protocol: 'damocles', args: ['a,b'], concurrency: 2, env: [['My_Key', '1']] },
		]);
	}
	const { config, miners } = await discover({ from: [at('worker.toml')] });
	assert.deepEqual([miners, config.proofs.sectorSizes, config.storage.paths], [[1003], ['64GiB'], [at('disk')]]);
});

test('an unreadable storage file is an error, unless the storage role does not depend on it', async () => {
	const cause = { code: 'config-path', message: /storage.json \(storagepaths.0.path: .*expected string/ };
	await assert.rejects(discover({ from: [at('broken')] }), cause);
	await assert.rejects(discover({}, { LOTUS_MINER_PATH: at('broken') }), cause);
	for (const flags of [{ roles: ['prover'] }, { storage: [at('disk')] }]) {
		assert.match((await discover({ from: [at('broken')], ...flags })).notes.join(), /Skipped the storage paths/);
	}
	assert.match((await discover({ from: [at('empty')] })).notes.join(), /lists no storage paths/);
});

test('flags win over discovered values', async () => {
	const { config, miners } = await discover({ from: [at('damocles')], miner: [5], gpus: [], roles: ['prover'] });
	assert.deepEqual([miners, configuredRoles(config), config.prover.slots], [[5], ['prover'], [{ kind: 'cpu' }]]);
});

test('each visible GPU becomes a slot', async () => {
	const devices = async (flags, visible) =>
		(await discover(flags, { PATH: at('bin'), CUDA_VISIBLE_DEVICES: visible }, 2 ** 37)).config.prover.slots.map(
			({ device = 'reserve' }) => device,
		);
	assert.deepEqual(await devices({}, undefined), [0, 1, 2, 'reserve']);
	assert.deepEqual(await devices({ gpus: 'all' }, '0,GPU-c'), [0, 2, 'reserve']);
	await assert.rejects(devices({ gpus: 'all' }, ''), { code: 'prover-no-gpu' });
});

test('a GPU gets a reserve slot where memory allows, unless --slots is given', async () => {
	const gpu = { kind: 'gpu', device: 0 };
	const reserve = { kind: 'cpu', reserve: true };
	assert.deepEqual((await discover({ gpus: [0] })).config.prover.slots, [gpu, reserve]);
	assert.deepEqual((await discover({ gpus: [0], slots: 0 })).config.prover.slots, [gpu]);
	assert.deepEqual((await discover({ gpus: [0], slots: 1 })).config.prover.slots, [gpu, { kind: 'cpu' }]);
	const small = await discover({ gpus: [0] }, {}, 20e9);
	assert.deepEqual(small.config.prover.slots, [gpu]);
	assert.match(small.notes.join(), /too little memory for a reserve/);
});

test('a contradiction or an unusable source stops init instead of being guessed', async () => {
	const fullNode = [`${TOKEN}:${API}`];
	await assert.rejects(discover({ fullNode, network: 'mainnet' }), { code: 'chain-network' });
	await assert.rejects(discover({ fullNode, miner: [5], sectorSize: ['32GiB'] }), /2KiB on chain/);
	await assert.rejects(discover({ fullNode, miner: [9] }), /does not know f09: \\u001b\[2J\[hidden\] not found/);
	await assert.rejects(discover({ fullNode: [DOWN] }), { code: 'chain-unreachable' });
	await assert.rejects(discover({ from: [at('bin')] }), /bin is not a config of known miner software/);
	await assert.rejects(discover({}, { FULLNODE_API_INFO: TOKEN }), /FULLNODE_API_INFO: expected a URL/);
});

test('a miner and a sender are enough while the full node is down', async () => {
	const { notes } = await discover({ miner: [5], sender: [SENDER] }, { FULLNODE_API_INFO: DOWN });
	assert.match(notes.join(), /Check the full node from FULLNODE_API_INFO/);
});

test('a discovered full node cannot fail an init without the chain role', async () => {
	for (const FULLNODE_API_INFO of [DOWN, `expired:${API}`]) {
		const flags = { from: [at('miner')], roles: ['prover'] };
		const { notes, config } = await discover(flags, { FULLNODE_API_INFO });
		assert.match(notes.join(), /full node from FULLNODE_API_INFO/);
		assert.equal(config.chain, undefined);
		await assert.rejects(
			discover({ ...flags, roles: ['chain'] }, { FULLNODE_API_INFO }),
			/comes from FULLNODE_API_INFO/,
		);
	}
});

test('a full node that is named by its v0 or v2 URL is used through v1', async () => {
	for (const version of ['v0', 'v2']) {
		const origin = `http://127.0.0.1:${server.address().port}`;
		const { network, config } = await discover({ fullNode: [`${TOKEN}:${origin}/rpc/${version}`], miner: [5] });
		assert.deepEqual([network, config.chain.url], ['calibrationnet', `${origin}/rpc/v1`]);
	}
});

test('[chain] without a url uses the full nodes of FULLNODE_API_INFO', async (t) => {
	const { env } = process;
	t.after(() => Object.assign(process, { env }));
	const load = (FULLNODE_API_INFO, text = '') => {
		process.env = { FULLNODE_API_INFO };
		return parseConfig(`[chain]\n${text}`, at('config.toml')).chain;
	};
	assert.deepEqual(load(`${TOKEN}:${API},${DOWN}`, 'fallback = ["localhost:1"]'), {
		url: `${TOKEN}:${API}`,
		fallback: [{ url: DOWN }, { url: 'localhost:1' }],
	});
	assert.deepEqual(load('nonsense', `url = "${DOWN}"`), { url: DOWN, fallback: [] });
	assert.throws(() => load(''), { code: 'config-invalid', message: /chain\.url: is missing, and FULLNODE_API_INFO/ });
	assert.throws(() => load(TOKEN), {
		code: 'config-invalid',
		message: /^FULLNODE_API_INFO: expected a URL(?!.*s3cret)/,
	});
});

test('the init command of release 0.1 grants every role and configures none, whatever the machine has', async () => {
	const env = { FULLNODE_API_INFO: `${TOKEN}:${API}`, LOTUS_MINER_PATH: at('miner') };
	const init = ['init', '--network', 'calibrationnet', '--miner', 'f01000', '--sender', SENDER, '--json', '--home'];
	const { code, stdout } = await cliWith({ ...env, MINER_API_INFO: '?' }, ...init, at('script'));
	assert.deepEqual([code, JSON.parse(stdout).roles], [0, ROLES]);
	await appendFile(at('script/config.toml'), '[prover]\n');
	assert.deepEqual(configuredRoles(await loadConfig(at('script/config.toml'))), ['prover']);
	await cliWith(env, ...init, at('asked'), '--discover');
	const asked = await loadConfig(at('asked/config.toml'));
	assert.deepEqual(configuredRoles(asked), ['chain', 'storage', 'prover', 'submitter']);
});

test('--gpus all without a driver stops no node', async () => {
	const home = { paths: { config: at('driverless.toml') }, identity: { id: 'self' } };
	const devices = async (roles, text) => {
		await writeFile(home.paths.config, text);
		const roster = { miners: [], peers: [{ id: 'self', roles, miners: [] }] };
		const { prover } = (await startConfig({ gpus: 'all' }, home, roster, { PATH: at('disk') })).config;
		return prover?.slots.map(({ device = 'reserve' }) => device);
	};
	const storage = 'storage.paths = "disk"\n';
	const prover = 'prover.slots = [{ kind = "gpu", device = 2 }]\n';
	assert.equal(await devices(['storage'], storage), undefined);
	assert.deepEqual(await devices(['storage', 'prover'], storage + prover), [2]);
	assert.deepEqual(await devices(['storage', 'prover'], storage), [0, 'reserve']);
	const withReserve = 'prover.slots = [{ kind = "gpu", device = 2 }, { reserve = true }]\n';
	assert.deepEqual(await devices(['prover'], withReserve), [2, 'reserve']);
	assert.deepEqual(await devices(['prover'], prover), [2]);
});

test('only a WinPost entry enables WinningPoSt', async () => {
	const { config } = await discover({ from: [at('winning')] });
	assert.deepEqual([config.winning !== undefined, config.proofs.params], [true, '/winning']);
	assert.equal((await discover({ from: [at('damocles')] })).config.winning, undefined);
});

test('a WinPost entry carries over with its program and variables, or a note says why not', async () => {
	const from = async (text, flags = {}) => {
		const folder = await mkdtemp(at('winpost-'));
		await writeFile(join(folder, 'ext-prover.cfg'), text);
		const { config, notes } = await discover({ from: [folder], storage: [at('disk')], ...flags });
		const { worker, protocol, env, readyTimeoutMs } = config.winning;
		return { section: worker && { worker, protocol, env, readyTimeoutMs }, notes: notes.join('\n') };
	};
	const gpu = '[WinPost.Envs]\nCUDA_VISIBLE_DEVICES = "7"\n';
	const own = `[[WinPost]]\nBin = "${process.execPath}"\nArgs = ["a,b", "c d"]\nWeight = 2\nReadyTimeoutSecs = 9\n${gpu}`;
	const common = { protocol: 'damocles', env: [['CUDA_VISIBLE_DEVICES', '7']] };
	const taken = { ...common, worker: [process.execPath, 'a,b', 'c d'], readyTimeoutMs: 9000 };
	assert.deepEqual((await from(own)).section, taken);
	const both = await from(`[[WinPost]]\n${own}`);
	assert.deepEqual(both.section, taken);
	assert.match(both.notes, /2 WinPost entries/);
	assert.equal((await from('[[WinPost]]\nBin = "poster-node"\nArgs = ["ext-prover"]')).section, undefined);
	assert.match((await from(own, { roles: ['prover'] })).notes, /not taken, because it needs a prover with --storage/);

	const stock = `[[WinPost]]\nReadyTimeoutSecs = 0\n${gpu}`;
	assert.match((await from(stock)).notes, /"damocles-worker", which was not found/);
	assert.match((await from('[[WinPost]]\nBin = ""')).notes, /"", which was not found/);
	await writeFile(at('damocles-worker'), '', { mode: 0o700 });
	const worker = [at('damocles-worker'), 'processor', 'winning_post'];
	assert.deepEqual((await from(stock)).section, { ...common, worker, readyTimeoutMs: 5000 });
});

test('--slots 0 drafts a machine that proves only WinningPoSt', async () => {
	const { config } = await discover({ slots: 0, roles: ['prover'] });
	assert.deepEqual([config.prover.slots, config.winning !== undefined], [[], true]);
});

/** `init --attach` in a new home. Only watch mode leaves a settings file there. */
async function attach(env, ...flags) {
	const home = await mkdtemp(at('home-'));
	const { stdout, stderr } = await cliWith(env, 'init', '--home', home, '--json', '--attach', ...flags);
	assert.doesNotMatch(stdout + stderr, /s3cret/);
	const report = JSON.parse(stdout);
	if (report.error) return report;
	assert.equal(existsSync(join(home, 'settings.cbor')), report.mode === 'watch');
	return { ...report, config: await loadConfig(join(home, 'config.toml')) };
}

test('init --attach sets up the adapter, the sectors, WinningPoSt and watch mode for each system', async () => {
	const env = { LOTUS_PATH: at('lotus'), MINER_API_INFO: `${TOKEN}:${API}`, CURIO_REPO_PATH: at('curio') };
	const lotus = await attach(env, 'lotus');
	const curio = await attach(env, 'curio', '--from', at('layers/base.toml'));
	const worker = await attach({ ...env, DAMOCLES_PATH: at('manager') }, 'damocles');
	const extProver = await attach(env, 'damocles', '--from', at('damocles'));
	const all = [lotus, curio, worker, extProver];
	for (const { roles, mode, config } of all) {
		assert.deepEqual([roles, mode, config.winning !== undefined], [['chain', 'storage', 'prover'], 'watch', true]);
	}
	assert.deepEqual(
		all.map(({ chosen, config }) => [
			chosen[1].value,
			...['lotusWorker', 'curio', 'damoclesWorker'].filter((key) => config[key]),
		]),
		[['f01234', 'lotusWorker'], ['f01004, f01005', 'curio'], ['f01001', 'damoclesWorker'], ['f01001, f01002']],
	);
	assert.equal(lotusWorkerMiners({ current: lotus.config, follow() {} })[0].token, TOKEN);
	assert.ok(curio.steps[0].includes(`Address = "${curio.config.curio.listen}"`));
	assert.match(curio.steps.join(), /v1\.28\.1.*CURIO_LAYERS in \/etc\/curio\.env.*If \d+ partitions can be open/s);
	assert.ok(extProver.steps[0].includes(`"winning_post", "--home", "${extProver.home}"`));
});

test('init --attach goes on without a full node that it found and cannot use, but not without one that was named', async () => {
	for (const [info, flags, cause] of [
		['', [], /^Without a full node/],
		[DOWN, [], /^Skipped the full node from FULLNODE_API_INFO/],
		[`wrong:${API}`, [], /^Skipped the full node .*token/],
		[`${TOKEN}:${API}`, ['--network', 'mainnet'], /^Skipped the full node .* is on calibrationnet/],
	]) {
		const env = { FULLNODE_API_INFO: info };
		const { roles, mode, notes, config } = await attach(env, 'curio', '--miner', 'f01000', ...flags);
		assert.deepEqual([roles, mode, config.chain], [['prover'], null, undefined]);
		assert.ok(
			notes.some((note) => cause.test(note)),
			notes.join('\n'),
		);
	}
	const named = await attach({}, 'curio', '--miner', 'f01000', '--full-node', `wrong:${API}`);
	assert.match(named.error.message, /token/);
	assert.match((await attach({}, 'lotus', '--miner', 'f01000')).error.advice, /lotus-miner auth api-info/);
});

test('init --attach leaves WinningPoSt off if the test parameters lack it, so that the node can start', async () => {
	const flags = ['--miner', 'f01000', '--network', 'private', '--test-parameters', at('empty')];
	const { config, notes } = await attach({}, 'curio', ...flags);
	assert.equal(config.winning, undefined);
	assert.match(notes.join(), /generate-test .* --kind winning/);
});

test('init --attach lotus stops at a token that lotus-miner refuses, but not at a lotus-miner that is down', async () => {
	for (const info of [`wrong:${API}`, `${READ_TOKEN}:${API}`]) {
		const { error } = await attach({ MINER_API_INFO: info }, 'lotus', '--miner', 'f01000', '--storage', at('disk'));
		assert.match(error.message, /^lotus-miner does not accept the token from MINER_API_INFO/);
		assert.match(error.advice, /lotus-miner auth api-info --perm admin/);
	}
	const { config, notes } = await attach({ MINER_API_INFO: `${TOKEN}:${DOWN}` }, 'lotus', '--miner', 'f01000');
	assert.notEqual(config.lotusWorker, undefined);
	assert.match(notes.join(), /check of the admin token: lotus-miner at \S+ cannot be reached/);
	assert.doesNotMatch(notes.join(), /the full node at/);
});
