import assert from 'node:assert/strict';
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { parameterFiles } from '../../src/domain/proofs/parameters.ts';
import { residentCli as cli } from '../support/cli.ts';
import { FileServer } from '../support/fakes/file-server.ts';
import { copyParams, ensureParams } from '../support/native-fixtures.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const root = temporaryFolder('poster-params-cli-');
const home = join(root, 'no-home');

test('fetch requires --for without a config', async () => {
	const { code, stderr } = await cli('params', 'fetch', '--home', home, '--dir', join(root, 'a'));
	assert.equal(code, 2);
	assert.match(stderr, /--for verify/);
});

test('a source that is neither a folder nor http is refused and named in the error', async () => {
	for (const source of ['ftp://h/', '']) {
		const words = ['params', 'fetch', '--for', 'verify', '--dir', join(root, 'a'), '--source', source];
		const { code, stderr } = await cli(...words);
		assert.equal(code, 2);
		assert.match(stderr, /'--source .*Expected a directory or an http\(s\) URL/);
	}
});

test('fetch requests the key by CID and reports a digest mismatch', async (t) => {
	const server = new FileServer(Buffer.alloc(3_076));
	t.after(() => server.stop());
	const url = await server.start();
	const folder = join(root, 'b');
	const words = ['params', 'fetch', '--home', home, '--dir', folder, '--size', '2KiB', '--for', 'verify'];
	const { code, stdout } = await cli(...words, '--source', url, '--json');
	assert.equal(code, 1);
	const { error } = JSON.parse(stdout);
	assert.equal(error.code, 'params-unavailable');
	assert.match(error.message, /has digest [0-9a-f]{32}, expected 0e0958009936b9d5e515ec97b8cb792d/);
	assert.deepEqual(server.paths, ['/ipfs/QmcS5JZs8X3TdtkEBpHAdUYjdNDqcL7fWQFtQz69mpnu2X']);
	assert.deepEqual(
		(await readdir(folder)).filter((name) => !name.endsWith('.part')),
		[],
	);
});

test('verify distinguishes test parameters and missing files from published ones', async () => {
	const folder = join(root, 'generated');
	await copyParams(folder);
	const words = ['params', 'verify', '--home', home, '--dir', folder, '--json'];
	const { code, stdout } = await cli(...words);
	assert.equal(code, 1);
	const found = JSON.parse(stdout).files as { code: string }[];
	assert.deepEqual(found.map((file) => file.code).sort(), ['params-circuit', 'params-digest']);
	const all = await cli(...words, '--size', '8MiB');
	assert.deepEqual(
		(JSON.parse(all.stdout).files as { code: string }[]).map((file) => file.code),
		['params-missing', 'params-missing'],
	);
	const empty = await cli('params', 'verify', '--home', home, '--dir', root);
	assert.equal(empty.code, 1);
	assert.match(empty.stderr, /contains no published parameter files/);
});

test('generate-test refuses a folder with published files and reports its results', async () => {
	const folder = await ensureParams();
	const { code, stdout } = await cli('params', 'generate-test', '--dir', folder);
	assert.equal(code, 0);
	assert.match(stdout, /window 2KiB: already present/);
	assert.match(stdout, /accepts forged proofs/);
	const mixed = join(root, 'mixed');
	const made = await cli('params', 'generate-test', '--dir', mixed, '--size', '32GiB');
	assert.equal(made.code, 2, 'large sizes take days');
});

test('a truncated file is reported before it is hashed', async () => {
	const [, file] = parameterFiles([10], true);
	await writeFile(join(root, file?.name ?? ''), Buffer.alloc(1_000));
	const { stdout } = await cli('params', 'verify', '--home', home, '--dir', root, '--json');
	assert.deepEqual(
		(JSON.parse(stdout).files as { code: string }[]).map(({ code }) => code),
		['params-truncated'],
	);
});

test('fetch accepts complete test parameters, and names those that are missing', async () => {
	const folder = await ensureParams();
	const config = join(root, 'test.toml');
	await writeFile(config, `[prover]\n[proofs]\nparams = "published"\ntest_parameters = "${folder}"`);
	const fetch = (size: string) => cli('params', 'fetch', '--config', config, '--source', root, '--size', size);
	assert.ok((await fetch('2KiB')).stdout.includes(`${folder} has all files needed to prove`));
	assert.match((await fetch('8MiB')).stderr, /test parameters .* lack: window 8MiB/);
	assert.match((await cli('params', 'verify', '--config', config)).stderr, /uses test parameters/);
});
