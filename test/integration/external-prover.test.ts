/** Runs the real worker as an external prover, using only docs/development/worker-protocol.md, and verifies its proof. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { actorId, hex32 } from '../../src/domain/ids.ts';
import { parseConfig } from '../../src/node/base/config/config.ts';
import { readProofKeys } from '../../src/node/proving/params/proof-keys.ts';
import { startWorkers } from '../../src/node/proving/workers/workers.ts';
import { memoryLog } from '../support/memory-log.ts';
import { ensureNative, ensureParams, ensureSectors } from '../support/native-fixtures.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const root = temporaryFolder('poster-external-real-');
const never = new AbortController().signal;

test('an external prover proves real sectors from checked vanilla proofs', { timeout: 300_000 }, async (t) => {
	const native = await ensureNative();
	const params = await ensureParams();
	const sealed = await ensureSectors(1000, 4);
	const text = `
[storage]
paths = ["${sealed.dir}"]
[proofs]
test_parameters = "${params}"
[prover]
slots = 0
[[prover.external]]
bin = "${native}"
args = ["prove", "--params", "${params}", "--test-params", "--engine", "own", "--threads", "2"]
env = { BELLMAN_NO_GPU = "1" }
ready_timeout_ms = 60000
proof_types = ["window-2KiB"]
miners = ["f01000"]`;
	const config = parseConfig(text, join(root, 'config.toml'));
	const workers = startWorkers(
		{ clock: systemClock, log: memoryLog() },
		{ config, command: [native], scratch: join(root, 'workers') },
	);
	t.after(() => workers.close());
	assert.deepEqual(await readProofKeys(config, workers.verifier, silentLog).then(({ proofTypes }) => proofTypes), [10]);
	const [slot] = workers.slots;
	const { checker, source, verifier } = workers;
	assert.ok(slot !== undefined && checker !== undefined && source !== undefined);
	assert.equal(slot.name, 'external-0-poster-native');

	const request = {
		proofType: 10,
		miner: actorId(1000),
		randomness: hex32(`${'5b'.repeat(31)}1b`),
		sectors: sealed.sectors.slice(1, 3),
	};
	const session = await checker.begin(request, join(root, 'spool'));
	for await (const opened of source.generate(request, never)) {
		assert.ok('proof' in opened);
		assert.deepEqual(await session.check(opened.sector, opened.proof), { ok: true });
	}
	await session.finish();
	const phases: string[] = [];
	const made = await slot.prove({ statement: request, spool: session.spool }, ({ phase }) => phases.push(phase), never);
	assert.deepEqual(await verifier.verifyPost(request, made.proof), { ok: true });
	assert.ok(phases.includes('prove'));
	const other = { ...request, randomness: hex32(`${'5c'.repeat(31)}1b`) };
	assert.equal((await verifier.verifyPost(other, made.proof)).ok, false);
});
