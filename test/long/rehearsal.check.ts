/** The short forms of `npm run rehearsal`, `--lose-disk` and `--fleet`: the same nodes and steps, with small partitions. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';

const MAIN = join(import.meta.dirname, 'rehearsal/main.ts');

async function rehearse(t, options) {
	const child = spawn(process.execPath, [MAIN, ...options.split(' '), '--dir', tmpdir(), '--json'], {
		stdio: ['ignore', 'pipe', 'inherit'],
		signal: t.signal,
	});
	const [stdout, [code]] = await Promise.all([text(child.stdout), once(child, 'close')]);
	assert.equal(code, 0, stdout);
	return JSON.parse(stdout.trimEnd().split('\n').at(-1) ?? '');
}

test('every sector is proven although a storage node is killed', async (t) => {
	const report = await rehearse(t, '--sectors 1000 --partition-sectors 24 --skip-benchmarks');
	assert.partialDeepStrictEqual(report, {
		ok: true,
		provenSectors: 96,
		skipped: 0,
		missed: 0,
		disputes: { survived: 4 },
	});
	assert.notEqual(report.killedAtSectors, null);
});

test('the sectors of a lost disk are skipped, and their power returns with the disk', async (t) => {
	const { ok, skipped, recovered, provenSectors, missed, powerBytes, messages } = await rehearse(
		t,
		'--lose-disk --sectors 1000 --partitions 2 --partition-sectors 48',
	);
	assert.ok(skipped > 16, 'more sectors are lost than one search or objection covers');
	assert.deepEqual(
		{ ok, recovered, provenSectors, missed, power: powerBytes.atEnd, mismatches: messages.mismatches },
		{ ok: true, recovered: skipped, provenSectors: 96 - skipped, missed: 0, power: 96 * 2 ** 35, mismatches: [] },
	);
	assert.ok(messages.trimmedSkips > 0 && messages.trimmedRecoveries > 0);
});

test('an active and a standby miner of a fleet land their proofs although a prover is killed', async (t) => {
	const report = await rehearse(
		t,
		'--fleet --miners 12 --sectors 192 --paths 8 --partitions 2 --partition-sectors 8 --rows-to-discard 2 --idle-seconds 2',
	);
	assert.partialDeepStrictEqual(report, {
		ok: true,
		miners: 12,
		indexedSectors: 192,
		provenSectors: 16,
		missed: 0,
		disputes: { survived: 2 },
	});
	assert.match(report.killedProver, /^prover-/);
	assert.ok(report.proofsStarted > 2, 'the partition of the killed prover is proven again');
	assert.ok(report.idleCallsPerEpoch > 0);
	assert.equal(report.targets.find(({ name }) => name.startsWith('non-prover')).met, true);
	for (const name of ['status', 'doctor', 'plan', 'deadlines', 'sectors'])
		assert.ok(report.reports.find(({ command }) => command === name).lines > 0, name);
});
