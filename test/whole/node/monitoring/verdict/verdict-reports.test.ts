/** Every command and the metrics give one answer, which follows the running nodes. */
import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { TIMING } from '../../../../sim/whole/steps/deadline-steps.ts';
import { json, run } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1100;

test('all commands and the metrics show the same verdict as the mesh changes', async (t) => {
	const disks = { '/mnt/disk-1': { [MINER]: [0, 1, 2, 3, 4] }, '/mnt/disk-2': { [MINER]: [5, 6, 7] } };
	using world = await World.start({
		...TIMING,
		miners: [{ id: MINER, deadlines: { 3: [0, 1], 4: [2, 3], 9: [4, 5], 30: [6, 7] } }],
		machines: [
			{ name: 'chain-1', roles: ['chain', 'submitter'] },
			{ name: 'storage-1', roles: ['storage'], disks },
			{ name: 'prover-1', roles: ['prover'] },
			{ name: 'relay', roles: ['bootstrap'], config: { network: { listen: ['/ip4/127.0.0.1/tcp/0'] } } },
		],
	});
	const [node, storage, , relay] = world.machines;
	const untilVerdict = (state, cause) =>
		world.until(`the verdict ${state} ${cause}`, async () => {
			const [verdict] = (await node.get('/verdicts')).verdicts;
			return verdict.state === state && verdict.cause === cause;
		});
	const reportedStates = async () => {
		const states = new Set([
			/^poster_miner_verdict\{miner="f01100",state="(.*)"\} 1$/m.exec(await node.get('/metrics'))[1],
		]);
		for (const route of ['/status', '/plan', '/maintenance?node=prover-1&minutes=1', '/alerts'])
			states.add((await node.get(route)).verdicts[0].state);
		return [...states];
	};

	await t.test('every report says safe once the rehearsal has passed', async () => {
		await untilVerdict('safe', null);
		assert.deepEqual(await reportedStates(), ['safe']);
		assert.match(await run(node, 'status'), /^Verdict +f01100: safe\. The mesh can prove every sector and send/);
		assert.match(await run(node, 'nodes'), /^relay +up .* bootstrap /m);
	});

	await t.test('a config that is edited but not loaded does not change the verdict', async () => {
		// `doctor` tries an edited config outside the simulator. So we use the relay, which needs no simulated full node,
		// disk or worker.
		await world.untilHealthy();
		const file = relay.home.paths.config;
		const config = readFileSync(file);
		appendFileSync(file, '\n[rehearsal]\nenabled = false\n');
		const edited = await json(relay, 'doctor');
		assert.partialDeepStrictEqual(edited, { ok: true, verdicts: [{ state: 'safe' }] });
		assert.partialDeepStrictEqual(edited.checks, [{ check: 'config', status: 'warn' }, { check: 'verdict' }]);
		writeFileSync(file, '[broken');
		assert.partialDeepStrictEqual(await json(relay, 'doctor', 1), { ok: false, verdicts: [{ state: 'safe' }] });
		writeFileSync(file, config);
	});

	await t.test('a restart makes the verdict unknown', async () => {
		await storage.stop();
		await untilVerdict('unknown', 'member-absent');
	});

	await t.test('every report says at risk after a disk is lost', async () => {
		storage.disks[1].outage = 'unmounted';
		await storage.start();
		await untilVerdict('at-risk', 'storage-unavailable');
		await world.until('the scan of the other disk', async () => (await node.get('/miners')).miners[0].atRisk === 3);
		assert.deepEqual(await reportedStates(), ['at-risk']);
		assert.match(await run(node, 'status'), /f01100: AT RISK \(96 GiB of power, \S+ left\)\. .*disk-2 on storage-1/);
	});
});

test('a mesh that only answers requests has a verdict and a plan', async () => {
	using world = await World.start({
		...TIMING,
		miners: [{ id: MINER, mode: 'shadow', deadlines: { 9: [0, 1] } }],
		machines: [{ name: 'prover-1', roles: ['prover'], config: { curio: { listen: '127.0.0.1:0' } } }],
	});
	const [node] = world.machines;
	await world.until('a safe verdict', async () => (await node.get('/verdicts')).verdicts[0].state === 'safe');
	assert.match(await run(node, 'status'), /^Adapter +curio\/\S+ on prover-1: ready, no request since the start$/m);
	assert.match(await run(node, 'plan'), /proven on request.*can serve it\.\nVerdict now for f01100: ready/);
	assert.match(await run(node, 'maintenance prover-1 --minutes 5'), /cannot be down.*Without it: no prover/s);
});
