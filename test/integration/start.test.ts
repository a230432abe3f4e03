/** Starts that the real adapters refuse. test/whole/cli/bad-input.test.ts has the other mistakes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { stringify } from 'smol-toml';
import { EXIT } from '../../src/cli/process/exit.ts';
import { homePaths } from '../../src/node/base/home/home.ts';
import { cli } from '../support/cli.ts';
import { found } from '../support/founder.ts';
import { ensureParams } from '../support/native-fixtures.ts';

const OLDER_WORKER = join(import.meta.dirname, '../support/fakes/older-worker.ts');
const home = await mkdtemp(join(tmpdir(), 'poster-start-'));
await found(home);
const blocker = createServer().listen(0, '127.0.0.1');
await once(blocker, 'listening');
const { port } = blocker.address();
after(async () => {
	blocker.close();
	await rm(home, { recursive: true });
});

/** The process must end by itself, although it has begun to open its adapters. */
async function refuses(config: object, exit: number, text: RegExp): Promise<void> {
	await writeFile(homePaths(home).config, stringify({ network: { listen: ['/ip4/127.0.0.1/tcp/0'] }, ...config }));
	const { code, stderr } = await cli('start', '--home', home);
	assert.match(stderr, text);
	assert.equal(code, exit, stderr);
	assert.doesNotMatch(stderr, /^ {4}at /m, 'a stack');
}

test('a port in use, of the mesh', () =>
	refuses(
		{ network: { listen: [`/ip4/127.0.0.1/tcp/${port}`] } },
		EXIT.failed,
		/cannot listen: .*EADDRINUSE.*\n {2}Another process uses the port/,
	));

test('a port in use, of the control API', () =>
	refuses(
		{ control: { address: `127.0.0.1:${port}` } },
		EXIT.failed,
		/control\.address: cannot listen on .*EADDRINUSE.*\n {2}Set control\.address to a free port/,
	));

test('a native worker of an older version', async () => {
	const native = { worker: [process.execPath, OLDER_WORKER] };
	await refuses(
		{ prover: { slots: 1 }, native, proofs: { test_parameters: await ensureParams() } },
		EXIT.home,
		/is from release 0\.16\.0, and this node needs 0\.17 or later\n {2}Remove POSTER_NATIVE/,
	);
});
