/** Values as operators type them give the right result, in a flag and in the config alike. */
import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import * as flags from '../../../../../../src/cli/arguments/options.ts';
import { parseApiInfo, parseToken } from '../../../../../../src/io/chain/rpc/endpoint-url.ts';
import { configuredRoles, loadConfig, parseConfig } from '../../../../../../src/node/base/config/config.ts';
import { temporaryFolder } from '../../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-values-');
const TOKEN = 'eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJBbGxvdyI6WyJyZWFkIl19.s3cret';
const parse = (text) => parseConfig(text, '/etc/poster/config.toml');
const SUBMITTER = '[chain]\nurl = "h:1"\n[submitter]\nminers = { miner = 1000, wallet = "node" }\n';

const kinds = {
	sizes: {
		flag: flags.sizeBytes,
		config: (value) => parse(`[spool]\nmax_bytes = ${value}`).spool.maxBytes,
		good: [
			[2 ** 35, 2 ** 35, '32 GiB', '32gib', '32G', '32Gi', '0.03125TiB', '34359738368 B'],
			[32e9, '32 GB'],
		],
		bad: { '1,024 MiB': /comma/, '1.5': /needs a unit/, '3 Gbit': /unit/, '': /32 GiB/ },
	},
	durations: {
		flag: flags.milliseconds(50, 600_000),
		config: (value) => parse(`epoch_ms = ${value}`).epochMs,
		good: [[90_000, 90_000, '90000', '90s', '90 S', '1m30s', '0h1m30s', '1.5 min', '1 minute 30 seconds']],
		bad: { '1M': /months/, '1m30': /unit is missing/, '1:30': /15s/ },
	},
	miners: {
		flag: flags.minerIds,
		config: (value) => parse(`[winning]\nminers = ${value}`).winning.miners,
		good: [
			[[1000], 1000, '1000', 'F01000', 't01000'],
			[[1000, 1001], 'f01000, 1001,'],
		],
		bad: { f1000: /f01000/, '1,000': /f01000/ },
	},
	'peer addresses': {
		flag: flags.peerAddresses,
		config: (value) => parse(`[network]\nbootstrap = ${value}`).network.bootstrap,
		good: [
			[
				['/ip4/192.0.2.1/tcp/4101'],
				'/ip4/192.0.2.1/tcp/4101',
				'/IP4/192.0.2.1/TCP/4101/',
				'192.0.2.1:4101',
				'192.0.2.1',
			],
			[['/ip6/::1/tcp/5', '/dns/gpu-1/tcp/6'], '[::1]:5, gpu-1:6'],
		],
		bad: { '/ip4/192.0.2.1': /multiaddr/, '/ip4/192.0.2.1/tcp/1234/http': /of an API/, 'h:70000': /multiaddr/ },
	},
	paths: {
		flag: flags.pathList,
		config: (value) => parse(`[storage]\npaths = ${value}`).storage.paths,
		good: [
			[[join(homedir(), 'x')], '~/x', '$HOME/x', '~/x\r'],
			[['/a b', '/c'], '/a b, /c'],
		],
		bad: { '~lotus/x': /expanded/, '$DATA/x': /expanded/, 'C:\\x': /Windows/, [TOKEN]: /secret/ },
	},
	'sector sizes': {
		flag: flags.sectorSizes,
		config: (value) => parse(`[proofs]\nsector_sizes = ${value}`).proofs.sectorSizes,
		good: [[['32GiB'], '32 GiB', '32gb', '32G', 2 ** 35]],
		bad: { '32': /32GiB/ },
	},
};

for (const [name, { flag, config, good, bad }] of Object.entries(kinds)) {
	test(`${name} mean the same in a flag and in the config`, () => {
		for (const [expected, ...forms] of good) {
			for (const form of forms) {
				assert.deepEqual(flag(String(form)), expected, `flag ${String(form)}`);
				assert.deepEqual(config(JSON.stringify(form)), expected, `config ${String(form)}`);
			}
		}
		for (const [form, cause] of Object.entries(bad)) {
			assert.throws(() => flag(form), cause, form);
			assert.throws(() => config(JSON.stringify(form)), cause, form);
		}
	});
}

test('an amount in the config may have any unit of FIL', () => {
	const limit = (form) => parse(`${SUBMITTER}max_fee_fil = ${JSON.stringify(form)}`).submitter.maxFeeFil;
	for (const form of [0.5, '0.5', '.5', '0.5 FIL', '0.5fil', '500 mFIL', '500000 μFIL', ' 0.50\u00a0FIL '])
		assert.equal(limit(form), 5n * 10n ** 17n, String(form));
	for (const form of ['100 nanoFIL', '100_000_000_000 attoFIL']) assert.equal(limit(form), 10n ** 11n, form);
	const bad = {
		'0,5': /comma/,
		'-1': /negative/,
		'5 USD': /unit/,
		'0.5 aFIL': /smallest/,
		'500000000000000000': /supply/,
	};
	for (const [form, cause] of Object.entries(bad)) assert.throws(() => limit(form), cause, form);
});

