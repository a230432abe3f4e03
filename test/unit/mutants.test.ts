import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const root = join(import.meta.dirname, '../..');
const folder = join(root, 'test/long/mutants');

test('every seeded bug of `npm run gate -- mutants` still applies: else the rule that it breaks is watched by nobody', () => {
	const patches = readdirSync(folder).filter((name) => name.endsWith('.patch'));
	const stale = patches.filter(
		(name) => spawnSync('git', ['apply', '--check', '-C1', join(folder, name)], { cwd: root }).status !== 0,
	);
	assert.deepEqual(stale, []);
});
