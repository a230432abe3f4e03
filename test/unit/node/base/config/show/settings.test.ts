import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadWithOrigins, provesBlocks } from '../../../../../../src/node/base/config/config.ts';
import { flagOf, optionsOf, overridesOf, overrideText } from '../../../../../../src/node/base/config/load/origins.ts';
import { Redaction } from '../../../../../../src/node/base/config/show/redaction.ts';
import { listSettings } from '../../../../../../src/node/base/config/show/settings.ts';
import { flagLayer } from '../../../../../../src/node/setup/discovery/machine-flags.ts';
import { temporaryFolder } from '../../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-settings-');
const file = join(root, 'config.toml');
const shared = join(root, 'shared.toml');

async function load(text, flags = {}, env = {}) {
	const before = { ...process.env };
	Object.assign(process.env, { FULLNODE_API_INFO: '', FIL_PROOFS_PARAMETER_CACHE: '', IPFS_GATEWAY: '' }, env);
	await writeFile(file, text);
	return loadWithOrigins(file, flags).finally(() => {
		for (const name of Object.keys(env)) process.env[name] = before[name] ?? '';
	});
}

test("a node that proves only Curio's blocks keeps the built-in worker, whatever program the provers run", async () => {
	const winning = `[winning]\nper_epoch = 2\nworker = ["${process.execPath}"]\nready_timeout_ms = 5000\n`;
	const loaded = await load(`[curio]\n${winning}`);
	assert.deepEqual(loaded.config.winning, (await load('[curio]\n[winning]\nper_epoch = 2')).config.winning);
	assert.ok(provesBlocks(loaded.config));
	assert.ok(!listSettings(loaded).some(({ value }) => String(value) === process.execPath));
	assert.deepEqual((await load(`[curio]\n[prover]\n${winning}`)).config.winning.worker, [process.execPath]);
	assert.ok(!provesBlocks((await load(winning)).config));
});

test('each setting names its default, file, variable or flag', async () => {
	await writeFile(shared, 'log_level = "warn"\nstorage.threads = 2\nstorage.paths = ["/shared"]');
	const loaded = await load(
		'extends = "shared.toml"\nepoch_ms = 500\n[chain]\n[submitter]\n[storage]\nthreads = 3\nproxy = ["$MINER"]',
		{ storage: { paths: ['/flag'] }, epoch_ms: 500 },
		{ FULLNODE_API_INFO: 'ws://a:1,ws://b:1', FIL_PROOFS_PARAMETER_CACHE: '/params', IPFS_GATEWAY: 'http://g/ipfs/' },
	);
	const settings = Object.fromEntries(listSettings(loaded).map(({ key, ...rest }) => [key, Object.values(rest)]));
	assert.partialDeepStrictEqual(settings, {
		log_level: ['warn', 'file', shared, null],
		'storage.threads': [3, 'file', file, null],
		'storage.paths': [['/flag'], 'flag', '--storage', shared],
		epoch_ms: [500, 'flag', '--epoch', null],
		'chain.url': ['http://a:1/rpc/v1', 'variable', 'FULLNODE_API_INFO', null],
		'chain.fallback': [[{ url: 'http://b:1/rpc/v1' }], 'variable', 'FULLNODE_API_INFO', null],
		'proofs.params': ['/params', 'variable', 'FIL_PROOFS_PARAMETER_CACHE', null],
		'proofs.sources': [['http://g/ipfs/'], 'variable', 'IPFS_GATEWAY', null],
		'storage.proxy': [['$MINER'], 'variable', 'MINER', null],
		'submitter.max_fee_fil': ['5 FIL', 'default', null, null],
	});
	const texts = overridesOf(loaded.origins).map(overrideText);
	assert.ok(texts.includes(`--storage on the node's command line overrides storage.paths in ${shared}`));
	assert.ok(texts.includes("chain.url comes from FULLNODE_API_INFO in the node's environment"));
});

test('member_down_ms is listed with its default, which the config leaves unset', async () => {
	const rowsOf = (loaded) => listSettings(loaded).filter(({ key }) => key === 'alerts.member_down_ms');
	const row = { key: 'alerts.member_down_ms', overrides: null };
	const unset = await load('');
	assert.deepEqual(rowsOf(unset), [{ ...row, value: 45_000, source: 'default', origin: null }]);
	assert.equal(unset.config.alerts.memberDownMs, undefined);
	assert.deepEqual(rowsOf(await load('[alerts]\nmember_down_ms = "10m"')), [
		{ ...row, value: 600_000, source: 'file', origin: file },
	]);
});

