import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { configReference } from '../../../../../scripts/config-reference.ts';
import { isPosterError } from '../../../../../src/domain/errors.ts';
import {
	checkNetwork,
	configuredEpochMs,
	configuredRoles,
	loadConfig,
	parseConfig,
} from '../../../../../src/node/base/config/config.ts';
import { configText } from '../../../../../src/node/base/config/show/template.ts';
import { fc } from '../../../../support/seeded.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const repository = resolve(import.meta.dirname, '../../../../..');
const root = temporaryFolder('poster-config-');

const parse = (text: string): ReturnType<typeof parseConfig> => parseConfig(text, '/etc/poster/config.toml');

/** Invalid configs and their expected errors. */
const bad: readonly (readonly [text: string, message: RegExp, code?: string])[] = [
	['[network]\nlisten = []', /network\.listen: length must be at least 1/],
	['[network]\nlisten = ["/ip4/nowhere"]', /network\.listen\[0\]: expected a multiaddr/],
	['[network]\nbootstrap = ["/ip4/1.2.3.4/tcp/1/p2p/12D3KooW"]', /peer id is incomplete/],
	['[network]\nlistn = []', /network: unknown option "listn"; did you mean "listen"\?/],
	['[prover]\nlog_level = "debug"', /"log_level"; it belongs above the first section/],
	['[constructor]\n__proto__ = 1', /unknown option or section "constructor"/],
	['[network]\ntoString = false', /network: unknown option "toString"/],
	['[network.__proto__]\nlisten = []', /network: unknown option "__proto__"/],
	['[chian]\n', /unknown option or section "chian"; did you mean "chain"\?/],
	['[networks]\n', /unknown option or section "networks"; did you mean "network"\?/],
	['[wallet]\n', /"wallet"; expected one of extends, log_level, epoch_ms, network, chain/],
	['[prover]\nslots = [{ knd = "cpu" }]', /prover\.slots\[0\]: unknown option "knd"; did you mean "kind"\?/],
	['[winning]\nprotocol = "damocles"', /needs winning\.worker/],
	['[prover]\n[winning]\nprotocol = "damocles"\nworker = "p"', /needs local paths in \[storage\]/],
	['[prover]\nslots = 0', /prover\.slots: must be at least 1/],
	['[prover]\nslots = "two"', /prover\.slots: expected a count from 0 to 64/],
	[
		'[prover]\nslots = [{ kind = "gpu", device = 0, lock_dir = "t" }, { kind = "gpu", device = 1, lock_dir = "t" }]',
		/prover\.slots: two GPUs must not share a lock_dir/,
	],
	['[chain]\n', /chain\.url: is missing/],
	['[prover]\nwebhook = "x"', /"webhook"; it belongs under \[alerts\]/],
	['[chain]\nurl = "lotus"', /chain\.url: expected a URL/],
	['[storage]\npaths = []', /storage\.paths: is required/],
	['[submitter]\nminers = [{ miner = "f01000", wallet = "node" }]', /\[submitter\] needs \[chain\]/],
	[
		'[submitter]\nminers = [{ miner = "f1abc", wallet = "node" }]',
		/submitter\.miners\[0\]\.miner: expected a miner address/,
	],
	['[submitter]\nmax_fee_fil = "1e3"\nminers = []', /max_fee_fil: expected an amount such as/],
	['[submitter]\nmax_fee_fil = "0.0"\nminers = []', /max_fee_fil: must be greater than 0/],
	['[control]\naddress = "0.0.0.0:4150"', /control\.address: expected a loopback address/],
	['[control]\naddress = "127.0.0.1:70000"', /above 65535/],
	['epoch_ms = 1.5', /epoch_ms: the smallest unit is 1 ms/],
	['epoch_ms = 1', /epoch_ms/],
	['log_level = "loud"', /log_level/],
	['[network\n', /config\.toml:1:/, 'config-syntax'],
	['[chain]\nurl = http://x', /config\.toml:2:/, 'config-syntax'],
];

for (const [text, message, code = 'config-invalid'] of bad) {
	test(`refused with the place and the reason: ${text.replaceAll('\n', ' ')}`, () => {
		assert.throws(() => parse(text), { code, message, advice: /./ });
	});
}

