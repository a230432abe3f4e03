/** A person pauses between the steps of a guide, and must not be alarmed meanwhile. test/e2e types the commands. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROLES } from '../../../src/domain/roster.ts';
import { withPeer } from '../../../src/node/base/membership/roster-changes.ts';
import { loadRoster } from '../../../src/node/base/membership/roster-file.ts';
import { writeConfig } from '../../sim/whole/config.ts';
import { setProving } from '../../sim/whole/faults/programs.ts';
import type { MachineLayout } from '../../sim/whole/layout.ts';
import type { Machine } from '../../sim/whole/machine.ts';
import type { Damocles } from '../../sim/whole/programs/damocles.ts';
import { epochsOf, untilLanded } from '../../sim/whole/steps/deadline-steps.ts';
import { complete, DUE, layoutOf, SECTORS, storage } from '../../sim/whole/steps/monitored.ts';
import { World } from '../../sim/whole/world.ts';
import { SWEPT, sweep } from '../../support/sweep.ts';

/** This outlasts every delay of an alarm, including the wait for a restart of the miner software. */
const PAUSE_EPOCHS = 15;
const MINERS = [{ id: 1000, mode: 'shadow', deadlines: { [DUE]: SECTORS } }] as const;

/** After the pause, only warnings with the `announced` codes may be open or have been sent. */
async function pause(world: World, step: string, ...announced: string[]): Promise<void> {
	const sent = world.notifications.length;
	await world.epochs(PAUSE_EPOCHS);
	const alarms = world.notifications.slice(sent).filter(({ status }) => status === 'firing');
	for (const machine of world.running) alarms.push(...(await machine.get('/alerts')).incidents);
	const unexpected = alarms.filter(({ code, severity }) => severity === 'critical' || !announced.includes(code));
	assert.deepEqual(
		unexpected.map(({ code, detail }) => `${code}: ${detail}`),
		[],
		step,
	);
}

/** Edits the machine's config, grants it its roles, and restarts it. */
async function change(world: World, machine: Machine, changes: Partial<MachineLayout>): Promise<void> {
	const { roles } = Object.assign(machine.layout, changes);
	await writeConfig(world, machine);
	await machine.restart();
	const granted = { roles: ROLES.filter((role) => roles.includes(role)), slots: Number(roles.includes('prover')) };
	await world.editRoster((roster) => ({
		...roster,
		peers: roster.peers.map((peer) => (peer.id === machine.id ? { ...peer, ...granted } : peer)),
	}));
}

for (const caller of sweep(1, ['lotus', 'curio', 'damocles'] as const)) {
	test(`beside ${caller}, no step from watching to the take-over raises an alarm`, SWEPT, async () => {
		const miner = { ...MINERS[0] };
		const machine: MachineLayout = { ...complete('one'), roles: ['chain', 'storage'], hasRecord: true };
		using world = await World.start(layoutOf([machine], { caller, miners: [miner] }));
		const node = world.machine('one');
		await pause(world, 'watch');
		await change(world, node, { roles: ['chain', 'storage', 'prover'] });
		await pause(world, 'shadow');
		// The layout's mode only decides whether the config has the sender's wallet.
		Object.assign(miner, { mode: 'standby' });
		await change(world, node, { roles: ['chain', 'submitter', 'storage', 'prover'] });
		await world.editRoster((roster) => ({ ...roster, miners: [{ miner: 1000, sender: world.chain.senderOf(1000) }] }));
		await pause(world, 'the sender is added');
		for (const mode of ['standby', 'active'] as const) {
			await world.setMode(1000, mode);
			await pause(world, mode);
		}
		if (caller !== 'curio') await setProving(world.callers[0], 1000, false);
		await pause(world, 'the old WindowPoSt is off');
	});
}

test('a full mesh grows from a chain machine without sectors, and no step raises an alarm', async () => {
	const machines: MachineLayout[] = [
		{ name: 'chain-1', roles: ['chain'], receivers: ['ops'], hasRecord: true },
		{ name: 'chain-2', roles: ['chain'] },
		storage('storage-1'),
		{ name: 'gpu-1', roles: ['prover'] },
	];
	using world = await World.create(layoutOf(machines, { caller: 'lotus', miners: MINERS }));
	const [first, ...others] = world.machines;
	await first.start();
	const { peers } = (await loadRoster(first.home)).roster;
	await world.editRoster((roster) => ({ ...roster, peers: peers.filter(({ id }) => id === first.id) }));
	await pause(world, first.name);
	for (const machine of others) {
		await world.editRoster((roster) =>
			withPeer(
				roster,
				peers.find(({ id }) => id === machine.id),
			),
		);
		await machine.start();
		await pause(world, machine.name);
	}
	await world.untilHealthy();
});

for (const caller of sweep(1, ['lotus', 'curio'] as const)) {
	test(`the adapter for ${caller} is added, and raises no alarm`, SWEPT, async () => {
		const machine: MachineLayout = { ...complete('one'), roles: ['chain', 'storage', 'prover'], hasRecord: true };
		using world = await World.start(layoutOf([machine], { caller, miners: MINERS }));
		await change(world, world.machine('one'), { hasAdapter: true });
		await pause(world, 'the adapter is added');
		await world.setMode(1000, 'watch');
		await pause(world, 'watch');
	});
}

for (const caller of sweep(1, ['damocles', 'ext-prover'] as const)) {
	test(`${caller} is attached and detached in the guide's order, and no step pages`, SWEPT, async () => {
		const machine = { ...complete('one'), roles: ['chain', 'storage', 'prover'], hasRecord: true, hasAdapter: true };
		const miners = [{ ...MINERS[0], deadlines: { 1: [1, 2], 3: [3, 4] } }];
		using world = await World.create(layoutOf([machine], { caller, miners, epochMs: 5_000 }));
		const damocles = world.callers[0] as Damocles;
		const node = world.machine('one');
		const restartManager = async (isAttached: boolean) => {
			await world.epochs(2);
			const { stdout } = await node.cli('maintenance', '--software', '--minutes', '2');
			assert.match(stdout, /from now/);
			for (const [mute] of stdout.matchAll(/alerts mute .*/g)) await node.cli(...mute.split(' '));
			damocles.kill();
			await world.time.run(40_000);
			damocles.isAttached = isAttached;
			await damocles.start();
		};
		const announced = caller === 'damocles' ? ['adapter-disconnected'] : [];

		damocles.isAttached = false;
		await damocles.restart();
		await node.start();
		await world.setMode(1000, 'watch');
		await pause(world, 'the adapter is added', ...announced);
		// The first safe interval for a restart comes after a deadline, which Damocles still proves by itself.
		damocles.drawProofMs = () => 25 * world.layout.epochMs;
		await world.skipTo(epochsOf(1).challenge + 9);
		await untilLanded(world, [1000], 1);
		await restartManager(true);
		await pause(world, 'the manager is restarted');
		await world.skipTo(epochsOf(3).challenge + 9);
		await untilLanded(world, [1000], 3);
		assert.ok(world.logs.some(({ message }) => message === 'a requested proof was delivered'));

		await restartManager(false);
		await change(world, node, { hasAdapter: false });
		await pause(world, 'the way back');
		assert.deepEqual(
			world.notifications.flatMap(({ severity, text }) => (severity === 'critical' ? text : [])),
			[],
		);
	});
}
