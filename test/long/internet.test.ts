/** On loopback, Node's defaults do no harm. So this runs the tests of internet/client.ts against a server 320 ms away. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { assertMet, SLOW_LINK } from '../../scripts/needs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

test('downloads, notifications and full nodes reach a distant server', (t) => {
	assertMet(SLOW_LINK);
	const folder = temporaryFolder('poster-internet-', t);
	const [link, client] = ['link.sh', 'client.ts'].map((name) => join(import.meta.dirname, 'internet', name));
	const namespaces = ['--net', '--mount', '--pid', '--kill-child'];
	const words = [...namespaces, link, folder, '160', process.execPath, client, folder];
	const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
	const options = { env, encoding: 'utf8', timeout: 300_000, killSignal: 'SIGKILL' };
	const { status, stdout, stderr } = spawnSync('unshare', words, options);
	assert.equal(status, 0, stdout + stderr);
});
