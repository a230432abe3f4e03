/** What `init` takes on a machine that already proves for a miner. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { createClock } from '../../../../../src/io/observe/clock.ts';
import { ProxySource } from '../../../../../src/miner-protocols/storage/proxy-source.ts';
import { loadConfig, loadWithOrigins } from '../../../../../src/node/base/config/config.ts';
import { LiveConfig } from '../../../../../src/node/base/config/reload/live-config.ts';
import { lotusWorkerMiners } from '../../../../../src/node/base/config/reload/live-targets.ts';
import { minerTargets } from '../../../../../src/node/base/config/resolve/software-targets.ts';
import { listSettings } from '../../../../../src/node/base/config/show/settings.ts';
import { hasRoomForReserve, withIdleGpus } from '../../../../../src/node/proving/workers/reserve-memory.ts';
import { chooseMemoryMode } from '../../../../../src/node/proving/workers/resources.ts';
import { draftConfig } from '../../../../../src/node/setup/discovery/draft.ts';
import { isBesideMiner } from '../../../../../src/node/setup/discovery/low-priority.ts';
import { surveyMachine, surveyMiner } from '../../../../../src/node/setup/discovery/survey.ts';
import { tokenNotes } from '../../../../../src/node/setup/discovery/token-notes.ts';
import { cliWith, NOTHING_TO_DISCOVER } from '../../../../support/cli.ts';
import { dispatch, jsonServer } from '../../../../support/fakes/json-server.ts';
import { installSmi } from '../../../../support/fakes/nvidia-smi.ts';
import { SENDER } from '../../../../support/founder.ts';
import { freePort } from '../../../../support/free-port.ts';
import { ADMIN_TOKEN, fakeLotusMiner } from '../../../../support/programs/lotus/api.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-beside-miner-');
const at = (path: string) => join(root, path);
const extProver = (device: number) =>
	`[[WdPost]]\nEnvs = { CUDA_VISIBLE_DEVICES = "${device}", TMPDIR = "${at(`lock-${device}`)}", FIL_PROOFS_PARAMETER_CACHE = "/params-${device}" }\n`;
const manager = (port: number, store: string) =>
	`[Common.API]\nChain = "/ip4/127.0.0.1/tcp/${port}"\n[[Common.PersistStores]]\nPath = "${at(store)}"\n[[Miners]]\nActor = 100${port}`;
const DEVICES = [0, 1, 2, 3, 4, 5, 6];

for (const [path, text] of Object.entries({
	'disk/sealed/.keep': '',
	'nfs/sectorstore.json': '{\n  "ID": "worker",\n  "Weight": 10\n}',
	'miner/config.toml': '[Sealing]',
	'params/.keep': '',
	'proc/1/comm': 'lotus-worker\n',
	'proc/1/environ': `FIL_PROOFS_PARAMETER_CACHE=${root}\0`,
	'proc/2/comm': 'lotus-miner\n',
	'proc/2/environ': `FIL_PROOFS_PARAMETER_CACHE=${at('params')}\0`,
	'one/sector-manager.cfg': manager(1, 'disk'),
	'one/ext-prover.cfg': DEVICES.map(extProver).join(''),
	'two/sector-manager.cfg': manager(2, 'nfs'),
	'two/ext-prover.cfg': extProver(1),
	...Object.fromEntries(DEVICES.map((device) => [`lock-${device}/.keep`, ''])),
})) {
	mkdirSync(dirname(at(path)), { recursive: true });
	writeFileSync(at(path), text);
}
installSmi(at('bin'), { cards: [{ uuid: 'GPU-aa' }] });

const workload = (config) => ({ config, members: 1, proofTypes: [13], slotFilters: [] });

async function init(env: object, ...flags: string[]) {
	const home = mkdtempSync(at('home-'));
	const { code, stdout } = await cliWith(env, 'init', '--home', home, '--json', ...flags);
	assert.equal(code, 0, stdout);
	const file = join(home, 'config.toml');
	return { home, file, config: await loadConfig(file), notes: JSON.parse(stdout).notes.join('\n') };
}

async function draft(flags: object, env = {}, { proc = at('none'), ...options } = {}) {
	const file = at('config.toml');
	const variables = { ...NOTHING_TO_DISCOVER, PATH: root, XDG_CACHE_HOME: root, ...env };
	const survey = await surveyMachine({ listen: ['4101'], ...flags }, variables, file, proc);
	await surveyMiner(survey);
	return { survey, ...(await draftConfig(survey, { file, miners: [], proc, ...options })) };
}

/** Sector 1 is on the miner's machine, and sector 2 on a lotus-worker. */
async function splitMiner(t: TestContext, workerStore = { CanSeal: false, CanStore: true }) {
	const miner = await fakeLotusMiner();
	t.after(miner.close);
	const sector = (number: number) => [{ Miner: 1002, Number: number, SectorFileType: 6 }];
	miner.index = { own: sector(1), worker: sector(2), empty: null };
	Object.assign(miner.methods, { StorageLocal: () => ({ own: at('disk') }), StorageInfo: (_id) => workerStore });
	return { methods: miner.methods, env: { MINER_API_INFO: miner.apiInfo } };
}

