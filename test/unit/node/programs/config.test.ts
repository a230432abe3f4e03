import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { limits } from '../../../../src/domain/limits.ts';
import { allowList, isLoopback, parseListen } from '../../../../src/miner-protocols/listen.ts';
import { loadConfig, parseConfig } from '../../../../src/node/base/config/config.ts';
import { minerTargets } from '../../../../src/node/base/config/resolve/software-targets.ts';
import { RECORDINGS } from '../../../support/lotus-recordings.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

test("storage paths come from Lotus's and Damocles' own files, which errors never quote", async (t) => {
	const root = temporaryFolder('poster-stores-', t);
	const write = async (name, text) => {
		await mkdir(dirname(join(root, name)), { recursive: true });
		await writeFile(join(root, name), text);
	};
	await write('store-1/sectorstore.json', '{}');
	await write('store-2/other', '');
	await write(
		'sector-manager.cfg',
		`[Common]\nScanPersistStores = ["${root}/store-*"]\n[[Common.PersistStores]]\nPath = "/a/"`,
	);
	await write(
		'config.toml',
		`[storage]\npaths = ["/a"]\nlotus_storage = ["${RECORDINGS}"]\ndamocles_config = "sector-manager.cfg"`,
	);
	const load = () => loadConfig(join(root, 'config.toml'));
	assert.deepEqual((await load()).storage.paths, ['/a', '/MINER_REPO', join(root, 'store-1')]);
	await write('sector-manager.cfg', 'Token = secret');
	await assert.rejects(load(), {
		code: 'config-path',
		message: /cfg is not a valid sector-manager.cfg \(syntax error in line 1\)$/,
	});
	// Go ignores the case of keys, and reads integers that JavaScript cannot hold.
	await write('sector-manager.cfg', 'Big = 9223372036854775807\n[[common.persistStores]]\npath = "/b"');
	assert.deepEqual((await load()).storage.paths, ['/a', '/MINER_REPO', '/b']);
	await write('config.toml', '[storage]\nlotus_storage = ["storage.json"]');
	await assert.rejects(load(), { advice: /that this user can read/ });
	for (const [entry, line] of [
		['{"Path": "/a"},', 4],
		['{"Path": secret}', 3],
		['{"Path": "/a}', 3],
		['{"Path": "/a"}\n{"Path": "/b"}', 4],
	]) {
		await write('storage.json', `{\n"StoragePaths": [\n${entry}\n]\n}\n`);
		await assert.rejects(load(), {
			message: new RegExp(`json \\(syntax error in line ${line}\\)$`),
			advice: /^Correct that file/,
		});
	}
	await write('storage.json', ' '.repeat(limits.configFileBytes + 1));
	await assert.rejects(load(), { code: 'config-path', message: /is too large/ });
	await write('config.toml', '[storage]\ndamocles_config = "/dev/zero"');
	await assert.rejects(load(), { code: 'config-path', message: /not a regular file/ });
	await write('storage.json', '{"StoragePaths":null}');
	await write('config.toml', `[storage]\nlotus_storage = ["storage.json", "${RECORDINGS}"]`);
	assert.deepEqual((await load()).storage.paths, ['/MINER_REPO']);
	await write('config.toml', '[storage]\nlotus_storage = ["storage.json"]');
	await assert.rejects(load(), { code: 'config-path', message: /lists no storage paths/ });
});

test('listeners default to loopback, and a section that cannot work is refused', () => {
	const { lotusWorker, remoteVanilla } = parseConfig(
		'[lotus_worker]\n[remote_vanilla]\n[storage]\npaths = ["/a"]',
		'c',
	);
	for (const { listen } of [lotusWorker, remoteVanilla]) assert.ok(isLoopback(parseListen(listen).host));
	for (const [text, message] of [
		['[storage]', /storage.paths/],
		['[remote_vanilla]\n[storage]\nproxy = ["$A"]', /needs local storage/],
		['[lotus_worker]\nwinning = true', /needs \[winning\]/],
		['[lotus_worker]\nwindow = false', /both off/],
		['[lotus_worker]\nlisten = "host:99999"', /host:port/],
	]) {
		assert.throws(() => parseConfig(text, 'c'), message);
	}
	assert.throws(() => minerTargets('option', ['$POSTER_UNSET']), /POSTER_UNSET is not set/);
	assert.throws(() => minerTargets('option', ['/ip4/127.0.0.1/tcp/2345/http']), /has no token/);
});

test('an allow-list admits loopback and its entries only', () => {
	const allows = allowList(['192.0.2.0/25', '2001:db8::1']);
	for (const address of ['127.0.0.1', '192.0.2.9', '::ffff:192.0.2.9', '2001:db8::1']) assert.ok(allows(address));
	for (const address of ['192.0.2.200', '2001:db8::2', '0.0.0.0', 'host', undefined]) assert.ok(!allows(address));
	assert.throws(() => allowList(['192.0.2.0/33']), { code: 'bad-value' });
});
