import assert from 'node:assert/strict';
import { chmod, readFile, rm, stat, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { isPosterError } from '../../../../../src/domain/errors.ts';
import { Ed25519Identity } from '../../../../../src/io/identity/ed25519.ts';
import { createHome, type Home, homePaths, openHome } from '../../../../../src/node/base/home/home.ts';
import { decodeMeshKey, encodeMeshKey } from '../../../../../src/node/base/home/mesh-key.ts';
import { readSigningKey } from '../../../../../src/node/base/home/operator-key-file.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-home-');
let homes = 0;

const meshKey = Buffer.alloc(32, 7);

async function makeHome(): Promise<Home & { operatorKey: Ed25519Identity }> {
	const operatorKey = Ed25519Identity.generate();
	const keys = { identity: Ed25519Identity.generate(), meshKey, operator: { key: operatorKey } };
	return { ...(await createHome(join(root, String(homes++)), keys)), operatorKey };
}

test('a home round-trips, and only its owner can read the secrets', async () => {
	const made = await makeHome();
	const read = await openHome(made.paths.root);
	assert.equal(read.identity.id, made.identity.id);
	assert.equal(read.operatorId, made.operatorKey.id);
	assert.deepEqual(Buffer.from(read.meshKey), meshKey);
	assert.equal((await readSigningKey(read, {})).id, made.operatorKey.id);
	for (const file of [made.paths.identityKey, made.paths.meshKey, made.paths.operatorKey]) {
		assert.equal((await stat(file)).mode & 0o777, 0o600, file);
	}
	assert.equal((await stat(made.paths.root)).mode & 0o777, 0o700);
});

test('keys are never overwritten', async () => {
	const { paths } = await makeHome();
	const before = await readFile(paths.identityKey);
	const keys = { identity: Ed25519Identity.generate(), meshKey, operator: { key: Ed25519Identity.generate() } };
	await assert.rejects(
		createHome(paths.root, keys),
		(error) => isPosterError(error, 'home-exists') && !/remove|delete/.test(error.advice ?? ''),
		'nobody is told to throw keys away',
	);
	assert.deepEqual(await readFile(paths.identityKey), before);
});

test('a lone operator key is not overwritten', async () => {
	const home = await makeHome();
	const { paths, operatorKey } = home;
	await rm(paths.identityKey);
	const keys = { identity: Ed25519Identity.generate(), meshKey, operator: { key: Ed25519Identity.generate() } };
	await assert.rejects(createHome(paths.root, keys), { code: 'home-exists' });
	assert.equal((await readSigningKey(home, {})).id, operatorKey.id);
});

test('opening an uninitialized directory suggests init', async () => {
	await assert.rejects(openHome(join(root, 'nowhere')), { code: 'home-missing', advice: /init/ });
});

test('any secret that others can read is refused', async () => {
	for (const file of ['identityKey', 'meshKey', 'operatorKey'] as const) {
		const home = await makeHome();
		const { paths } = home;
		await chmod(paths[file], 0o640);
		const opened = file === 'operatorKey' ? readSigningKey(home, {}) : openHome(paths.root);
		await assert.rejects(opened, { code: 'key-mode', message: /640/ });
	}
});

test('a missing or broken key file is named', async () => {
	for (const file of ['meshKey', 'operatorId'] as const) {
		const { paths } = await makeHome();
		await unlink(paths[file]);
		await assert.rejects(openHome(paths.root), { code: 'key-missing', message: new RegExp(paths[file]) });
	}
	for (const file of ['meshKey', 'operatorId', 'identityKey'] as const) {
		const { paths } = await makeHome();
		await writeFile(paths[file], 'garbage');
		await assert.rejects(openHome(paths.root), { code: 'key-bad', message: new RegExp(paths[file]) });
	}
	for (const [file, advice] of [
		['identityKey', /backup.*join again/s],
		['operatorId', /another member/],
		['operatorKey', /spare key.*backup/],
	] as const) {
		const home = await makeHome();
		const { paths } = home;
		await writeFile(paths[file], 'garbage');
		const read = file === 'operatorKey' ? readSigningKey(home, {}) : openHome(paths.root);
		await assert.rejects(read, { code: 'key-bad', advice }, file);
	}
	const { paths } = await makeHome();
	await writeFile(paths.identityKey, 'x'.repeat(1 << 20));
	await assert.rejects(openHome(paths.root), { code: 'file-too-long' });
});

test('no error shows what is in a key file', async () => {
	const { paths } = await makeHome();
	await writeFile(paths.meshKey, '/key/swarm/psk/1.0.0/\n/base16/\nsecretsecret');
	await assert.rejects(
		openHome(paths.root),
		(error) =>
			isPosterError(error) && !JSON.stringify([error.message, error.advice, error.meta]).includes('secretsecret'),
	);
});

test('a mesh key has the three lines and the 95 bytes of a libp2p swarm key', () => {
	const text = encodeMeshKey({ meshKey });
	assert.equal(text, `/key/swarm/psk/1.0.0/\n/base16/\n${'07'.repeat(32)}`);
	assert.equal(text.length, 95);
	const variants = [
		text,
		`${text}\n`,
		text.replaceAll('\n', '\r\n'),
		text.toUpperCase().replace('/KEY/SWARM/PSK/1.0.0/', '/key/swarm/psk/1.0.0/').replace('/BASE16/', '/base16/'),
	];
	for (const variant of variants) assert.deepEqual(decodeMeshKey(Buffer.from(variant), 'f'), { meshKey });
	for (const bad of ['', text.slice(0, -1), `${text}0`, text.replace('base16', 'base64'), text.replace('7', 'g')]) {
		assert.throws(() => decodeMeshKey(Buffer.from(bad), 'f'), { code: 'key-bad' });
	}
});

test('all paths are inside the home', () => {
	const paths = homePaths('some/where');
	for (const path of Object.values(paths)) assert.ok(path.startsWith(paths.root), path);
});
