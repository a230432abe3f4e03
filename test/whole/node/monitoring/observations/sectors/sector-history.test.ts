/** The alarms about sectors depend on what came before: old faults, lost mirrors, sealing and restarts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { faultSectors } from '../../../../../../src/devnet/actor/amend.ts';
import { Bitfield } from '../../../../../../src/domain/bitfield.ts';
import {
	CHAIN,
	DUE,
	inject,
	layoutOf,
	NOTICE_EPOCHS,
	PROVER,
	SECTORS,
	startHealthy,
	storage,
} from '../../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../../sim/whole/world.ts';
import { LONG } from '../../../../../support/sweep.ts';

const incidents = async (world: World, code = 'sectors-at-risk', name = 'chain') =>
	(await world.machine(name).get('/alerts')).incidents.filter((incident) => incident.code === code);
const raised = (world: World) => world.until('an alarm', async () => (await incidents(world))[0], NOTICE_EPOCHS);
const fault = (world: World, sector: number) =>
	world.chain.parts.node.chain.amend(faultSectors('f01000', Bitfield.of([sector])));

test('a sector that became faulty while the chain nodes were down is critical on each, with its termination date', async () => {
	using world = await startHealthy([CHAIN, { name: 'second', roles: ['chain'] }, storage('a'), PROVER]);
	const chainNodes = world.machines.slice(0, 2);
	for (const machine of chainNodes) await machine.stop();
	world.machine('a').disks[0].delete(1000, [2]);
	fault(world, 2);
	await world.epochs(3);
	const { Height, Blocks } = await world.chain.call('Filecoin.ChainHead');
	world.chain.fullNodes[0].answers.StateSectorExpiration = { result: { OnTime: 0, Early: Height + 120_960 } };
	const date = new Date((Blocks[0].Timestamp + 2 * 120_960) * 1000).toISOString().slice(0, 10);
	for (const machine of chainNodes) await machine.start();
	await world.epochs(6);
	for (const name of ['chain', 'second']) {
		const [{ severity, detail }] = await incidents(world, 'sectors-faulty', name);
		assert.equal(severity, 'critical');
		assert.match(detail, new RegExp(`terminates it on ${date}\\.`));
	}
});

test(
	'a new sector leaves the miner safe until its files arrive, and the alarm for their later loss survives a restart',
	LONG,
	async () => {
		const miners = [{ id: 1000, deadlines: { [DUE]: SECTORS, 30: [9] }, activations: { 9: 2870 } }];
		using world = await startHealthy([CHAIN, storage('a'), PROVER], { miners });
		await world.machine('chain').restart();
		await world.epochs(12);
		await world.untilHealthy();
		assert.deepEqual(world.notifications, []);
		const [disk] = world.machine('a').disks;
		disk.write(1000, [9]);
		await world.epochs(5);
		disk.delete(1000, [9]);
		await raised(world);
		await world.machine('chain').restart();
		await world.epochs(8);
		assert.partialDeepStrictEqual(await incidents(world), [{ count: 1, node: 'a', path: '/a/1000' }]);
	},
);

test('a sector that only the proof finds damaged is at risk, also after its mount was away and all nodes restarted', async () => {
	const config = { rehearsal: { enabled: false } };
	const machines = [
		{ ...CHAIN, config: { ...config, precheck: { sectors_per_minute: 0 } } },
		{ ...storage('a'), config },
		{ ...PROVER, config },
	];
	using world = await World.start(layoutOf(machines));
	world.machine('a').disks[0].write(1000, [2], 'corrupt');
	await world.skipTo(world.chain.deadline(1000, DUE).challenge);
	assert.partialDeepStrictEqual(await raised(world), { count: 1, path: '/a/1000' });
	world.machine('prover').kill();
	const mount = await inject(world, 'disk-unmounted /a/1000');
	await world.epochs(3);
	await world.machine('a').stop();
	await mount();
	await world.machine('chain').restart();
	await world.machine('a').start();
	const isHealthy = async () => (await world.machine('chain').get('/miners')).miners[0]?.atRisk === 0;
	assert.equal(await world.find(isHealthy, 6), undefined);
});
