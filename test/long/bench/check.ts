/**
 * Times the Merkle check of a 32 GiB partition, which is nearly all the cost of gathering it.
 * `npm run bench -- check --baseline WORKER` alternates with another build of the worker. The output is JSON.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { NativeChecker } from '../../../src/io/native/proving/checker.ts';
import { NativeChild } from '../../../src/io/native/worker/native-child.ts';
import { ShareChecks } from '../../../src/node/proving/gather/work-gather.ts';
import { memoryLog } from '../../support/memory-log.ts';
import { ensureNative } from '../../support/native-fixtures.ts';
import { systemClock as clock } from '../../support/system-clock.ts';
import { workOf } from '../../support/work-items.ts';
import { ZERO_SECTOR_TYPE, zeroManifest, zeroVanilla } from '../../support/zero-sectors.ts';
import { cpuMs, median } from './measure.ts';

const { values } = parseArgs({
	options: {
		baseline: { type: 'string' },
		sectors: { type: 'string', default: '2349' },
		repetitions: { type: 'string', default: '3' },
		json: { type: 'boolean' },
	},
});
// The worker shares hashes by tree position only, so zero-filled sectors cost as much as sealed ones.
const sectors = zeroManifest(Number(values.sectors));
const request = { ...workOf([], { proofType: ZERO_SECTOR_TYPE }), sectors };
const proofs = sectors.map((sector) => zeroVanilla(request, sector));

async function measure(worker: string) {
	const scratch = await mkdtemp(join(tmpdir(), 'poster-bench-check-'));
	const child = new NativeChild(
		{ clock, log: memoryLog() },
		{ command: [resolve(worker), 'check'], env: process.env, scratch, nice: 0 },
	);
	try {
		const { pid } = await child.start();
		const session = await new NativeChecker(child, clock).begin(request, join(scratch, 'spool'));
		const check = async (sector, proof) => {
			const verdict = await session.check(sector, proof);
			assert.ok(verdict.ok);
			return verdict;
		};
		const checks = new ShareChecks({ check }, () => undefined);
		const wall = clock.now();
		const cpu = cpuMs(pid);
		for (const [index, { number }] of sectors.entries()) await checks.add(number, proofs[index]);
		await checks.settled();
		checks.throwIfFailed();
		return { wallMs: Math.round(clock.now() - wall), cpuMs: cpuMs(pid) - cpu };
	} finally {
		await child.close();
		await rm(scratch, { recursive: true, force: true });
	}
}

const workers = [await ensureNative(), ...(values.baseline === undefined ? [] : [values.baseline])];
const samples = workers.map(() => []);
for (let round = 0; round < Number(values.repetitions); round++) {
	for (const [index, worker] of workers.entries()) samples[index].push(await measure(worker));
}
const [current, baseline] = samples.map((all) => ({
	wallMs: median(all.map((sample) => sample.wallMs)),
	cpuMs: median(all.map((sample) => sample.cpuMs)),
}));
const ratio = (key) => baseline && Number((current[key] / baseline[key]).toFixed(3));
console.log(
	JSON.stringify({ sectors: sectors.length, current, baseline, ratioWall: ratio('wallMs'), ratioCpu: ratio('cpuMs') }),
);
