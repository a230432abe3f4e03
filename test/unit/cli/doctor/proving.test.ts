import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkSlots } from '../../../../src/cli/doctor/proving.ts';

test("doctor shows a WinningPoSt's time, unless it has an alarm, and each slot's engine", async () => {
	const times = (proof, p50Ms) => ({ proof, engine: 'own', whole: { p50Ms } });
	const status = {
		slots: [],
		slotsOut: [],
		proofTimes: [times('window 32GiB', 300_000), times('winning 32GiB', 4_000), times('winning 64GiB', 38_000)],
		alarms: [{ code: 'winning-slow', subject: 'winning 64GiB' }],
	};
	const row = { slot: 'gpu-0', proof: 'window 32GiB', engine: 'own', kernels: 'bellperson', reason: 'why', fix: 'how' };
	const onCpu = { ...row, slot: 'cpu-1', kernels: null, arithmetic: 'avx2', fix: null };
	const nodes = [{ engines: [{ ...row, slot: 'of a peer' }] }, { self: true, engines: [row, onCpu] }];
	const [finding, ...rest] = await Array.fromAsync(checkSlots(status, nodes));
	assert.match(finding.message, /^winning 32GiB takes 4.* built-in prover$/);
	assert.deepEqual(rest, [
		{ status: 'warn', message: 'gpu-0, window 32GiB: built-in prover (bellperson): why', fix: 'how' },
		{ status: 'ok', message: 'cpu-1, window 32GiB: built-in prover (avx2): why', fix: null },
	]);
});
