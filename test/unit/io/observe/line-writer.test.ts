/** Logging with a stalled reader, a broken destination or a crashing process. */
import assert from 'node:assert/strict';
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, existsSync, openSync, readFileSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { LineWriter, LOG_STALL_MS, LOG_WAITING_CHARS } from '../../../../src/io/observe/line-writer.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';
import { until } from '../../../support/until.ts';

const FULL_DEVICE = '/dev/full';
const root = temporaryFolder('poster-log-');

/** A process that logs to this descriptor. */
function logging(t: TestContext, stderr: number, ...args: readonly string[]): ChildProcess {
	const program = join(import.meta.dirname, 'logging-process.ts');
	const child = spawn(process.execPath, [program, ...args], { stdio: ['ignore', 'pipe', stderr] });
	closeSync(stderr);
	t.after(() => child.kill('SIGKILL'));
	return child;
}

test('a process with an unwritable log keeps running and can be stopped', {
	skip: !existsSync(FULL_DEVICE) && 'needs /dev/full',
}, async (t) => {
	const child = logging(t, openSync(FULL_DEVICE, 'w'));
	let said = '';
	child.stdout?.on('data', (bytes) => {
		said += bytes;
	});
	await until('it has logged', () => said === 'logged\n', 20_000);
	const exited = once(child, 'exit');
	child.kill('SIGTERM');
	assert.deepEqual(await exited, [0, null]);
});

test('what was logged before a crash is written, in order', async (t) => {
	const file = join(root, 'crash');
	const child = logging(t, openSync(file, 'w'), 'crash');
	assert.deepEqual(await once(child, 'exit'), [1, null]);
	const lines = readFileSync(file, 'utf8').split('\n');
	const logged = lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line));
	assert.deepEqual(
		logged.map(({ turn, line }) => turn ?? line),
		[0, 1, 2, ...Array(100).keys()],
	);
});

test('a stalled reader causes a reported loss of lines instead of an endless wait', async (t) => {
	const path = join(root, 'pipe');
	execFileSync('mkfifo', [path]);
	const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
	t.after(() => closeSync(pipe));
	const clock = new ManualClock();
	const lost: number[] = [];
	const writer = new LineWriter(clock, pipe, (lines) => void lost.push(lines));
	const line = `${'x'.repeat(1023)}\n`;
	const most = LOG_WAITING_CHARS / line.length;

	for (let i = 0; i < most + 5; i++) writer.write(line);
	await until('the pipe is full', () => clock.timers === 1);
	clock.advance(LOG_STALL_MS);
	await writer.flush();
	assert.deepEqual(lost, []);

	const taken = Buffer.alloc(LOG_WAITING_CHARS);
	readSync(pipe, taken);
	writer.write('again\n');
	await writer.flush();
	assert.equal(taken.toString('utf8', 0, readSync(pipe, taken)), '\nagain\n');
	assert.deepEqual(lost, [most + 5]);
});
