import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { provideKeys } from '../../../../../src/node/setup/evaluation/keys.ts';
import { FileServer } from '../../../../support/fakes/file-server.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';

test('a silent mirror leaves time for the next one, and the download ends after 30 s', async (t) => {
	const root = temporaryFolder('poster-keys-', t);
	const mirrors = [1, 2, 3].map(() => new FileServer(Buffer.alloc(1), [{ silent: true }]));
	for (const mirror of mirrors) t.after(() => mirror.stop());
	const proofs = { params: root, sources: await Promise.all(mirrors.map((mirror) => mirror.start())) };
	const clock = new ManualClock();
	const keys = provideKeys(
		clock,
		{ proofs },
		{ folder: join(root, 'keys'), onStep: () => undefined, signal: t.signal },
	);
	for (const mirror of mirrors) {
		await until('the next mirror is asked', () => mirror.paths.length > 0);
		clock.advance(10_000);
	}
	assert.equal((await keys).downloadError?.code, 'params-source-slow');
});
