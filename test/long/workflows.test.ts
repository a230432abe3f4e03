import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { ACTIONLINT, assertMet } from '../../scripts/needs.ts';

test('actionlint accepts the GitHub workflows', () => {
	assertMet(ACTIONLINT);
	const { status, stdout, stderr } = spawnSync('actionlint', { cwd: import.meta.dirname, encoding: 'utf8' });
	assert.equal(status, 0, stdout + stderr);
});
