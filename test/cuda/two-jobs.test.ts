/**
 * Tests GPU slots on the CUDA build with a stub driver. The worker runs without `--gpu`, so CPU code replaces the
 * kernels. `npm run check:cuda` runs this test and sets POSTER_CUDA_STANDIN to the build.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseConfig } from '../../src/node/config/config.ts';
import { startWorkers } from '../../src/node/workers/workers.ts';
import type { ProofOutput, ProverSlot } from '../../src/ports/prover.ts';
import { memoryLog } from '../support/memory-log.ts';
import { ensureNative, ensureParams } from '../support/native-fixtures.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const WINDOW_2KIB = 10;
const never = new AbortController().signal;
const WITHOUT_GPU = 'for word do shift; [ "$word" = --gpu ] || set -- "$@" "$word"; done; exec "$0" "$@"';

test('the next proof is prepared while one is on the device, and survives that one being cancelled', {
	timeout: 300_000,
}, async (t) => {
	const { POSTER_CUDA_STANDIN: standIn } = process.env;
	assert.ok(standIn !== undefined, '`npm run check:cuda` names the build');
	const folder = await mkdtemp(join(tmpdir(), 'poster-two-jobs-'));
	t.after(() => rm(folder, { recursive: true, force: true }));
	const proofs = `[proofs]\nengine = "own"\ntest_parameters = ${JSON.stringify(await ensureParams())}\n`;
	const workers = startWorkers(
		{ clock: systemClock, log: memoryLog() },
		{
			config: parseConfig(`[prover]\nslots = [{ kind = "gpu" }]\n${proofs}`, join(folder, 'config.toml')),
			command: [await ensureNative()],
			gpuCommand: ['sh', '-c', WITHOUT_GPU, standIn],
			scratch: join(folder, 'scratch'),
			decoded: join(folder, 'decoded'),
		},
	);
	t.after(() => workers.close());
	await workers.requireProvers();
	const [first, spare] = workers.slots;
	assert.ok(first !== undefined && spare !== undefined);
	const inService: boolean[] = [];
	spare.watch((is) => inService.push(is));
	const job = await workers.sample(WINDOW_2KIB, never);
	/** Events in order. */
	const steps: string[] = [];
	const prove = async (slot: ProverSlot, signal = never): Promise<ProofOutput> => {
		const made = await slot.prove(job, ({ phase, state }) => steps.push(`${slot.name} ${phase} ${state}`), signal);
		assert.deepEqual(await workers.verifier.verifyPost(job.statement, made.proof), { ok: true });
		return made;
	};

	assert.equal((await prove(first)).engine, 'own');
	assert.deepEqual(inService, [false, true]);
	steps.length = 0;
	const [one, next] = await Promise.all([prove(first), prove(spare)]);
	assert.deepEqual([one.engine, next.engine], ['own', 'own']);
	assert.ok(steps.indexOf('gpu-0-ahead synthesis end') < steps.indexOf('gpu-0 prove end'), steps.join());
	assert.ok(steps.indexOf('gpu-0-ahead prove start') > steps.indexOf('gpu-0 prove end'), steps.join());

	steps.length = 0;
	const stop = new AbortController();
	const given = assert.rejects(prove(first, stop.signal), { code: 'prover-cancelled' });
	await until('it is on the device', () => steps.includes('gpu-0 prove start'));
	const stays = prove(spare);
	await until('the next one is prepared', () => steps.includes('gpu-0-ahead synthesis end'));
	assert.ok(!steps.includes('gpu-0-ahead prove start'), 'the device is busy');
	stop.abort();
	await given;
	assert.equal((await stays).engine, 'own');
	assert.ok(steps.includes('gpu-0-ahead worker waits'), 'the process of the cancelled one has ended');
});
