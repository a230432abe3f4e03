import assert from 'node:assert/strict';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { PosterError } from '../../../../../../src/domain/errors.ts';
import { RpcClient } from '../../../../../../src/miner-protocols/rpc-client.ts';
import { parseConfig } from '../../../../../../src/node/base/config/config.ts';
import { LiveConfig } from '../../../../../../src/node/base/config/reload/live-config.ts';
import { followClusterSecret, lotusWorkerMiners } from '../../../../../../src/node/base/config/reload/live-targets.ts';
import { ADMIN_TOKEN, READ_TOKEN } from '../../../../../support/programs/lotus/api.ts';
import { temporaryFolder } from '../../../../../support/temporary-folder.ts';

const config = (text: string) => parseConfig(text, '/home/config.toml');

test('a key that nobody follows keeps its value, and every reload reports it', async () => {
	const settings = new LiveConfig(config('[storage]\npaths = ["/a"]'));
	settings.follow(['storage.paths', 'alerts']);
	const wanted = config('[storage]\npaths = ["/b"]\ncache_bytes = "1 GiB"\n[alerts]\nheartbeat = "http://127.0.0.1/"');
	const needsRestart = ['storage.cache_bytes'];
	assert.deepEqual(await settings.apply(wanted), { applied: ['alerts.heartbeat', 'storage.paths'], needsRestart });
	assert.deepEqual(settings.current.storage, { paths: ['/b'], cacheBytes: 512 * 1024 ** 2 });
	assert.deepEqual(await settings.apply(wanted), { applied: [], needsRestart });
});

test('a role that is added or removed needs a restart, even if its section is followed', async () => {
	const start = config('[chain]\nurl = "ws://127.0.0.1:1/rpc/v1"');
	const settings = new LiveConfig(start);
	settings.follow(['chain', 'storage.paths']);
	const changes = await settings.apply(config('[storage]\npaths = ["/a"]'));
	assert.deepEqual(changes, { applied: [], needsRestart: ['chain', 'storage'] });
	assert.deepEqual(settings.current, start);
});

test('no feature commits if one refuses the config', async () => {
	const settings = new LiveConfig(config(''));
	const refusal = new PosterError('config-path', 'a file cannot be read');
	settings.follow(['log_level'], () => () => assert.fail('committed'));
	settings.follow(['alerts'], () => Promise.reject(refusal));
	await assert.rejects(settings.apply(config('log_level = "debug"')), refusal);
	assert.equal(settings.current.logLevel, 'info');
});

test('a commit sees the new config, and can report a file whose content changed', async () => {
	const settings = new LiveConfig(config(''));
	settings.follow(['log_level', 'chain'], (next) => () => {
		assert.equal(settings.current, next);
		return ['chain.token_file'];
	});
	assert.deepEqual((await settings.apply(config('log_level = "warn"'))).applied, ['chain.token_file', 'log_level']);
});

test('the token of an adapter is renewed in its running client, and another server needs a restart', async () => {
	const worker = (token, port) => config(`[lotus_worker]\napi_info = "${token}:/ip4/127.0.0.1/tcp/${port}/http"`);
	const settings = new LiveConfig(worker(READ_TOKEN, 2345));
	const rpc = new RpcClient(lotusWorkerMiners(settings)[0]);
	assert.deepEqual((await settings.apply(worker(ADMIN_TOKEN, 2346))).needsRestart, ['lotus_worker.api_info']);
	assert.equal(rpc.headers.authorization, `Bearer ${READ_TOKEN}`);
	assert.deepEqual((await settings.apply(worker(ADMIN_TOKEN, 2345))).applied, ['lotus_worker.api_info']);
	assert.equal(rpc.headers.authorization, `Bearer ${ADMIN_TOKEN}`);
});

test("Curio's secret is read again although the config is the same", async (t) => {
	const folder = temporaryFolder('poster-secret-', t);
	const file = join(folder, 'secret');
	const save = (byte) => writeFile(file, Buffer.alloc(32, byte).toString('base64'), { mode: 0o600 });
	await save(1);
	const same = config(`[storage]\npaths = "/a"\ncurio_secret_file = "${file}"\n[remote_vanilla]`);
	const settings = new LiveConfig(same);
	const secret = await followClusterSecret(settings);
	assert.deepEqual((await settings.apply(same)).applied, []);
	await save(2);
	assert.deepEqual([(await settings.apply(same)).applied, secret()[0]], [['storage.curio_secret_file'], 2]);
	await rm(file);
	await assert.rejects(settings.apply(same), { code: 'config-path' });
});

test('the last local storage path stays until a restart', async () => {
	const settings = new LiveConfig(config('[storage]\npaths = "/a"'));
	settings.follow(['storage.paths']);
	const changes = await settings.apply(config('[storage]\nproxy = "$MINER_API_INFO"'));
	assert.deepEqual(changes, { applied: [], needsRestart: ['storage.paths', 'storage.proxy'] });
});
