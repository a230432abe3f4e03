/** The provers wait for a disk as long as the page says, whatever their speeds and their earlier proofs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCbor } from '../../../../../../src/codec/cbor.ts';
import { type MachineLayout, range } from '../../../../../sim/whole/layout.ts';
import { DUE, inject, layoutOf } from '../../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../../sim/whole/world.ts';
import { LONG } from '../../../../../support/sweep.ts';

const EPOCH_MS = 10_000;
const PARTITION_SECTORS = 4;

interface Case {
	readonly name: string;
	/** Each prover's earlier proofs in epochs, oldest first. Its next proofs take as long as the first. */
	readonly provers: readonly (readonly number[])[];
	readonly partitions: number;
	/** The time that the mesh needs for them. */
	readonly epochs: number;
}

const CASES: readonly Case[] = [
	{ name: 'one slow proof among 64', provers: [[...Array(63).fill(20), 40]], partitions: 2, epochs: 40 },
	{ name: 'one slow proof among 3', provers: [[20, 20, 40]], partitions: 2, epochs: 40 },
	{ name: 'a fast and a slow prover', provers: [[8], [20]], partitions: 3, epochs: 20 },
	{ name: 'a prover that is too slow to help', provers: [[6], [40]], partitions: 3, epochs: 18 },
	{ name: 'two busy provers', provers: [[12], [24]], partitions: 6, epochs: 48 },
];

async function start({ provers, partitions }: Case): Promise<World> {
	const sectors = range(partitions * PARTITION_SECTORS);
	const half = (rest: number) => ({ 1000: sectors.filter((sector) => sector % 2 === rest) });
	const machines = provers.map(
		([epochs], i): MachineLayout => ({ name: `p${i}`, roles: ['prover'], proveMs: epochs * EPOCH_MS }),
	);
	const main: MachineLayout = {
		name: 'main',
		roles: ['chain', 'submitter', 'storage'],
		disks: { '/even': half(0), '/odd': half(1) },
		receivers: ['ops'],
	};
	const miners = [{ id: 1000, deadlines: { [DUE]: sectors }, partitionSectors: PARTITION_SECTORS }];
	const world = await World.create(layoutOf([main, ...machines], { miners, epochMs: EPOCH_MS }));
	for (const [i, earlier] of provers.entries()) {
		const whole = earlier.map((epochs) => epochs * EPOCH_MS);
		const samples = { slot: 'cpu-0', proofType: 13, device: 'cpu', engine: 'own', whole, phases: { prove: whole } };
		await world.machine(`p${i}`).store.write([
			{ type: 'put', key: 't/cpu-0/13', value: Buffer.from(JSON.stringify(samples)) },
			{ type: 'put', key: 'd/13', value: encodeCbor(whole) },
		]);
	}
	for (const machine of world.machines) await machine.start();
	return world;
}

for (const one of CASES) {
	test(`a disk that returns within the page's time costs no sector: ${one.name}`, LONG, async () => {
		using world = await start(one);
		const { chain } = world;
		const { challenge, close } = chain.deadline(1000, DUE);
		const pages = () =>
			world.notifications.filter(({ status, severity }) => status === 'firing' && severity === 'critical');
		await world.epochs(6);
		await world.skipTo(challenge - 8);
		await world.runTo(challenge - 4);
		assert.deepEqual(pages(), [], 'a healthy mesh sends no page');

		const repair = await inject(world, 'disk-unmounted /odd');
		const page = await world.until('a page', () => pages().find(({ epochsLeft }) => epochsLeft != null), 20);
		const promised = page.epoch + page.epochsLeft;
		assert.ok(promised >= close - 12 - one.epochs, `the time ends ${close - promised} epochs before the close`);
		await world.runTo(promised - 1);
		await repair();
		const paged = pages().length;
		await world.find(() => chain.hasLanded(1000, DUE), close - chain.height);
		await world.skipTo(close + 1);
		assert.deepEqual(chain.faults(1000), []);
		assert.deepEqual(
			pages()
				.slice(paged)
				.map(({ code }) => code),
			[],
			'no page follows the repair',
		);
	});
}
