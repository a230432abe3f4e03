import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withPathVariable } from '../../../../src/cli/process/path-variables.ts';
import { PosterError } from '../../../../src/domain/errors.ts';

test('an error about a path names the variable that gave it, and no other', () => {
	const env = { TMPDIR: '/scratch/', FIL_PROOFS_PARAMETER_CACHE: '/params', XDG_CACHE_HOME: '/cache' };
	const blamed = (path) =>
		/from (\w+)/.exec(withPathVariable(new PosterError('file-io', path, { meta: { path } }), env).message)?.[1];
	assert.deepEqual(['/scratch', '/params/key.vk', '/cache/poster-node'].map(blamed), Object.keys(env));
	assert.deepEqual(['/scratch/home', '/params-old', '/cache/other'].filter(blamed), []);
});
