/** Linux's process counters distinguish idle from busy workers. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { activityOf } from '../../../../../src/io/native/worker/activity.ts';

/** Prints a line once it has started. */
async function program(t: TestContext, script: string): Promise<number> {
	const child = spawn(process.execPath, ['-e', script]);
	t.after(() => child.kill('SIGKILL'));
	await once(child.stdout, 'data');
	assert.ok(child.pid !== undefined);
	return child.pid;
}

test('the counters stay equal only for an idle process', {
	skip: process.platform !== 'linux',
}, async (t) => {
	const sleeping = await program(t, 'console.log(1); setTimeout(() => {}, 1e9)');
	const working = await program(t, 'console.log(1); for (;;);');
	// Its last work after the line may take a moment.
	let before = activityOf(sleeping);
	const isAsleep = (): boolean => {
		const now = activityOf(sleeping);
		const same = now !== undefined && now === before;
		before = now;
		return same;
	};
	while (!isAsleep()) await new Promise((resolve) => setImmediate(resolve));
	assert.equal(activityOf(working), undefined);
	assert.equal(activityOf(2 ** 30), undefined, 'nobody');
});
