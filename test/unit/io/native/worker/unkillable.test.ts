/** Workers that survive SIGKILL because a disk or driver is hung. */
import assert from 'node:assert/strict';
import { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { NativeProverSlot } from '../../../../../src/io/native/proving/prover.ts';
import { NATIVE_RESTART_MAX_MS } from '../../../../../src/io/native/worker/native-child.ts';
import { NATIVE_KILL_MS, NATIVE_STOP_MS } from '../../../../../src/io/native/worker/worker-process.ts';
import type { ProofJob } from '../../../../../src/ports/prover.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';
import { ONE_SECTOR_STATEMENT } from '../../../../support/work-items.ts';
import { fakeChild, WORKER } from '../fake-child.ts';

const root = temporaryFolder('poster-unkillable-test-');

/** The worker is ready, and no signal reaches it until `release` is called. */
async function hanging(t: TestContext, behaviour: string, isReplaceable: boolean) {
	const clock = new ManualClock();
	const { child } = fakeChild([process.execPath, WORKER, behaviour], clock, { isReplaceable });
	await child.start();
	const signalled = new Set<ChildProcess>();
	const kill = t.mock.method(ChildProcess.prototype, 'kill', function (this: ChildProcess) {
		signalled.add(this);
		return true;
	});
	const release = (): void => {
		kill.mock.restore();
		for (const process of signalled) process.kill('SIGKILL');
	};
	t.after(async () => {
		release();
		await child.close();
	});
	return { child, clock, release };
}

test('an unkillable worker fails its jobs and is replaced', async (t) => {
	const { child, clock } = await hanging(t, 'mute', true);
	const { pid } = child;
	const asked = assert.rejects(child.request({ type: 'ask' }, new Uint8Array(0)), { code: 'native-stuck' });
	await until('the answer is waited for', () => clock.timers > 0);
	clock.advance(limits.nativeAnswerMs);
	clock.advance(NATIVE_KILL_MS);
	await asked;
	clock.advance(limits.nativeRestartMs);
	assert.notEqual((await child.start())['pid'], pid);
});

const job: ProofJob = { statement: ONE_SECTOR_STATEMENT, spool: { path: join(root, 'spool'), slotOf: () => 0 } };

test('an unkillable prover keeps its slot out of service until it exits', async (t) => {
	const { child, clock, release } = await hanging(t, 'mute', false);
	const slot = new NativeProverSlot('gpu-0', child, clock);
	const told: (boolean | string)[] = [];
	slot.watch((inService, why) => told.push(inService || (why as PosterError).code));
	const stop = new AbortController();
	const prove = (): Promise<unknown> => slot.prove(job, () => undefined, stop.signal);
	const hung = assert.rejects(prove(), { code: 'prover-cancelled' });
	const before = clock.timers;
	stop.abort(new PosterError('prover-hung', 'stands still'));
	await until('its end is waited for', () => clock.timers > before);
	clock.advance(NATIVE_KILL_MS);
	await hung;
	assert.deepEqual(told, ['native-unkillable']);
	const next = slot.prove(job, () => undefined, new AbortController().signal);
	await assert.rejects(next, { code: 'prover-unavailable' });
	assert.equal(clock.timers, 0, 'nothing is started beside it');

	release();
	await until('it is started again', () => clock.timers > 0);
	clock.advance(NATIVE_RESTART_MAX_MS);
	await until('it is back', () => told.length > 1);
	assert.deepEqual(told, ['native-unkillable', true]);
});

test('shutdown does not wait for an unkillable worker', async (t) => {
	const { child, clock } = await hanging(t, 'stubborn', false);
	const closed = child.close();
	await until('its end is waited for', () => clock.timers > 1);
	clock.advance(2 * NATIVE_STOP_MS);
	clock.advance(NATIVE_KILL_MS);
	await closed;
});
