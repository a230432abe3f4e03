/** A second server of the miner software counts as a spare only if the program would use it for the same job. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CallerKind, MachineLayout } from '../../../../sim/whole/layout.ts';
import type { Curio } from '../../../../sim/whole/programs/curio.ts';
import {
	complete,
	DUE,
	expectNext,
	expectNone,
	inject,
	SECTORS,
	startHealthy,
	statesOf,
} from '../../../../sim/whole/steps/monitored.ts';
import type { World } from '../../../../sim/whole/world.ts';
import { SWEPT, sweep } from '../../../../support/sweep.ts';

const WATCHER: MachineLayout = { ...complete('one'), hasRecord: true, roles: ['chain', 'storage'] };
const HEALTHY_DAEMON = 'ws://lotus-1.invalid:1234/rpc/v1';

function beside(caller: CallerKind, ...others: MachineLayout[]): Promise<World> {
	const miners = [{ id: 1000, mode: 'shadow' as const, deadlines: { [DUE]: SECTORS } }];
	return startHealthy([WATCHER, ...others], { caller, miners, epochMs: 4_000 });
}

for (const [caller, place, severity, state] of sweep(1, [
	['lotus', 'first', 'critical', 'at-risk'],
	['lotus', 'second', 'warning', 'safe'],
	['curio', 'first', 'warning', 'safe'],
] as const)) {
	test(`a miner of ${caller} is ${state} when the ${place} of its two daemons stalls`, SWEPT, async () => {
		using world = await beside(caller);
		const [program] = world.callers;
		const daemons = [program.daemon.host.url, HEALTHY_DAEMON];
		const record = { ...program.record(), full_nodes: place === 'first' ? daemons : daemons.toReversed() };
		world.machine('one').editConfig((config) => Object.assign(config, { miner_software: [record] }));
		assert.equal((await world.machine('one').cli('reload')).code, 0);
		await inject(world, 'caller-daemon-stalled f01000');
		await world.epochs(10);
		await expectNext(world, `${severity} miner-software-down`);
		assert.deepEqual(await statesOf(world), [state]);
	});
}

test('the death of the only Curio machine that mines blocks pages once, although the other one proves', async () => {
	using world = await beside('curio');
	const [proving, mining] = (world.callers[0] as Curio).machines;
	proving.enablesWinningPost = false;
	mining.kill();
	const { text } = await expectNext(world, 'critical miner-software-down');
	assert.match(text, /mines no blocks.*Start Curio on curio-2/s);
	assert.deepEqual(await statesOf(world), ['safe']);
	await expectNone(world, 4);
	mining.start();
	await expectNext(world, 'resolved miner-software-down');
});

test('an unreachable Curio machine that mines blocks is only a warning while another member reaches it', async () => {
	using world = await beside('curio', { name: 'two', roles: ['bootstrap'], hasRecord: true });
	const [proving, mining] = (world.callers[0] as Curio).machines;
	proving.enablesWinningPost = false;
	world.firewall(world.machine('two'), mining);
	await world.epochs(20);
	await expectNext(world, 'warning miner-software-down');
});