test("paths from Lotus's storage.json name that file as their source", async () => {
	const listing = join(root, 'storage.json');
	await writeFile(listing, JSON.stringify({ StoragePaths: [{ Path: '/lotus' }] }));
	const pathsOf = async (more) =>
		listSettings(await load(`[storage]\nlotus_storage = ["storage.json"]\n${more}`)).find(
			({ key }) => key === 'storage.paths',
		);
	assert.partialDeepStrictEqual(await pathsOf(''), { value: ['/lotus'], source: 'file', origin: listing });
	assert.partialDeepStrictEqual(await pathsOf('paths = ["/own"]'), { origin: `${file}, ${listing}` });
});

test('a variable that the file makes unnecessary is no source', async () => {
	const text = 'chain.url = "ws://c:1"\nproofs.params = "/own"\nproofs.sources = ["mesh"]';
	const env = { FULLNODE_API_INFO: 'ws://a:1', FIL_PROOFS_PARAMETER_CACHE: '/params', IPFS_GATEWAY: 'http://g/' };
	assert.deepEqual(overridesOf((await load(text, {}, env)).origins), []);
});

test('every key that a machine flag sets names its flag', async () => {
	const lists = Object.fromEntries(
		['wallet', 'storage', 'sectorSize', 'listen', 'announce'].map((key) => [key, ['x']]),
	);
	const paths = { confDir: 'x', tokenFile: 'x', params: 'x', testParameters: 'x' };
	const flags = { ...lists, ...paths, fullNode: ['a', 'b'], slots: 1, epoch: 1 };
	const keys = [...optionsOf(await flagLayer(flags, [{ miner: 1000, sender: 'f1x' }], {})).keys()];
	assert.equal(keys.length, 14);
	for (const key of keys) assert.match(flagOf(key), /^--/, key);
});

test('no secret of the config is listed, and none survives in a text that quotes it', async () => {
	const loaded = await load(`
		chain = { url = "SECRET1:wss://host/SECRET2abcdef/rpc/v1", fallback = ["ws://host:1/rpc/v1?token=SECRET3"] }
		lotus_worker.api_info = ["SECRET4:/ip4/127.0.0.1/tcp/2345/http"]
		damocles_worker.managers = ["SECRET5:host:1789"]
		proofs.sources = ["https://user:SECRET6@mirror/ipfs/"]
		prover.external = [{ bin = "/bin/sh", args = ["--key=SECRET7abc"], env = { API_KEY = "SECRET8abc" } }]
		native.worker = ["worker", "SECRET9abc"]
		[storage]
		paths = ["/mnt/a"]
		proxy = ["SECRET10:http://host:2345"]
		lotus_miner = { url = "SECRET11:http://host:2345" }
		curio_secret_file = "SECRET12abcdefghijklmnopqrstuvwxyz0123456789="
		[alerts]
		webhook = ["https://hooks.slack.com/services/T0/SECRET13", "https://host/ x/SECRET14?sign=SECRET15#key=SECRET16"]
		alertmanager = ["http://user:SECRET17%40x@host:9093"]
		heartbeat = "https://SECRET18@ping/SECRET19"`);
	const redaction = new Redaction();
	const listed = JSON.stringify(listSettings(loaded, redaction));
	assert.doesNotMatch(listed, /SECRET/);
	assert.match(listed, /"https:\/\/hooks\.slack\.com\/\[hidden\]".*"http:\/\/host:9093"/);
	assert.match(listed, /"API_KEY":"\[hidden\]"/);
	const quoted = [1, '2abcdef', 3, 4, 5, 6, '7abc', '8abc', '9abc', 10, 11, 13, 14, 15, 16, '17@x', 18, 19];
	for (const part of quoted) {
		assert.deepEqual(redaction.json({ errors: [`services said: SECRET${part}!`] }), {
			errors: ['services said: [hidden]!'],
		});
	}
});

test('a URL that no setting names keeps only its server', () => {
	assert.equal(
		new Redaction().json('POST https://u:p@host/bot1:abc/send?x=y: refused, as did http://a:1/rpc/v1.'),
		'POST https://host/[hidden]: refused, as did http://a:1/rpc/v1.',
	);
});

test('variables keep their names, and hide their values', async () => {
	const settings = listSettings(await load('winning.env = { CUDA_VISIBLE_DEVICES = "7" }'));
	assert.deepEqual(settings.find(({ key }) => key === 'winning.env').value, { CUDA_VISIBLE_DEVICES: '[hidden]' });
});