test('a name with a missing letter gets the right suggestion', async () => {
	const names = configReference()
		.split(/^## /m)
		.flatMap((part) => {
			const [, header, section] = /^`(\[+(\w+)\]+)`/.exec(part) ?? [];
			const keys = [...part.matchAll(/^### `(\w+)`$/gm)].map((match) => ({ header, key: match[1] as string }));
			return section === undefined ? keys : [...keys, { header: undefined, key: section }];
		});
	assert.ok(names.length > 25);
	await fc.assert(
		fc.property(fc.constantFrom(...names), fc.nat({ max: 20 }), ({ header = '', key }, at) => {
			fc.pre(key[at % key.length] !== '_');
			const typo = key.slice(0, at % key.length) + key.slice((at % key.length) + 1);
			const text = `${header}\n${typo} = 1`;
			assert.throws(() => parse(text), new RegExp(`unknown option.* "${typo}"; did you mean "${key}"`));
		}),
	);
});

test('errors beyond the limit are only counted', () => {
	const text = Array.from({ length: 30 }, (_, i) => `zzzz${i} = 1`).join('\n');
	assert.throws(
		() => parse(text),
		(error) => isPosterError(error) && error.message.includes('and 20 more') && error.meta['issues'] === 30,
	);
});

test('an empty file is a node without roles, with every default', () => {
	const config = parse('');
	assert.deepEqual(configuredRoles(config), []);
	assert.deepEqual(config.network, { listen: ['/ip4/0.0.0.0/tcp/4101'], announce: [], bootstrap: [], dht: true });
	assert.equal(config.control.address, '127.0.0.1:0');
	assert.equal(config.epochMs, undefined);
});

test('sections enable roles, and amounts, ids, slots and paths are parsed', () => {
	const config = parse(`
[chain]
url = "ws://127.0.0.1:1234/rpc/v1"
token_file = "~/token"
[storage]
paths = ["sectors", "/mnt/x"]
[prover]
slots = 2
[submitter]
max_fee_fil = "0.25"
miners = [{ miner = "t01000", wallet = "key" }, { miner = "f02", wallet = "node" }]
[proofs]
test_parameters = "./test"`);
	assert.deepEqual(configuredRoles(config), ['chain', 'storage', 'prover', 'submitter']);
	assert.equal(config.chain?.tokenFile, join(homedir(), 'token'));
	assert.deepEqual(config.storage?.paths, ['/etc/poster/sectors', '/mnt/x']);
	assert.deepEqual(config.prover?.slots, [{ kind: 'cpu' }, { kind: 'cpu' }]);
	assert.equal(config.submitter?.maxFeeFil, 250_000_000_000_000_000n);
	assert.deepEqual(config.submitter?.miners, [
		{ miner: 1000, wallet: '/etc/poster/key' },
		{ miner: 2, wallet: 'node' },
	]);
	assert.equal(config.proofs.testParameters, '/etc/poster/test');
});

test('a source of parameters is a gateway, a folder or the mesh', () => {
	const sourcesOf = (...sources: string[]) => parse(`[proofs]\nsources = ${JSON.stringify(sources)}`).proofs.sources;
	assert.deepEqual(sourcesOf('https://h/ipfs/', 'HTTPS://h/ipfs/', 'mesh', 'share', '/c:/x'), [
		'https://h/ipfs/',
		'HTTPS://h/ipfs/',
		'mesh',
		'/etc/poster/share',
		'/c:/x',
	]);
	for (const source of ['ftp://h/', 'file:///mnt/share', 's3://bucket', 'HTTPS+x://h', '']) {
		assert.throws(() => sourcesOf(source), { code: 'config-invalid' }, source);
	}
});

test('test parameters are refused only on public networks', () => {
	const config = parse('[proofs]\ntest_parameters = "x"');
	for (const network of ['mainnet', 'testnetnet', 'calibrationnet']) {
		assert.throws(() => checkNetwork(config, network), { code: 'config-test-parameters' });
	}
	checkNetwork(config, 'testing');
	checkNetwork(parse(''), 'mainnet');
});

test('the epoch duration comes from the config, the network name or measurement', () => {
	assert.equal(configuredEpochMs(parse('epoch_ms = 400'), 'mainnet'), 400);
	assert.equal(configuredEpochMs(parse(''), 'calibrationnet'), 30_000);
	assert.equal(configuredEpochMs(parse(''), 'testing'), undefined);
});

test('a new config holds only the given values, and points to the reference', () => {
	const text = configText({
		chain: { url: 'ws://h/rpc/v1', token_file: undefined },
		prover: { slots: [{ kind: 'gpu', device: 1, threads: undefined }] },
		winning: {},
		alerts: {},
		storage: false,
		epoch_ms: 500,
	});
	assert.match(text, /docs\/config\.md/);
	assert.deepEqual(text.match(/^[^#\n].*/gm), [
		'storage = false',
		'epoch_ms = 500',
		'[chain]',
		'url = "ws://h/rpc/v1"',
		'[prover]',
		'slots = [{ kind = "gpu", device = 1 }]',
		'[winning]',
	]);
	assert.deepEqual(configuredRoles(parse(text)), ['chain', 'prover']);
});

test('a new config has a long list on one line per entry', () => {
	const paths = Array.from({ length: 2000 }, (_, i) => `/mnt/disk "${i}"`);
	const text = configText({ storage: { paths } });
	assert.equal(text.match(/^ {2}"/gm).length, 2000);
	assert.deepEqual(parse(text).storage.paths, paths);
});

test('every example and default of the reference is valid', () => {
	const text = configReference()
		.split(/^(?=##)/m)
		.filter((part) => !part.includes('As [under'))
		.map((part) => {
			const name = /^#+ `(.+)`/.exec(part)?.[1] ?? '';
			const value = (/^- Example: `(.+)`/m.exec(part) ?? /^- Default: `(.+)`/m.exec(part))?.[1];
			return part.startsWith('###') ? `${name} = ${value}` : name;
		})
		.join('\n');
	// The example of [[miner_software]] is Curio. These two keys belong to other programs, so each gets an entry of its own.
	const otherKeys = /^(repo|config_file) = .*$/gm;
	const [repo, configFile] = text.match(otherKeys) ?? [];
	parse(`[[miner_software]]\nprogram = "lotus"\nminers = ["f01000"]\n${repo}`);
	parse(`[[miner_software]]\nprogram = "damocles"\nminers = ["f01000"]\n${configFile}`);
	const config = parse(
		text.replace(otherKeys, '').replaceAll('12D3KooW…', '12D3KooWBXvQwoQpTCQoSU6VVCpJBZjoxVqPmwwNMjFi2GuFNqn8'),
	);
	assert.deepEqual(configuredRoles(config), ['chain', 'storage', 'prover', 'submitter']);
});

test('docs/config.md is up to date', async () => {
	const page = await readFile(join(repository, 'docs/config.md'), 'utf8');
	assert.ok(page.includes(configReference()), 'run npm run docs');
});

test('every example config in bootstrap/ is valid', async () => {
	const folder = join(repository, 'bootstrap');
	const roles = {};
	for (const name of readdirSync(folder).filter((name) => name.endsWith('.toml')))
		roles[name] = configuredRoles(parseConfig(await readFile(join(folder, name), 'utf8'), name));
	assert.deepEqual(roles, {
		'all-in-one.toml': ['chain', 'storage', 'prover', 'submitter'],
		'bootstrap.toml': [],
		'chain-submitter.toml': ['chain', 'submitter'],
		'prover.toml': ['prover'],
		'storage.toml': ['storage'],
	});
});

test('a missing required file is an error, but a missing storage path is not', async () => {
	const file = join(root, 'config.toml');
	await assert.rejects(loadConfig(file), (error) => {
		assert.ok(isPosterError(error, 'config-missing'));
		const [examples = ''] = /\/\S+/.exec(error.advice ?? '') ?? [];
		assert.ok(readdirSync(examples).includes('all-in-one.toml'), error.advice);
		assert.doesNotMatch(error.advice ?? '', /init/, 'it refuses a folder with keys');
		return true;
	});
	await writeFile(file, '[storage]\npaths = ["/not/mounted"]');
	await loadConfig(file);
	for (const [text, message] of [
		['[chain]\nurl = "http://x"\ntoken_file = "none"', /token_file/],
		['[chain]\nurl = "http://x"\n[submitter]\nminers = [{ miner = "f01", wallet = "none" }]', /wallet/],
		['[prover]\nslots = [{ kind = "gpu" }, { lock_dir = "none" }]', /lock_dir/],
	]) {
		await writeFile(file, text);
		await assert.rejects(loadConfig(file), { code: 'config-path', message });
	}
});

test('a worker program must exist and must not be a relative path', async () => {
	const file = join(root, 'config.toml');
	const sections = {
		'prover.slots.worker': '[prover]\nslots = [{}, { worker = WORKER }]',
		'storage.worker': '[storage]\npaths = ["/x"]\nworker = WORKER',
		'winning.worker': '[winning]\nworker = WORKER',
		'native.worker': '[native]\nworker = WORKER',
		'native.gpu_worker': '[native]\ngpu_worker = WORKER',
	};
	for (const [option, text] of Object.entries(sections)) {
		const withWorker = async (...words: string[]): Promise<unknown> => {
			await writeFile(file, text.replace('WORKER', JSON.stringify(words)));
			return loadConfig(file);
		};
		await withWorker(process.execPath, 'x');
		await withWorker('poster-native');
		const missing = `${option}: ${join(root, 'none')} cannot be read`;
		// A GPU's missing worker takes out only its slots.
		if (option === 'native.gpu_worker') await withWorker(join(root, 'none'));
		else await assert.rejects(withWorker(join(root, 'none')), { code: 'config-path', message: missing });
		for (const words of [['./x'], ['bin/x'], [''], []]) {
			await assert.rejects(withWorker(...words), { code: 'config-invalid' }, `${option} ${words.join()}`);
		}
	}
});

test('syntax errors contain no control characters', () => {
	assert.throws(
		() => parse('\u0007\u001b[31m = 1\n'),
		(error) => isPosterError(error, 'config-syntax') && !/[\p{Cc}--\n]/v.test(error.message),
	);
});

test('no config error shows a token or key, whichever option it was pasted into', async () => {
	const file = join(root, 'secret.toml');
	const token = 'eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJBbGxvdyI6WyJyZWFkIl19.s3cret';
	const apiInfo = `${token}:/ip4/127.0.0.1/tcp/1234/http`;
	const chain = '[chain]\nurl = "ws://127.0.0.1:1234"\n';
	const urls = [`${apiInfo}x`, `ws://${apiInfo}`, 'ws://user:s3cret@127.0.0.1', 'ws://127.0.0.1/rpc/v1?key=s3cret'];
	const keys = [`${'7b22'.repeat(30)}s3cret`, '{"Type":"bls","PrivateKey":"a/s3cret="}'];
	for (const text of [
		...urls.flatMap((url) => [`[chain]\nurl = "${url}"`, `${chain}fallback = [{ url = "${url}" }]`]),
		...keys.map((key) => `${chain}[submitter]\nminers = [{ miner = "f01", wallet = '${key}' }]`),
		`${chain}token_file = "${token}"`,
		`${chain}token_file = "${apiInfo}"`,
		`${chain}token = "${token}"`,
		`${chain}"${token}" = true`,
		`${chain}fallback = ["${apiInfo}x"]`,
		`chain = "${apiInfo}"`,
		`[chain]\nurl = ${apiInfo}`,
		`# ${apiInfo}\n[chain`,
		`[network]\nbootstrap = ["${apiInfo}"]`,
		'[prover]\nexternal = [{ bin = "x", env = "KEY=s3cret" }]',
		token,
	]) {
		await writeFile(file, text);
		await assert.rejects(
			loadConfig(file),
			(error) => {
				assert.doesNotMatch(inspect(error, { depth: null }), /s3cret/);
				return isPosterError(error, 'config-invalid', 'config-syntax', 'config-path');
			},
			text,
		);
	}
});

test('a repeated section header points to the first one', () => {
	assert.throws(() => parse('\n[alerts]\n[prover]\n[alerts] # mine\n'), {
		advice: /^\[alerts\] is already on line 2\./,
	});
});
