/** `claims` explains a wait on a node that can neither prove nor send. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claimsOf, epochsOf, TIMING } from '../../../../sim/whole/steps/deadline-steps.ts';
import { json, run } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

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
	assert.match(await run(disks, 'claims'), /every prover is down/);
	await run(main, 'roster set gpu --roles bootstrap');
	assert.match(await run(main, 'claims'), /this miner has no prover/);

	await run(main, 'roster set gpu --roles prover');
	gpu.hardware.proofs = 'valid';
	await gpu.start();
	await untilPhases((phases) => phases.every((phase) => phase === 'proven'));
	assert.match(await run(disks, 'claims'), /not sent by main: the deadline/);
});
