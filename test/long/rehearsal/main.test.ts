/** The short forms of `npm run rehearsal` and its variants: the same nodes and steps, with small partitions. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';

const MAIN = join(import.meta.dirname, 'main.ts');

/** What each report must say about the small fleet, by node and command. */
const FLEET_REPORTS: Readonly<Record<string, RegExp>> = {
	'chain-1-status':
		/12 miners: 192 live sectors.*\nMode +6 active, 3 standby from 40 epochs before the close, 2 shadow, 1 watch/,
	'chain-1-doctor': /^ok +coverage +all live sectors of 12 miners are stored$/m,
	'chain-1-plan': /Tightest deadlines \(10 of 24\)/,
	'chain-1-deadlines': /^f01000 +1 +1 +- +8 +0 +0 +0 /m,
	'chain-1-sectors': /^storage-1 +8 +0 +192 +192 /m,
	'chain-1-sectors-lose-storage-1': /12 miners: 192 sectors \(6 TiB\) lost if storage-1 dies/,
	'chain-1-faults': /12 miners: 192 live sectors \(6 TiB\), no faults/,
	'chain-1-alerts': /No running node sends notifications/,
	'chain-1-nodes': /^chain-1 .* chain,submitter,bootstrap .*\nprover-1 .*\nprover-2 .*\nstorage-1 /m,
	'chain-1-maintenance-storage-1-minutes-10': /Only it serves 192 sectors/,
	'storage-1-status': /^Sectors +192 served by this node$/m,
	'storage-1-doctor': /^ok +storage +8 paths are readable$/m,
};

async function rehearse(t: TestContext, options: string, folder = tmpdir()) {
	const child = spawn(process.execPath, [MAIN, ...options.split(' '), '--dir', folder, '--json'], {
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
	const folder = mkdtempSync(join(tmpdir(), 'poster-fleet-'));
	const report = await rehearse(
		t,
		'--fleet --miners 12 --sectors 192 --paths 8 --partitions 2 --partition-sectors 8 --rows-to-discard 2 --idle-seconds 2 --keep',
		folder,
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
	const saved = globSync(join(folder, '*/reports/*.txt'));
	assert.deepEqual(saved.map((path) => basename(path, '.txt')).toSorted(), Object.keys(FLEET_REPORTS).toSorted());
	for (const path of saved) assert.match(readFileSync(path, 'utf8'), FLEET_REPORTS[basename(path, '.txt')], path);
	rmSync(folder, { recursive: true });
});

test('ten machines prove a block and a deadline without their bootstrap node and a rack', async (t) => {
	const report = await rehearse(t, '--machines 10 --idle-seconds 5');
	assert.partialDeepStrictEqual(report, { ok: true, machines: 10, killed: 3, provenSectors: 16, missed: 0 });
	for (const figure of ['maxConnections', 'storageCpuPercent', 'chainCpuPercent', 'storagePacketsPerSecond'])
		assert.ok(report[figure] > 0, figure);
	assert.ok(Number.isFinite(report.recoveredEpochs));
});

test('provers of unequal speed share a deadline, and its time is compared with the best schedule', async (t) => {
	const report = await rehearse(t, '--slots 2x3,1x6 --partitions 5');
	assert.partialDeepStrictEqual(report, { ok: true, partitions: 5, bestMs: 6000 });
	assert.ok(report.ms >= report.bestMs && report.proofsStarted >= 5);
});
