/** A slot over one worker: engine reports, cancelling and crash detection. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { isPosterError, PosterError } from '../../../../../src/domain/errors.ts';
import { NativeProverSlot } from '../../../../../src/io/native/proving/prover.ts';
import type { ProofJob, ProofPhase } from '../../../../../src/ports/prover.ts';
import { alive } from '../../../../support/descendants.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';
import { ONE_SECTOR_STATEMENT } from '../../../../support/work-items.ts';
import { fakeChild, WORKER } from '../fake-child.ts';

const KNOWN_WITHIN_MS = 1_000;
const root = temporaryFolder('poster-prover-test-');
const never = new AbortController().signal;
const ignore = (): void => undefined;

const job: ProofJob = { statement: ONE_SECTOR_STATEMENT, spool: { path: join(root, 'spool'), slotOf: () => 0 } };

function slotOf(t: TestContext, behaviour: string | readonly string[], engine = 'stock', clock = systemClock) {
	const command = typeof behaviour === 'string' ? [process.execPath, WORKER, behaviour, engine] : behaviour;
	const { child, log } = fakeChild(command, clock, { isStoppable: true });
	t.after(() => child.close());
	return { slot: new NativeProverSlot('cpu-0', child, clock), child, log };
}

test('a proof reports its engine and any fallback alarm', async (t) => {
	const phases: ProofPhase[] = [];
	const own = await slotOf(t, 'proves-own', 'auto').slot.prove(job, (phase) => phases.push(phase), never);
	assert.deepEqual([own.engine, own.alarm], ['own', undefined]);
	assert.deepEqual(phases, [
		{ phase: 'read', state: 'start' },
		{ phase: 'prove', state: 'start', engine: 'own' },
	]);
	const { slot } = slotOf(t, 'proves-alarmed', 'auto');
	const fallen = await slot.prove(job, ignore, never);
	assert.deepEqual([fallen.engine, fallen.alarm], ['stock', 'given up, asked for stock: false']);
	const asked = await slot.prove({ ...job, stock: true }, ignore, never);
	assert.equal(asked.alarm, 'given up, asked for stock: true', 'the worker hears that the library is to make it');
});

test('a killed prover is detected at once by its exit', async (t) => {
	const clock = new ManualClock();
	const { slot, child } = slotOf(t, 'mute', 'auto', clock);
	await child.start();
	const run = slot.prove(job, ignore, never);
	process.kill(child.pid ?? 0, 'SIGKILL');
	await assert.rejects(run, { code: 'prover-crashed' });
	assert.equal(clock.now(), 0);
	assert.equal(slot.deaths, 1, 'what it kept in memory is gone');
});

test('a killed prover is detected within a second even if its pipes stay open', async (t) => {
	const clock = new ManualClock();
	const { slot, child, log } = slotOf(t, 'parent', 'auto', clock);
	await child.start();
	const told = (): string | undefined => /grandchild (\d+)/.exec(JSON.stringify(log.entries))?.[1];
	await until('the grandchild is told', () => told() !== undefined);
	t.after(() => process.kill(Number(told()), 'SIGKILL'));
	let known = false;
	const run = assert.rejects(slot.prove(job, ignore, never), { code: 'prover-crashed' }).then(() => (known = true));
	const before = clock.timers;
	process.kill(child.pid ?? 0, 'SIGKILL');
	await until('the exit is seen', () => clock.timers > before);
	assert.equal(known, false, 'its pipes are open still');
	clock.advance(KNOWN_WITHIN_MS);
	await run;
});

test('a prover’s child processes are killed with it', {
	skip: process.platform !== 'linux',
}, async (t) => {
	const script = `sleep 600 & echo "started $!" >&2; exec ${process.execPath} ${WORKER} mute auto`;
	const { slot, child, log } = slotOf(t, ['/bin/sh', '-c', script]);
	await child.start();
	const told = (): string | undefined => /started (\d+)/.exec(JSON.stringify(log.entries))?.[1];
	await until('it is told', () => told() !== undefined);
	const stop = new AbortController();
	const run = slot.prove(job, ignore, stop.signal);
	stop.abort();
	await assert.rejects(run, { code: 'prover-cancelled' });
	const pid = Number(told());
	await until('it is gone', async () => (await alive([pid])).length === 0);
});

test('a prover that ignores a cancel is killed within a second', async (t) => {
	const clock = new ManualClock();
	const { slot, child } = slotOf(t, 'mute', 'auto', clock);
	await child.start();
	const pid = child.pid ?? 0;
	const stop = new AbortController();
	const run = slot.prove(job, ignore, stop.signal);
	const before = clock.timers;
	stop.abort();
	await until('its word is waited for', () => clock.timers > before);
	clock.advance(KNOWN_WITHIN_MS);
	await assert.rejects(run, { code: 'prover-cancelled' });
	assert.throws(() => process.kill(pid, 0), 'no process is left');
});

test('a worker outlives a job that it drops, but not one that hangs', async (t) => {
	const { slot, child } = slotOf(t, 'drops', 'auto', new ManualClock());
	await child.start();
	const pid = child.pid ?? 0;
	const give = async (reason: PosterError): Promise<void> => {
		const stop = new AbortController();
		const read = Promise.withResolvers<void>();
		const run = slot.prove(job, () => read.resolve(), stop.signal);
		await read.promise;
		stop.abort(reason);
		await assert.rejects(run, { code: 'prover-cancelled' });
	};
	await give(new PosterError('prover-cancelled', 'not wanted'));
	assert.equal(child.pid, pid);
	await give(new PosterError('prover-hung', 'stands still'));
	assert.throws(() => process.kill(pid, 0), 'no process is left');
});

test('a worker that is exiting after a CPU fallback gets no new job', async (t) => {
	const { slot } = slotOf(t, 'leaves-gpu');
	const leaves = (error: unknown): boolean =>
		isPosterError(error, 'prover-failed') && error.meta['code'] === 'gpu-fallback';
	await assert.rejects(slot.prove(job, ignore, never), leaves);
	assert.equal(slot.deaths, 1);
	await assert.rejects(slot.prove(job, ignore, never), leaves);
});

test('a worker that does not exit after a CPU fallback is killed', async (t) => {
	const clock = new ManualClock();
	const { slot, child } = slotOf(t, 'leaves-gpu-and-stays', 'stock', clock);
	await child.start();
	const pid = child.pid ?? 0;
	const run = slot.prove(job, ignore, never);
	const before = clock.timers;
	await until('its end is waited for', () => clock.timers > before);
	clock.advance(KNOWN_WITHIN_MS);
	await assert.rejects(run, { code: 'prover-failed' });
	assert.throws(() => process.kill(pid, 0), 'no process is left');
});

/** The process state from /proc. T means stopped. */
const stateOf = async (pid: number): Promise<string | undefined> =>
	/\) (\w)/.exec(await readFile(`/proc/${pid}/stat`, 'utf8'))?.[1];

test('a prover can be paused, resumed, and closed while paused', async (t) => {
	const { slot, child } = slotOf(t, 'proves-own', 'auto');
	await child.start();
	const pid = child.pid ?? 0;
	const resume = slot.pause();
	await until('it is stopped', async () => (await stateOf(pid)) === 'T');
	let made = false;
	const run = slot.prove(job, ignore, never).then(() => (made = true));
	await systemClock.sleep(0);
	assert.equal(made, false);
	resume?.();
	await run;
	slot.pause();
	await until('it is stopped again', async () => (await stateOf(pid)) === 'T');
	await slot.close();
	assert.throws(() => process.kill(pid, 0), 'no process is left');
});

test('a job that fails just as it is cancelled does not cost its worker', async (t) => {
	const clock = new ManualClock();
	const { slot, child } = slotOf(t, 'fails-late', 'auto', clock);
	const begun = Promise.withResolvers<void>();
	const stop = new AbortController();
	const proof = slot.prove(job, () => begun.resolve(), stop.signal);
	await begun.promise;
	const { pid } = child;
	stop.abort(new PosterError('prover-cancelled', 'not wanted'));
	await assert.rejects(proof, { code: 'prover-cancelled' });
	assert.equal(child.pid, pid, 'and it took no time');
});