test('a duration needs a unit unless the name of the flag has one', () => {
	assert.throws(() => flags.durationMs('24'), /unit is missing/);
	assert.equal(flags.durationMs('7d'), 7 * 86_400_000);
});

test('common names of the public networks become the name that the chain reports', () => {
	for (const name of ['calibnet', 'Calibration', 'calib']) assert.equal(flags.networkText(name), 'calibrationnet');
	assert.equal(flags.networkText('MainNet'), 'mainnet');
	assert.equal(flags.networkText('My-Net'), 'My-Net');
});

test('endpoints and tokens are read in every form that Lotus prints or stores', () => {
	const href = 'http://127.0.0.1:1234/rpc/v1';
	for (const address of [
		'/ip4/127.0.0.1/tcp/1234/http',
		'/ip4/0.0.0.0/tcp/1234',
		'ws://127.0.0.1:1234',
		`${href}/`,
		'127.0.0.1:1234',
	]) {
		assert.deepEqual(parseApiInfo(address), { href, label: href });
		const info = `${TOKEN}:${address}`;
		for (const form of [info, `FULLNODE_API_INFO=${info}\r\n`, `export FULLNODE_API_INFO="${info}"`]) {
			assert.deepEqual(parseApiInfo(form), { href, label: href, token: TOKEN });
			assert.equal(parseToken(form), TOKEN);
		}
	}
	assert.deepEqual(parseApiInfo(`${href}?token=${TOKEN}`), { href, label: href, token: TOKEN });
	assert.equal(parseToken(`Bearer ${TOKEN}\n`), TOKEN);
	assert.equal(parseApiInfo('/dns/node.example/tcp/443/wss').href, 'https://node.example/rpc/v1');
	assert.equal(parseApiInfo('WSS://node.example/key').label, 'https://node.example/...');
	assert.equal(parseApiInfo('/ip6/::1/tcp/2345/http', 'v0').href, 'http://[::1]:2345/rpc/v0');
	for (const text of [
		'',
		'node',
		'ftp://node',
		'http://user:pw@node',
		TOKEN,
		`${TOKEN}:1234`,
		`ws://${TOKEN}:/ip4/1.2.3.4/tcp/1`,
	]) {
		assert.throws(() => parseApiInfo(text), { code: 'bad-value' }, text);
	}
	const { chain } = parse('[chain]\nurl = "a:1,b:2"\nfallback = "c:3"');
	assert.deepEqual([chain.url, chain.fallback], ['a:1', [{ url: 'b:2' }, { url: 'c:3' }]]);
});

test('letter case, quoted numbers and Windows encodings do not change a config', async () => {
	const expected = parse('log_level = "warn"\n[network]\ndht = false\n[prover]\nslots = 2');
	const text = '\ufeffLogLevel = "WARN"\r\n[Network]\r\nDHT = "no"\r\n[PROVER]\r\nslots = "2"\r\n';
	for (const bytes of [Buffer.from(text), Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()]) {
		await writeFile(join(root, 'windows.toml'), bytes);
		assert.deepEqual(await loadConfig(join(root, 'windows.toml')), expected);
	}
	assert.throws(() => parse('LogLevel = "warn"\nlog_level = "info"'), { code: 'config-invalid' });
});

test('an overlay overrides a shared config key by key, and paths stay relative to their own file', async () => {
	const own = join(root, 'own.toml');
	const shared = join(root, 'shared/config.toml');
	await writeFile(own, 'extends = "shared/config.toml"\nprover = false\n[storage]\npaths = "mine"');
	await assert.rejects(loadConfig(own), { code: 'config-path' });
	await mkdir(join(root, 'shared'));
	await writeFile(shared, '[storage]\npaths = ["a", "b"]\nthreads = 3\n[prover]\n[proofs]\nparams = "params"');
	const config = await loadConfig(own);
	assert.deepEqual(configuredRoles(config), ['storage']);
	assert.deepEqual([config.storage.paths, config.storage.threads], [[join(root, 'mine')], 3]);
	assert.equal(config.proofs.params, join(root, 'shared/params'));
	assert.deepEqual((await loadConfig(own, { storage: { paths: ['/flag'] } })).storage.paths, ['/flag']);
	await writeFile(shared, 'typo = 1');
	await assert.rejects(loadConfig(own), /own\.toml on top of .*shared\/config\.toml is not valid/);
	await writeFile(shared, 'extends = "../own.toml"');
	await assert.rejects(loadConfig(own), /extends itself/);
});
