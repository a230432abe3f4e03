import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { checkGpuDrivers } from '../../../../../src/node/operations/doctor/gpu-driver.ts';

const AMPERE = 8;
const HOPPER = 9;

/** Checks a stopped node, whose worker reports its GPU only once it has started. */
function check(cuda) {
	const worker = { gpu: undefined };
	const start = async () => {
		worker.gpu = await setImmediate({ cuda });
	};
	const builtIn = new Map([[{ name: 'gpu-0' }, worker]]);
	return Array.fromAsync(checkGpuDrivers({ builtIn, probes: new Map([['gpu-0', start]]) }, true));
}

for (const [toolkit, driver, capability, fix] of [
	[12_060, 12_000, AMPERE, undefined],
	[12_060, 13_000, AMPERE, undefined],
	[12_060, 12_060, HOPPER, undefined],
	[12_060, 11_080, AMPERE, /driver 525 or newer/],
	[13_000, 12_090, AMPERE, /driver 580 or newer/],
	[11_080, 11_000, AMPERE, /driver 460 or newer/],
	[12_060, 12_020, HOPPER, /driver for CUDA 12\.6 or newer/],
] as const) {
	test(`toolkit ${toolkit} with driver ${driver} ${fix ? 'fails' : 'passes'} on capability ${capability}`, async () => {
		const [finding, ...others] = await check({ toolkit, driver, capability });
		assert.deepEqual(others, []);
		assert.equal(finding.status, fix ? 'fail' : 'ok');
		if (fix) assert.match(finding.fix, fix);
	});
}

test('a worker that reports no CUDA versions gets no finding', async () => {
	assert.deepEqual(await check(undefined), []);
});
