import assert from 'node:assert/strict';
import { test } from 'node:test';
import { killRun } from '../support/kill-run.ts';
import { SWEPT, sweep } from '../support/sweep.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

for (const total of sweep(1, [8, 24])) {
	test(
		`a node killed ${total} times around its writes reuses no sequence number and loses no result or message`,
		SWEPT,
		async (t) => {
			const root = temporaryFolder('poster-kills-', t);
			const { kills, ...found } = await killRun(root, total, 1);
			t.diagnostic(JSON.stringify({ kills, ...found }));
			assert.ok(
				Object.values(kills).every((count) => count === total / 4),
				'each way to die was tried',
			);
		},
	);
}
