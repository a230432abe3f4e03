/** `claims` and `compute` explain a wait on a node that can neither prove nor send. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claimsOf, epochsOf, TIMING } from '../../../../sim/whole/steps/deadline-steps.ts';
import { json, run } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG } from '../../../../support/sweep.ts';

const MINER = 1100;

test('a storage node shows why the provers and the submitters wait', async () => {
	const sectors = [0, 1, 2, 3, 4, 5];
	using world = await World.start({
		...TIMING,
		startEpoch: epochsOf(0).open,
		miners: [{ id: MINER, deadlines: { 2: sectors }, partitionSectors: 2 }],
		machines: [
			{ name: 'main', roles: ['chain', 'submitter'] },
			{ name: 'disks', roles: ['storage'], disks: { '/mnt/a': { [MINER]: sectors } } },
			{ name: 'gpu', roles: ['prover'] },
		],
	});
	const [main, disks, gpu] = world.machines;
	const untilPhases = (holds) =>
		world.until(String(holds), async () => holds((await claimsOf(disks)).map(({ phase }) => phase)));
	await world.untilHealthy();

	gpu.hardware.proofs = 'endless';
	await world.skipTo(epochsOf(2).open - 18);
	await untilPhases((phases) => phases.includes('prove'));
	const busy = await run(disks, 'claims');
	assert.match(busy, /waiting .* gpu: no free slot/);
	assert.doesNotMatch(busy, /not a prover/);
	assert.equal((await json(disks, 'claims')).claims[0].why, 'no-prover-role', 'scripts still get the local reason');

	gpu.kill();
	await untilPhases((phases) => phases.every((phase) => phase === 'open'));
	assert.match(await run(disks, 'claims'), /every prover is down\)\. Start one/);
	await run(main, 'roster set gpu --roles bootstrap');
	assert.match(await run(main, 'claims'), /this miner has no prover/);

	await run(main, 'roster set gpu --roles prover');
	gpu.hardware.proofs = 'valid';
	await gpu.start();
	await untilPhases((phases) => phases.every((phase) => phase === 'proven'));
	assert.match(await run(disks, 'claims'), /not sent by main: the deadline/);
	await world.skipTo(epochsOf(2).open);
	await untilPhases((phases) => phases.every((phase) => phase === 'done'));
	assert.match(await run(gpu, 'claims'), /landed .* -\n/, 'a landed partition waits for nothing');
});

const MAIN = { name: 'main', roles: ['chain', 'storage', 'submitter'], disks: { '/mnt/a': { [MINER]: [0, 1] } } };
const forOtherMiner = (name) => ({ name, roles: ['prover'], config: { prover: { slots: [{ miners: ['f01200'] }] } } });

function startWith(...machines) {
	const miners = [
		{ id: MINER, deadlines: { 2: [0, 1] } },
		{ id: 1200, deadlines: {} },
	];
	return World.start({ ...TIMING, startEpoch: epochsOf(0).open, miners, machines: [MAIN, ...machines] });
}

test('without a fitting slot, compute gives the reason and ends, and the verdict blames no spool', LONG, async () => {
	using world = await startWith(forOtherMiner('other'));
	await world.epochs(4);
	assert.match((await world.verdicts())[0].reason, /No prover has a slot for f01100/);
	const output = await run(world.machine('main'), 'compute --miner f01100 --deadline 2', 1);
	assert.match(output, /no prover in the mesh has a slot in service for this miner/);
	assert.match(output, /Waiting \(other: excluded by our slot filters\)\. On a prover, run/);
});

test('a prover for other miners does not hide that the only fitting one is down', async () => {
	using world = await startWith(forOtherMiner('other'), { name: 'gpu', roles: ['prover'] });
	const untilState = (state) => world.until(state, async () => (await world.verdicts())[0].state === state);
	await untilState('safe');
	world.machine('gpu').kill();
	await untilState('at-risk');
	await world.skipTo(epochsOf(2).open - 18);
	await world.epochs(2);
	assert.match(await run(world.machine('main'), 'claims'), /every prover is down/);
});

test('compute --submit sees the landing on a chain node that is no submitter', async () => {
	using world = await startWith({ name: 'gpu', roles: ['chain', 'prover'] });
	const gpu = world.machine('gpu');
	await world.skipTo(epochsOf(2).open);
	await world.epochs(1);
	const { id } = await gpu.post('/compute', { miner: MINER, deadline: 2, submit: true });
	await world.until('the run is done', async () => (await gpu.get(`/compute/${id}`)).state === 'done', 15);
	assert.ok(world.chain.hasLanded(MINER, 2));
});