const LOW_PRIORITY = ['low', 19];
const OWNER = ['resident', 10];
for (const [name, repo, flags, slot, profile] of [
	['beside a miner', 'miner', [], 'cpu', LOW_PRIORITY],
	['beside a miner, with --gpus', 'miner', ['--gpus', 'all', '--slots', '0'], 'gpu', LOW_PRIORITY],
	['with an adapter', 'miner', ['--attach', 'curio'], 'cpu', OWNER],
	['with an adapter and --gpus', 'miner', ['--attach', 'curio', '--gpus', '0'], 'gpu', OWNER],
	['with a sender', 'miner', ['--sender', SENDER, '--discover'], 'cpu', OWNER],
	['on a machine of its own', 'none', [], 'gpu', OWNER],
] as const) {
	test(`the card, memory and priority that init takes ${name}`, async () => {
		const card = { PATH: at('bin'), CUDA_VISIBLE_DEVICES: '0', POSTER_NATIVE_CUDA: process.execPath };
		const { config, notes } = await init({ ...card, LOTUS_MINER_PATH: at(repo) }, '--miner', 'f01000', ...flags);
		const mode = chooseMemoryMode(workload(config), { memoryBytes: 2 ** 38 });
		assert.deepEqual([config.prover.slots[0].kind, mode, config.native.nice], [slot, ...profile]);
		assert.equal(notes.includes('prover.memory_mode'), profile === LOW_PRIORITY);
	});
}

test('a join beside a miner takes only the cards that a flag names', async () => {
	const { home } = await init({}, '--miner', 'f01000');
	const invite = ['--out', at('invite.json'), '--address', '/ip4/127.0.0.1/tcp/1'];
	await cliWith({}, 'roster', 'invite', ...invite, '--home', home);
	const card = { PATH: at('bin'), CUDA_VISIBLE_DEVICES: '0', POSTER_NATIVE_CUDA: process.execPath };
	for (const [repo, flags, slot] of [
		['miner', [], 'cpu'],
		['miner', ['--gpus', '0'], 'gpu'],
		['none', [], 'gpu'],
	]) {
		const join = ['--join', at('invite.json'), '--roles', 'prover', ...flags];
		const { config } = await init({ ...card, LOTUS_MINER_PATH: at(repo) }, ...join);
		assert.equal(config.prover.slots[0].kind, slot);
	}
});

