/** `/healthz` fails on the machine that has the fault, and on no other. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProcessClock } from '../../../../sim/whole/fakes/time.ts';
import { TIMING } from '../../../../sim/whole/steps/deadline-steps.ts';
import { inject } from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';

const config = { metrics: { address: '0.0.0.0:9100' } };

test('/healthz needs no token, and follows the faults of its own node', async () => {
	using world = await World.start({
		...TIMING,
		miners: [{ id: 1000, deadlines: { 9: [0] } }],
		machines: [
			{ name: 'chain', roles: ['chain', 'submitter'], config },
			{ name: 'prover', roles: ['prover'], config },
			{ name: 'store', roles: ['storage'], disks: { '/mnt/a': { 1000: [0] } }, config },
		],
	});
	const failing = async (): Promise<string[]> => {
		await world.epochs(10);
		const names: string[] = [];
		for (const { host, layout } of world.running) {
			const from = { host, clock: new ProcessClock(world.time) };
			const request = { method: 'GET', headers: {}, body: Buffer.alloc(0) };
			const url = new URL('http://127.0.0.1:9100/healthz');
			const { status, body } = await world.time.during(world.web.send(from, url, request));
			assert.match(`${status} ${String(Buffer.from(body as Uint8Array))}`, /^(200 ok|503 unhealthy)\n$/);
			if (status !== 200) names.push(layout.name);
		}
		return names;
	};
	await world.untilHealthy();
	assert.deepEqual(await failing(), []);
	for (const [fault, names] of [
		['full-node-killed lotus-1', ['chain']],
		['disk-unmounted /mnt/a', []],
	] as const) {
		const repair = await inject(world, fault);
		assert.deepEqual(await failing(), names, fault);
		await repair();
		await world.untilHealthy();
		assert.deepEqual(await failing(), [], fault);
	}
});
