import assert from 'node:assert/strict';
import { join, resolve } from 'node:path';
import { type TestContext, test } from 'node:test';
import { isPosterError } from '../../../../../src/domain/errors.ts';
import { actorId, hex32 } from '../../../../../src/domain/ids.ts';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { NATIVE_REFUSAL_MS } from '../../../../../src/node/proving/workers/require-provers.ts';
import { startWorkers, type Workers } from '../../../../../src/node/proving/workers/workers.ts';
import type { ProofJob } from '../../../../../src/ports/prover.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const WORKER = resolve(import.meta.dirname, '../../../../support/fakes/native-worker.ts');
const root = temporaryFolder('poster-workers-');

const JOB: ProofJob = {
	statement: { proofType: 10, miner: actorId(1000), randomness: hex32(`${'5b'.repeat(31)}1b`), sectors: [] },
	spool: { path: '/nowhere', slotOf: () => 0 },
};

let scratches = 0;
function workers(t: TestContext, slots: string, behaviour: string, gpu?: string, clock = systemClock): Workers {
	const started = startWorkers(
		{ clock, log: memoryLog() },
		{
			config: parseConfig(`[prover]\nslots = ${slots}\n`, join(root, 'config.toml')),
			command: [process.execPath, WORKER, behaviour],
			gpuCommand: gpu === undefined ? undefined : [process.execPath, WORKER, gpu],
			// Two nodes never share one: each clears it when a worker starts.
			scratch: join(root, `scratch-${scratches++}`),
		},
	);
	t.after(() => started.close());
	return started;
}

test('a GPU slot is refused if its worker finds no GPU', async (t) => {
	await assert.rejects(workers(t, '[{ kind = "gpu", device = 1 }]', 'echo').requireProvers(), {
		code: 'prover-no-gpu',
		meta: { slot: 'gpu-0-device-1' },
	});
});

test('a GPU slot that cannot work leaves service with its reason, and start-up goes on', async (t) => {
	for (const [slot, gpu, code] of [
		['{ kind = "gpu", device = 1 }', undefined, 'prover-no-gpu'],
		['{ kind = "gpu", device = 1 }', 'exit-at-start', 'native-exited'],
		['{ kind = "gpu", device = 1 }', 'refuses', 'native-refused'],
		['{ kind = "gpu", lock_dir = "missing" }', 'gpu', 'config-locks'],
	] as const) {
		const started = workers(t, `[${slot}]`, 'echo', gpu);
		await started.startProvers(new Map());
		const why = await new Promise((resolve) => started.slots[0].watch((_, error) => resolve(error)));
		assert.partialDeepStrictEqual({ ...(why as object) }, { code });
	}
	await workers(t, '[{ kind = "cpu" }, { kind = "gpu", device = 1 }]', 'echo').requireProvers();
});

test('a GPU slot is accepted if its worker lists a GPU or is a custom program', async (t) => {
	await workers(t, '[{ kind = "gpu", device = 0 }]', 'gpu').requireProvers();
	const program = JSON.stringify([process.execPath, WORKER, 'echo']);
	await workers(t, `[{ kind = "gpu", device = 0, worker = ${program} }]`, 'echo').requireProvers();
	await workers(t, '2', 'echo').requireProvers();
});

for (const behaviour of ['refuses', 'refuses-mutely']) {
	test(`${behaviour}: a worker of another version is refused as prover and verifier`, async (t) => {
		const started = workers(t, '2', behaviour);
		const refused = { code: 'native-refused', advice: /npm run build:native/ };
		await assert.rejects(started.requireProvers(), refused);
		await assert.rejects(started.verifier.keys(), refused);
		await assert.rejects(workers(t, '[{ kind = "gpu" }]', 'echo', behaviour).requireProvers(), refused);
	});
}

test('other start failures and custom workers are retried', async (t) => {
	await workers(t, '1', 'exit-at-start').requireProvers();
	const program = JSON.stringify([process.execPath, WORKER, 'refuses']);
	await workers(t, `[{ kind = "cpu", worker = ${program} }]`, 'echo').requireProvers();
});

test('a silent worker delays start-up only briefly', async (t) => {
	const waited: number[] = [];
	const clock = {
		...systemClock,
		after: (ms: number, run: () => void) => {
			if (ms !== NATIVE_REFUSAL_MS) return systemClock.after(ms, run);
			waited.push(ms);
			return systemClock.after(1, run);
		},
	};
	await workers(t, '2', 'never-ready', undefined, clock).requireProvers();
	assert.equal(waited.length, 2);
});

test('an external prover that cannot start goes out of service without blocking start-up', async (t) => {
	const program = JSON.stringify([process.execPath, WORKER, 'refuses-mutely']);
	const bin = JSON.stringify(process.execPath);
	const external = `{ bin = ${bin}, args = ["${WORKER}", "refuses-mutely"], concurrency = 2, ready_timeout_ms = 30000 }`;
	const started = workers(t, `[{ kind = "cpu", worker = ${program} }]\nexternal = [${external}]`, 'echo');
	await started.requireProvers();
	const out = started.slots.map((slot) => {
		const told = Promise.withResolvers<unknown>();
		slot.watch((inService, why) => (inService ? undefined : told.resolve(why)));
		return told.promise;
	});
	assert.equal(out.length, 3);
	for (const why of await Promise.all(out)) assert(isPosterError(why, 'native-exited'));
});

test('GPU slots run the build for GPUs, the others do not', async (t) => {
	await workers(t, '[{ kind = "gpu" }]', 'echo', 'gpu').requireProvers();
	const [slot] = workers(t, '[{ kind = "cpu" }]', 'proves-own', 'exit-at-start').slots;
	assert(slot !== undefined);
	assert.equal((await slot.prove(JOB, () => undefined, new AbortController().signal)).engine, 'own');
});

test('lock_dir is relative to the config file', () => {
	const text = '[prover]\nslots = [{ kind = "gpu", lock_dir = "sealing" }]\n';
	const config = parseConfig(text, join(root, 'config.toml'));
	assert.equal(config.prover?.slots[0]?.lockDir, join(root, 'sealing'));
});
