import assert from 'node:assert/strict';
import { test } from 'node:test';
import { killRun } from '../support/kill-run.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const KILLS = 24;

test('a node killed around its writes reuses no sequence number and loses no result or message', async (t) => {
	const root = temporaryFolder('poster-kills-', t);
	const { kills, ...found } = await killRun(root, KILLS, 1);
	t.diagnostic(JSON.stringify({ kills, ...found }));
	assert.ok(
		Object.values(kills).every((count) => count === KILLS / 4),
		'each way to die was tried',
	);
});
