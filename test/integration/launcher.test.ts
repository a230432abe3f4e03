/** Which Node bin/poster-node starts. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../support/temporary-folder.ts';

const LAUNCHER = join(import.meta.dirname, '../../bin/poster-node');

/** Runs the launcher with only its tools in PATH, and a Node of this version, if any. That Node prints "in PATH". */
function launch(t, version, variables = {}) {
	const PATH = temporaryFolder('poster-launcher-', t);
	for (const tool of ['dirname', 'readlink']) symlinkSync(`/usr/bin/${tool}`, join(PATH, tool));
	const script = `#!/bin/sh\nif [ "$1" = --version ]; then echo ${version}; else echo in PATH; fi\n`;
	if (version) writeFileSync(join(PATH, 'node'), script, { mode: 0o755 });
	return spawnSync(LAUNCHER, ['--help'], { env: { PATH, ...variables }, encoding: 'utf8' });
}

test('an older or missing Node gets one line of advice', (t) => {
	for (const version of ['v8.17.0', 'v25.9.0', undefined]) {
		const { status, stderr } = launch(t, version);
		assert.equal(status, 3);
		assert.match(stderr, new RegExp(`^error: poster-node needs Node 26 or newer, and found ${version ?? 'none'}.*\n$`));
	}
	for (const version of ['v26.0.0', 'v30.1.0']) assert.equal(launch(t, version).stdout, 'in PATH\n');
});

test('the Node that a unit names comes before the one in PATH, unless it has been removed', (t) => {
	assert.match(launch(t, 'v18.19.0', { POSTER_NODEJS: process.execPath }).stdout, /Usage: poster-node/);
	assert.equal(launch(t, 'v26.0.0', { POSTER_NODEJS: '/removed/node' }).stdout, 'in PATH\n');
});
