/** What root refuses to do for the unprivileged command. */
import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fetchParameters } from '../../../../src/cli/privileges/jobs.ts';

test('root copies parameters from no directory that --source has not named', async () => {
	using target = mkdtempDisposableSync(join(tmpdir(), 'poster-jobs-'));
	const unnamed = join(target.path, 'links');
	for (const source of [unnamed, { name: 'a member', folder: unnamed }]) {
		const request = { folder: target.path, files: [], sources: [source] };
		await assert.rejects(fetchParameters({ flags: { dir: target.path } }, request), /only the config names a source/);
	}
});
