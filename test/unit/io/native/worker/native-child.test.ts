import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { NATIVE_JOBS, NATIVE_RESTART_MAX_MS } from '../../../../../src/io/native/worker/native-child.ts';
import { NATIVE_STDERR_LINES } from '../../../../../src/io/native/worker/stderr-log.ts';
import type { WorkerOptions } from '../../../../../src/io/native/worker/worker-process.ts';
import { hurried, systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';
import { fakeChild, WORKER } from '../fake-child.ts';

const NOTHING = new Uint8Array(0);
const root = temporaryFolder('poster-child-test-');

type Kind = Pick<WorkerOptions, 'isForeign' | 'isStoppable'>;

function child(t: TestContext, behaviour: string, clock = systemClock, kind: Kind = {}) {
	return childOf(t, [process.execPath, WORKER, behaviour], clock, kind);
}

function childOf(t: TestContext, command: readonly [string, ...string[]], clock = systemClock, kind: Kind = {}) {
	const { child: native, log, scratch } = fakeChild(command, clock, kind);
	t.after(() => native.close());
	return { native, log, scratch };
}

function alive(pid: number): boolean {
	try {
		process.kill(pid, 0);
		return true;
	} catch {
		return false;
	}
}

function isStopped(pid: number | undefined): boolean {
	const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
	return stat[stat.lastIndexOf(')') + 2] === 'T';
}

// Each test has its own process and mostly waits for it.
describe('a native child', { concurrency: 4 }, () => {
	test('a job gets its own answer, whatever the order and the chunks', async (t) => {
		const { native } = child(t, 'byte-by-byte');
		const answers = await Promise.all([10, 20, 30].map((n) => native.request({ type: 'ask', n }, Buffer.alloc(n, n))));
		assert.deepEqual(
			answers.map(({ header, body }) => [header['n'], [...new Set(body)], body.length]),
			[10, 20, 30].map((n) => [n, [n], n]),
		);
	});

	test('the child runs in an empty folder of its own, with its own TMPDIR, at low priority', async (t) => {
		const { native, scratch } = child(t, 'echo');
		const { header } = await native.request({ type: 'ask' }, NOTHING);
		assert.equal(header['cwd'], join(scratch, 'cwd'));
		assert.equal(header['tmp'], join(scratch, 'tmp'));
		assert.deepEqual(readdirSync(join(scratch, 'cwd')), []);
		assert.equal(getPriority(header['pid'] as number), 10);
	});

	const SHARING = '/proc/sys/kernel/sched_autogroup_enabled';
	const isShared = existsSync(SHARING) && readFileSync(SHARING, 'latin1').trim() === '1';
	const sessions = { skip: isShared ? false : 'this system does not share by session' };
	test('a child gets its own session with the default autogroup weight', sessions, async (t) => {
		const { native } = child(t, 'echo');
		const { header } = await native.request({ type: 'ask' }, NOTHING);
		const shareOf = (pid: number): string => readFileSync(`/proc/${pid}/autogroup`, 'latin1').trim();
		const [session, level] = shareOf(header['pid'] as number).split(' nice ');
		assert.equal(level, '0');
		assert.notEqual(session, shareOf(process.pid).split(' nice ')[0]);
	});

	test('close leaves no process and no folder, and later jobs are refused', async (t) => {
		const { native, scratch } = child(t, 'echo');
		const { header } = await native.request({ type: 'ask' }, NOTHING);
		await native.close();
		assert.equal(alive(header['pid'] as number), false);
		assert.equal(existsSync(scratch), false);
		await assert.rejects(native.request({ type: 'ask' }, NOTHING), { code: 'native-stopped' });
	});

	test('a child that ignores the end of stdin and SIGTERM is killed', async (t) => {
		const clock = { ...systemClock };
		const { native } = child(t, 'stubborn', clock);
		const hello = await native.start();
		Object.assign(clock, hurried(20));
		await native.close();
		// The wait for its exit is hurried as well.
		await until('it is gone', () => !alive(hello['pid'] as number));
	});

	test('close while the child is still starting leaves no process', async (t) => {
		const clock = { ...systemClock };
		const { native } = child(t, 'never-ready', clock);
		const started = assert.rejects(native.start(), { code: 'native-stopped' });
		await until('it runs', () => native.pid !== undefined);
		const pid = native.pid ?? 0;
		// Only its end is hurried, not its start.
		Object.assign(clock, hurried(100));
		await native.close();
		await started;
		await until('it is gone', () => !alive(pid));
	});

	const linux = { skip: process.platform !== 'linux' };
	const stoppable = { isStoppable: true };
	test('a child is paused only once it is ready, so that it cannot outlive a killed node', linux, async (t) => {
		const { native: starting } = child(t, 'never-ready', hurried(60_000), stoppable);
		const unready = assert.rejects(starting.start(), { code: 'native-stopped' });
		await until('it runs', () => starting.pid !== undefined);
		starting.pause();

		const { native: ready } = child(t, 'echo', systemClock, stoppable);
		await ready.start();
		const resume = ready.pause();
		await until('it stands still', () => isStopped(ready.pid));
		assert.equal(isStopped(starting.pid), false);
		resume?.();
		await ready.request({ type: 'ask' }, NOTHING);
		await starting.close();
		await unready;
	});

	test(
		'a child that becomes ready in a pause stands still until it is over, and the next one does not',
		linux,
		async (t) => {
			const { native } = child(t, 'crash', systemClock, stoppable);
			const { pid } = await native.start();
			const resume = native.pause();
			process.kill(Number(pid), 'SIGKILL');
			await until('it is another one', () => native.pid !== undefined && native.pid !== pid);
			await native.start();
			await until('it stands still', () => isStopped(native.pid));
			const second = native.pid;
			resume?.();
			await until('it goes on', () => !isStopped(second));
			await assert.rejects(native.request({ type: 'ask' }, NOTHING), { code: 'native-exited' });
			await native.start();
			assert.notEqual(native.pid, second);
			assert.equal(isStopped(native.pid), false);
		},
	);

	test('a child that cannot take SIGSTOP is paused by frame until all pauses end', async (t) => {
		const { native } = child(t, 'pauses');
		const heard = async (): Promise<unknown> => (await native.request({ type: 'ask' }, NOTHING)).header['heard'];
		assert.deepEqual(await heard(), []);
		const first = native.pause();
		const second = native.pause();
		first?.();
		first?.();
		assert.deepEqual(await heard(), ['pause', 'pause']);
		const { pid } = native;
		process.kill(pid ?? 0, 'SIGKILL');
		await until('it is another one', () => native.pid !== undefined && native.pid !== pid);
		assert.deepEqual(await heard(), ['pause'], 'before its first job');
		second?.();
		assert.deepEqual(await heard(), ['pause', 'resume']);
	});

	test('pause returns undefined for a child that cannot pause', async (t) => {
		const { native } = child(t, 'echo');
		await native.start();
		assert.equal(native.pause(), undefined);
		await native.request({ type: 'ask' }, NOTHING);
	});

	for (const [behaviour, code] of [
		['crash', 'native-exited'],
		['fatal-on-job', 'native-fatal'],
		['garbage', 'native-protocol'],
		['length-4gib', 'native-protocol'],
		['header-longer-than-frame', 'native-protocol'],
		['no-json', 'native-protocol'],
		['no-object', 'native-protocol'],
		['no-job', 'native-protocol'],
	] as const) {
		test(`${behaviour}: every job in the child is lost with ${code}, and the next finds a new child`, async (t) => {
			const { native } = child(t, behaviour);
			const { pid } = await native.start();
			const lost = Promise.withResolvers<PosterError>();
			await native.open({ frame: () => assert.fail('no frame is due'), lost: lost.resolve });
			await assert.rejects(native.request({ type: 'ask' }, NOTHING), { code });
			assert.equal((await lost.promise).code, code);
			const hello = await native.start();
			assert.notEqual(hello['pid'], pid);
			assert.equal(alive(pid as number), false);
		});
	}

	for (const [behaviour, code] of [
		['fatal', 'native-fatal'],
		['refuses', 'native-refused'],
		['refuses-mutely', 'native-refused'],
		['exit-at-start', 'native-exited'],
		['never-ready', 'native-start-timeout'],
	] as const) {
		test(`${behaviour}: the start fails with ${code}`, async (t) => {
			const { native } = child(t, behaviour, behaviour === 'never-ready' ? hurried(100) : systemClock);
			await assert.rejects(native.start(), { code });
		});
	}

	for (const [behaviour, code] of [
		['refuses', 'native-fatal'],
		['refuses-mutely', 'native-exited'],
	] as const) {
		test(`${behaviour}: a third-party program is not reported as a version mismatch`, async (t) => {
			const { native } = childOf(t, [process.execPath, WORKER, behaviour], systemClock, { isForeign: true });
			await assert.rejects(native.start(), (error: PosterError) => {
				assert.equal(error.code, code);
				assert.doesNotMatch(error.advice ?? '', /build:native|POSTER_NATIVE/);
				return true;
			});
		});
	}

	test('errors of a third-party program give no advice about poster-native', async (t) => {
		const { native: none } = childOf(t, [join(root, 'none')], systemClock, { isForeign: true });
		await assert.rejects(none.start(), { code: 'native-spawn', advice: /`worker` or `bin`/ });
		const { native: other } = childOf(t, [process.execPath, WORKER, 'no-ready'], systemClock, { isForeign: true });
		await assert.rejects(other.start(), { code: 'native-protocol', advice: /worker-protocol/ });
		const { native: garbage } = childOf(t, ['/bin/sh', '-c', 'yes'], systemClock, { isForeign: true });
		await assert.rejects(garbage.start(), { code: 'native-protocol', advice: /worker-protocol/ });
	});

	test('a missing command is reported', async (t) => {
		const { native } = childOf(t, [join(root, 'none')]);
		await assert.rejects(native.start(), { code: 'native-spawn', advice: /POSTER_NATIVE/ });
	});

	test('the restart backoff doubles up to its limit', async (t) => {
		const pauses: number[] = [];
		const enough = Promise.withResolvers<void>();
		const clock = {
			...systemClock,
			sleep: async (ms: number, signal?: AbortSignal) => {
				pauses.push(ms);
				if (pauses.length === 12) enough.resolve();
				if (pauses.length >= 12) await systemClock.sleep(1_000_000, signal);
			},
		};
		const { native } = childOf(t, ['false'], clock);
		await assert.rejects(native.start());
		await enough.promise;
		assert.deepEqual(
			pauses,
			pauses.map((_, i) => Math.min(limits.nativeRestartMs * 2 ** i, NATIVE_RESTART_MAX_MS)),
		);
		assert.equal(pauses.at(-1), NATIVE_RESTART_MAX_MS);
	});

	test('a worker that dies twice in a row is out of service until it is up again', async (t) => {
		const { native } = child(t, 'crash');
		const told: (boolean | string)[] = [];
		native.watch((inService, why) => told.push(inService || (why as PosterError).code));
		const die = () => assert.rejects(native.request({ type: 'ask' }, NOTHING), { code: 'native-exited' });
		await die();
		await native.start();
		assert.deepEqual(told, []);
		await die();
		assert.deepEqual(told, ['native-exited']);
		await native.start();
		assert.deepEqual(told, ['native-exited', true]);
	});

	test('a new reason for being out of service is reported', async (t) => {
		const marker = join(root, 'second-reason');
		const line = `test -e ${marker} && exit 7; exit 1`;
		const { native } = childOf(t, ['/bin/sh', '-c', line]);
		const told: string[] = [];
		native.watch((_, why) => told.push((why as PosterError).message));
		native.start().catch(() => undefined);
		await until('it is out', () => told.length > 0);
		writeFileSync(marker, '');
		await until('the reason is another', () => told.length > 1);
		assert.deepEqual(
			told.map((message) => /exit code \d/.exec(message)?.[0]),
			['exit code 1', 'exit code 7'],
		);
	});

	test('a late watcher learns at once that the worker is out of service', async (t) => {
		const { native } = child(t, 'exit-at-start');
		const out = Promise.withResolvers<void>();
		native.watch(() => out.resolve());
		await assert.rejects(native.start(), { code: 'native-exited' });
		await out.promise;
		const told: (boolean | string)[] = [];
		native.watch((inService, why) => told.push(inService || (why as PosterError).code));
		assert.deepEqual(told, ['native-exited']);
	});

	test('deaths with an answer in between leave a worker in service', async (t) => {
		const { native } = child(t, 'echo');
		const told: boolean[] = [];
		native.watch((inService) => told.push(inService));
		for (let i = 0; i < 3; i++) {
			await native.request({ type: 'ask' }, NOTHING);
			const job = await native.open({ frame: () => undefined, lost: () => undefined });
			job.kill(new PosterError('test-kill', 'enough'));
			await job.exited;
		}
		assert.deepEqual(told, []);
	});

	test('a failed job gets the reason and advice, and the child keeps running', async (t) => {
		const { native } = child(t, 'failed');
		const { pid } = await native.start();
		await assert.rejects(native.request({ type: 'ask', fail: 'no-key' }, NOTHING), (error: PosterError) => {
			assert.deepEqual([error.code, error.meta['code'], error.advice], ['native-failed', 'no-key', 'wait']);
			return true;
		});
		assert.equal((await native.start())['pid'], pid);
	});

	test('an unresponsive worker is killed', async (t) => {
		const clock = { ...systemClock };
		const { native } = child(t, 'mute', clock);
		await native.start();
		Object.assign(clock, hurried(20));
		await assert.rejects(native.request({ type: 'ask' }, NOTHING), { code: 'native-stuck' });
	});

	test('an aborted request ends at once and costs the child nothing', async (t) => {
		const { native } = child(t, 'mute');
		const { pid } = await native.start();
		const stop = new AbortController();
		const request = native.request({ type: 'ask' }, NOTHING, stop.signal);
		stop.abort(new PosterError('test-stop', 'enough'));
		await assert.rejects(request, { code: 'test-stop' });
		assert.equal((await native.start())['pid'], pid);
	});

	test('a child that does not read stops its writer', async (t) => {
		const { native } = child(t, 'deaf');
		const job = await native.open({ frame: () => undefined, lost: () => undefined });
		// More than pipe and stream buffers hold: a send that did not wait for the reader would resolve.
		const sent = job.send({ type: 'blob' }, Buffer.alloc(4 << 20));
		job.kill(new PosterError('test-kill', 'enough'));
		await assert.rejects(sent, { code: 'test-kill' });
	});

	test('jobs are bounded', async (t) => {
		const { native } = child(t, 'mute');
		const listener = { frame: () => undefined, lost: () => undefined };
		for (let i = 0; i < NATIVE_JOBS; i++) await native.open(listener);
		await assert.rejects(native.open(listener), { code: 'native-busy' });
	});

	test('stderr becomes log lines, a flood of them does not', async (t) => {
		const { native, log } = child(t, 'chatty');
		await native.request({ type: 'ask' }, NOTHING);
		await native.close();
		const lines = log.entries.filter((entry) => entry.message === 'a native worker printed a line');
		assert.equal(lines.length, NATIVE_STDERR_LINES);
		assert.match((lines[0] as { facts: { line: string } }).facts.line, /^line 0 /);
	});
});
