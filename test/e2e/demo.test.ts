/** Runs `demo --json` to completion and interrupts it. Demos share cached sectors, so they run one at a time. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { CLI_MAIN } from '../support/cli.ts';
import { alive, descendants } from '../support/descendants.ts';
import { PATIENCE_MS } from '../support/mesh-bench.ts';
import { LONG } from '../support/sweep.ts';
import { until } from '../support/until.ts';

const PARTITIONS = 4;
/** The chain and seven nodes, excluding their workers. */
const PROCESSES = 8;
const STEPS = ['find', 'open', 'transfer', 'check', 'prove', 'verify', 'submit'];

test('the demo survives a killed prover, pays once per partition, and only the tampered proof loses its dispute', async (t) => {
	const demo = spawn(process.execPath, [CLI_MAIN, 'demo', '--json'], { stdio: ['ignore', 'pipe', 'pipe'] });
	t.after(() => demo.kill('SIGKILL'));
	const { pid } = demo;
	assert.ok(pid !== undefined);
	const ended = Promise.all([text(demo.stdout), once(demo, 'close')]);
	const started = new Set<number>();
	let stderr = '';
	// Without a terminal the demo prints a line per change, which is often enough to see every child process.
	for await (const lines of demo.stderr.setEncoding('utf8')) {
		stderr += lines;
		for (const child of await descendants(pid)) started.add(child);
	}
	const [stdout, [code]] = await ended;
	const summary = JSON.parse(stdout.trimEnd().split('\n').at(-1) ?? '');
	assert.deepEqual(summary.failures, [], stderr);
	assert.equal(code, 0);
	const { stageMs, takeovers, takeoverMs, victims, wallMs, holders, ...counted } = summary;
	assert.deepEqual(counted, {
		ok: true,
		partitions: PARTITIONS,
		proven: PARTITIONS,
		missed: 0,
		faults: 0,
		killed: 1,
		duplicateSubmissions: 0,
		disputes: { honest: PARTITIONS, honestSurvived: PARTITIONS, tampered: 1, tamperedLost: 1 },
		failures: [],
		folder: null,
	});
	assert.deepEqual(new Set(holders.map(({ name }) => name)), new Set(['storage-1', 'storage-2']));
	// Gossip stands in for a lookup that a busy machine has not finished.
	for (const { found } of holders) assert.match(found, /^(dht|gossip)$/);
	assert.match(victims.join(), /^prover-[12]$/);
	assert.ok(takeovers >= 1, 'the victim’s proof was taken over');
	assert.equal(takeoverMs.length, takeovers);
	assert.deepEqual(Object.keys(stageMs), STEPS);
	for (const ms of [...takeoverMs, ...Object.values(stageMs), wallMs])
		assert.ok(Number.isInteger(ms) && ms >= 0, `${ms}`);

	assert.ok(started.size > 0);
	assert.deepEqual(await alive([...started]), []);
	const folder = /Files of this run: (\S+)/.exec(stderr)?.[1] ?? '';
	assert.equal(existsSync(folder), false, 'a successful demo leaves no files');
});

for (const [signal, rule] of [
	['SIGTERM', 'SIGTERM ends the demo and its child processes'],
	['SIGKILL', 'the child processes exit when the demo is killed'],
] as const) {
	test(rule, LONG, async (t) => {
		const demo = spawn(process.execPath, [CLI_MAIN, 'demo', '--json'], { stdio: ['ignore', 'pipe', 'pipe'] });
		t.after(() => demo.kill('SIGKILL'));
		const output = { stdout: '', stderr: '' };
		for (const name of ['stdout', 'stderr'] as const) {
			demo[name].setEncoding('utf8').on('data', (text: string) => {
				output[name] += text;
			});
		}
		await until('the nodes are connected', () => output.stderr.includes('All nodes are connected'), PATIENCE_MS);
		const { pid } = demo;
		assert.ok(pid !== undefined);
		const folder = /Files of this run: (\S+)/.exec(output.stderr)?.[1];
		assert.ok(folder);
		t.after(() => rm(folder, { recursive: true, force: true }));
		const started = await descendants(pid);
		assert.ok(started.length > PROCESSES, `${started.length} processes run`);

		demo.kill(signal);
		const [code] = await once(demo, 'close');
		if (signal === 'SIGTERM') {
			assert.equal(code, 1);
			assert.equal(JSON.parse(output.stdout).error.code, 'demo-interrupted');
			assert.equal(existsSync(folder), false, 'its folder is removed');
		}
		await until('no process is left', async () => (await alive(started)).length === 0);
	});
}
