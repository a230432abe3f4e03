import assert from 'node:assert/strict';
import { closeSync, openSync, readFileSync, statSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import tty from 'node:tty';
import { PosterError } from '../../../../src/domain/errors.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { createClock } from '../../../../src/io/observe/clock.ts';
import { createLog } from '../../../../src/io/observe/log.ts';
import { LOOP_BLOCK_MS, monitorLoop } from '../../../../src/io/observe/loop-delay.ts';
import { createMetrics } from '../../../../src/io/observe/metrics.ts';
import type { Metrics } from '../../../../src/ports/metrics.ts';
import { memoryLog } from '../../../support/memory-log.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';
import { until } from '../../../support/until.ts';

const root = temporaryFolder('poster-observe-');

test('log lines are JSON with level, base facts and message; a coded error shows code, advice and facts, a bug its stack', async () => {
	const file = join(root, 'log');
	const fd = openSync(file, 'w');
	const log = createLog({ level: 'info', base: { node: 'n1' }, destination: fd });
	const error = new PosterError('store-io', 'no', {
		advice: 'Free space.',
		meta: { folder: '/x' },
		cause: new AggregateError([new DOMException('deep', 'AbortError')]),
	});
	log.debug({}, 'unseen');
	log.child({ peer: 'p' }).warn({ error, big: 5n }, 'failed');
	await until('the first line is written', () => statSync(file).size > 0);
	log.error({ error: new TypeError('bug') }, 'crashed');
	await log.flush();
	closeSync(fd);
	const [first, second, ...more] = readFileSync(file, 'utf8')
		.trim()
		.split('\n')
		.map((line) => JSON.parse(line));
	assert.equal(more.length, 0);
	assert.partialDeepStrictEqual(first, { level: 'warn', node: 'n1', peer: 'p', msg: 'failed' });
	assert.partialDeepStrictEqual(first.error, { code: 'store-io', folder: '/x', advice: 'Free space.' });
	assert.deepEqual([first.error.stack, first.error.cause.stack], [undefined, undefined]);
	assert.match(first.error.cause.message, /deep/);
	assert.match(second.error.stack, /observe\.test/);
});

test('a line has each key once, and the name of each member that it mentions', async () => {
	const file = join(root, 'members');
	const fd = openSync(file, 'w');
	const log = createLog({ level: 'info', base: { node: 'n1' }, destination: fd });
	log.addNames([{ id: 'id-2', name: 'n2' }]);
	log.child({ work: 'a' }).warn({ work: 'b', node: 'n3', peer: 'id-2', level: 7 }, 'lost');
	await log.flush();
	closeSync(fd);
	const text = readFileSync(file, 'utf8').trim();
	const line = JSON.parse(text);
	assert.equal(JSON.stringify(line), text, 'parsing drops no key');
	assert.partialDeepStrictEqual(line, { level: 'warn', node: 'n1', nodeConcerned: 'n3', peerName: 'n2', work: 'b' });
});

test('a terminal gets the sentence first and the advice below it, without secrets or control characters', async (t) => {
	const file = join(root, 'terminal');
	const fd = openSync(file, 'w');
	const isatty = t.mock.method(tty, 'isatty', (asked) => asked === fd);
	syncBuiltinESMExports();
	const log = createLog({ level: 'info', base: { node: 'n1' }, destination: fd });
	isatty.mock.restore();
	syncBuiltinESMExports();
	const error = new PosterError('store-io', 'the disk is full', { advice: 'Free space.' });
	log.warn({ error, work: 'ab'.repeat(32), url: 'ws://me:password@host' }, 'cannot\nsave\u001b[2J');
	await log.flush();
	closeSync(fd);
	assert.deepEqual(
		readFileSync(file, 'utf8')
			.replace(/^\d\d:\d\d:\d\d/, '12:00:00')
			.split('\n'),
		[
			'12:00:00 warn  cannot save\\u001b[2J  (work=abababab url=ws://[hidden]@host)',
			'               the disk is full',
			'               Free space.',
			'',
		],
	);
});

test('counters, gauges and histograms come out as Prometheus text, in a registry of their own', async () => {
	const metrics = createMetrics();
	for (let i = 0; i < 3; i++) metrics.count('poster_alarms_total', { code: 'a' });
	metrics.gauge('poster_mesh_peers', 7);
	metrics.observe('poster_step_seconds', 0.3, { step: 'prove' });
	const text = await metrics.text();
	assert.match(text, /^# HELP poster_mesh_peers Peers with an open connection\.$/m);
	assert.match(text, /^poster_alarms_total\{code="a"\} 3$/m);
	assert.match(text, /^poster_mesh_peers 7$/m);
	assert.match(text, /^poster_step_seconds_bucket\{le="0.5",step="prove"\} 1$/m);
	assert.doesNotMatch(await createMetrics().text(), /poster_alarms_total/);
});

test('label values above the series limit are counted together', async () => {
	const metrics = createMetrics();
	for (let i = 0; i < limits.metricSeries + 5; i++) metrics.count('poster_alarms_total', { code: String(i) });
	const lines = (await metrics.text()).split('\n').filter((line) => line.startsWith('poster_alarms_total{'));
	assert.equal(lines.length, limits.metricSeries + 1);
	assert.ok(lines.includes('poster_alarms_total{code="other"} 5'));
});

test('the loop monitor resets after each report and logs when an overload begins and ends', async () => {
	const timers: (() => void)[] = [];
	const gauges: string[] = [];
	const log = memoryLog();
	const clock = {
		...createClock(),
		after: (_: number, run: () => void) => {
			timers.push(run);
			return () => undefined;
		},
	};
	const metrics: Metrics = {
		count: () => undefined,
		gauge: (...[name]) => void gauges.push(name),
		observe: () => undefined,
	};
	const monitor = monitorLoop(clock, metrics, log);
	const blockAndReport = async () => {
		await clock.sleep(80);
		const blocked = clock.now() + LOOP_BLOCK_MS + 50;
		while (clock.now() < blocked);
		await clock.sleep(20);
		timers.shift()();
	};
	await blockAndReport();
	assert.deepEqual(gauges, ['poster_loop_delay_p99_seconds', 'poster_loop_delay_max_seconds']);
	assert.equal(timers.length, 1, 'the next report is due');
	assert.equal(monitor.current().maxMs, 0, 'nothing since the report');
	timers.shift()();
	await blockAndReport();
	assert.equal(log.entries.map(({ level }) => level).join(), 'warn', 'a short pause does not end the overload');
	for (let report = 0; report < 100; report++) timers.shift()();
	await blockAndReport();
	assert.equal(log.entries.map(({ level }) => level).join(), 'warn,info,warn');
	monitor.stop();
});
