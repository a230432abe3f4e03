import assert from 'node:assert/strict';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { homeSteps } from '../../../../../../src/node/monitoring/observations/rehearsal/home.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';
import { temporaryFolder } from '../../../../../support/temporary-folder.ts';

test('a home that refuses a write raises store-stalled until it is repaired, and the test leaves no file', async (t) => {
	const root = temporaryFolder('poster home-', t);
	const core = { self: 'id', nameOf: () => 'chain-1' };
	const [step] = homeSteps({ home: { paths: { root } }, core, clock: new ManualClock() })();
	const run = () => step.run({ signal: t.signal, timeoutMs: 1_000 });
	await mkdir(join(root, 'write-test'));
	const [{ code, facts }] = await run();
	assert.deepEqual([code, facts.node, facts.path], ['store-stalled', 'chain-1', root]);
	assert.match(facts.reason, /EISDIR/);
	assert.ok(facts.advice.includes(`df -h '${root}'`));
	await rm(join(root, 'write-test'), { recursive: true });
	assert.deepEqual(await run(), []);
	assert.deepEqual(await readdir(root), []);
});