test('init sends no token to the port of a stopped full node, which the service could take', async () => {
	mkdirSync(at('packaged'));
	writeFileSync(at('packaged/getent'), '#!/bin/sh\necho poster-node:x:4711:4711::/:', { mode: 0o755 });
	const env = { PATH: at('packaged'), FULLNODE_API_INFO: `${ADMIN_TOKEN}:/ip4/127.0.0.1/tcp/${await freePort()}/http` };
	const { stderr } = await cliWith(env, 'init', '--miner', 'f01000', '--home', at('unused'));
	assert.match(stderr, /the expected program does not listen/);
});

test("a low-priority prover leaves the miner's own proving cards alone, and names them", async () => {
	const { config, notes } = await draft({ from: [at('one')] }, {}, { isLowPriority: true });
	assert.deepEqual(config.prover.slots, [{ kind: 'cpu' }]);
	assert.match(notes.join(), /device = 6, lock_dir/);
});

test('seven imported slots keep their locks without a GPU worker, and a small machine can prove meanwhile', async () => {
	const machine = { memoryBytes: 2 ** 35 };
	const { config } = await draft({ from: [at('one')] }, {}, { machine });
	assert.deepEqual(config.prover.slots, [
		...DEVICES.map((device) => ({ kind: 'gpu', device, lockDir: at(`lock-${device}`) })),
		{ kind: 'cpu', reserve: true },
	]);
	assert.ok(hasRoomForReserve(withIdleGpus(workload(config)), machine));
	assert.doesNotThrow(() => chooseMemoryMode(withIdleGpus(workload(config)), machine));
});

test('the running lotus-miner gives the parameter directory of its unit', async () => {
	const { config, survey } = await draft({}, {}, { proc: at('proc') });
	assert.deepEqual([config.proofs.params, isBesideMiner(survey)], [at('params'), true]);
	const own = await draft({}, { FIL_PROOFS_PARAMETER_CACHE: '/own' }, { proc: at('proc') });
	assert.equal(own.config.proofs.params, '/own');
});

test('the order of --from changes no setting', async () => {
	const from = [at('one'), at('two'), at('nfs')];
	const first = await draft({ from });
	const second = await draft({ from: from.toReversed() });
	assert.deepEqual(second.layer, first.layer);
	assert.match(second.notes.join(), /full nodes of \S+two\S+ are not taken/);
	assert.deepEqual(second.survey.findings.get('miners'), [1002, 1001], '--sender follows the typed order');
});

test('the sectors of a storage-only worker are found', async (t) => {
	const { env } = await splitMiner(t);
	const { config, notes } = await init({ ...env, FIL_PROOFS_PARAMETER_CACHE: at('params') });
	const [target] = minerTargets('storage.proxy', config.storage.proxy);
	const { pages } = await new ProxySource(target, assert.fail, createClock()).holdings(1002);
	assert.deepEqual([...pages.get(0)], [1, 2]);
	assert.match(notes, /holds an admin token/);
	assert.match(notes, /Before you download.*--params/);
});

/** Answers like a lotus-worker on another machine, which does not show its command line. Returns its address. */
async function lotusWorker(t: TestContext, task: string): Promise<string> {
	return serve(t, async (request, response) => {
		if (request.url !== '/rpc/v0') return response.writeHead(request.url === '/remote/' ? 401 : 403).end();
		const methods =
			request.headers.authorization === `Bearer ${ADMIN_TOKEN}` ? { TaskTypes: () => ({ [task]: {} }) } : {};
		response.end(JSON.stringify((await dispatch('Filecoin', methods, await json(request))).json));
	});
}

async function serve(t: TestContext, handle): Promise<string> {
	const server = createServer(handle);
	await once(server.listen(0, '127.0.0.1'), 'listening');
	t.after(() => server.close());
	return `127.0.0.1:${server.address().port}`;
}

/** `store` is the address of the store with sectors, and `gpu` that of one which is only for sealing. */
async function initWithWorkers(t: TestContext, store: string, gpu: string) {
	const { env, methods } = await splitMiner(t);
	methods.StorageInfo = (id) => ({
		URLs: [`http://${id === 'worker' ? store : gpu}/remote`],
		CanSeal: id !== 'worker',
		CanStore: id === 'worker',
	});
	const { home, notes } = await init(env);
	const [list] = JSON.parse(readFileSync(join(home, 'software-workers.json'), 'utf8'));
	return { ...list, notes };
}

test('init saves the workers that a miner needs', async (t) => {
	const [store, gpu] = [await lotusWorker(t, 'seal/v0/fetch'), await lotusWorker(t, 'post/v0/windowproof')];
	const { miner, localStores, workers, notes } = await initWithWorkers(t, store, gpu);
	assert.deepEqual([miner, localStores], [1002, ['own']]);
	assert.deepEqual(Object.fromEntries(workers.map(({ address, stores, proofs }) => [address, [stores, proofs]])), {
		[store]: [['worker'], []],
		[gpu]: [[], ['window']],
	});
	assert.match(notes, /needs its workers on 127/);
});

test("init sends no token to another program at a worker's address", async (t) => {
	const tokens: unknown[] = [];
	const other = await serve(t, ({ headers }, response) => {
		tokens.push(headers.authorization);
		response.writeHead(404).end();
	});
	await initWithWorkers(t, other, other);
	assert.deepEqual(tokens, [undefined]);
});

test('a proxy is only for stored sectors that the first node cannot read', async (t) => {
	const proxies = async (flags, { env }) => (await draft(flags, env)).config.storage?.proxy?.length ?? 0;
	const miner = await splitMiner(t, { CanSeal: false, CanStore: false });
	assert.equal(await proxies({}, miner), 1);
	for (const flags of [{ storage: [at('disk'), at('nfs')] }, { join: 'file' }, { invite: 'file' }, { miner: [7] }])
		assert.equal(await proxies(flags, miner), 0, JSON.stringify(flags));
	assert.equal(await proxies({}, await splitMiner(t, { CanSeal: true, CanStore: false })), 0);
	miner.methods.StorageLocal = () => assert.fail("missing permission to invoke 'StorageLocal' (need 'admin')");
	const { notes } = await draft({ storage: [at('disk')] }, miner.env);
	assert.match(notes.join(), /sectors on other machines: .* needs an admin token/);
});

test("lotus-miner's token is in one file, which a reload reads again", async (t) => {
	const { home, file, config } = await init((await splitMiner(t)).env, '--attach', 'lotus');
	const shown = JSON.stringify(listSettings(await loadWithOrigins(file)));
	assert.ok(!(readFileSync(file, 'utf8') + shown).includes(ADMIN_TOKEN));
	const settings = new LiveConfig(config);
	const [target] = lotusWorkerMiners(settings);
	assert.equal(target.token, ADMIN_TOKEN);
	writeFileSync(join(home, 'miner-token'), 'renewed\r\n');
	const next = await loadConfig(file);
	await settings.apply(next);
	assert.deepEqual([target.token, minerTargets('', next.storage.proxy)[0].token], ['renewed', 'renewed']);
	rmSync(join(home, 'miner-token'));
	await assert.rejects(loadConfig(file), { code: 'config-path', message: /token_file: .* cannot be read/ });
});

test('a token that can sign is named, with the weakest one that suffices', async (t) => {
	const all = ['read', 'write', 'sign', 'admin'];
	const methods = { AuthVerify: (token) => all.slice(0, Number(token.at(-1))) };
	const server = await jsonServer((body) => dispatch('Filecoin', methods, body));
	t.after(server.close);
	for (const [count, wallet, note] of [
		[4, undefined, /can sign with, and export.*needs no token/],
		[3, '/keys', /can sign with every.*--perm write/],
		[3, 'node', /can sign with every key in that full node's wallet\.$/],
		[2, undefined, /^$/],
	]) {
		const chain = { url: `s3cret-${count}:${server.url}`, fallback: [] };
		assert.match((await tokenNotes({ chain, submitter: wallet && { wallets: [wallet], miners: [] } })).join(), note);
	}
});
