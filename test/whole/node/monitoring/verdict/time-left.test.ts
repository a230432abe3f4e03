/** A repair just before the verdict's time ends loses nothing, and that time is not needlessly short. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Layout, type MachineLayout, type Mode, range } from '../../../../sim/whole/layout.ts';
import { CHAIN, DUE, inject, PROVER, startHealthy } from '../../../../sim/whole/steps/monitored.ts';
import { SWEPT, sweep } from '../../../../support/sweep.ts';

interface Case {
	readonly fault: string;
	/** The time left must not end earlier than this many epochs after the opening. Negative means before it. */
	readonly earliest: number;
	readonly caller?: Layout['caller'];
	readonly mode?: Mode;
	readonly sectors?: number;
	readonly partitions?: number;
	readonly proofEpochs?: number;
	readonly miners?: number;
	readonly epochMs?: number;
}

const CASES: readonly Case[] = [
	{ fault: 'disk-unmounted /small', earliest: 25, proofEpochs: 10 },
	{ fault: 'prover-killed prover', earliest: 25, partitions: 2, proofEpochs: 10 },
	{ fault: 'sender-empty f01000', earliest: 48, proofEpochs: 10 },
	{ fault: 'caller-killed f01000', earliest: 35, caller: 'lotus', proofEpochs: 10 },
	{ fault: 'adapter-killed adapter', earliest: -3, caller: 'curio' },
	{ fault: 'disk-unmounted /small', earliest: 40, sectors: 120 },
	{ fault: 'disk-emptied /small', earliest: -7, sectors: 120 },
	{ fault: 'storage-killed small', earliest: 40, sectors: 120 },
	{ fault: 'prover-killed prover', earliest: 25, miners: 3, proofEpochs: 6 },
	{ fault: 'full-node-killed lotus-1', earliest: 35, proofEpochs: 10 },
	{ fault: 'disk-unmounted /small', earliest: -22, caller: 'lotus' },
	{ fault: 'disk-unmounted /small', earliest: -13, caller: 'damocles' },
	{ fault: 'disk-unmounted /small', earliest: -3, caller: 'curio', mode: 'standby' },
	{ fault: 'adapter-killed adapter', earliest: 40, caller: 'damocles' },
	{ fault: 'prover-killed prover', earliest: 40, caller: 'curio' },
	// A request's time limit and a prover's backoff assume mainnet's epochs, so this case needs those.
	{ fault: 'params-deleted prover', earliest: 25, caller: 'damocles', proofEpochs: 10, epochMs: 30_000 },
	{ fault: 'caller-wallet-empty f01000', earliest: -3, caller: 'curio' },
];

for (const { fault, earliest, ...setup } of sweep(1, CASES)) {
	test(`a repair in the last epoch saves every sector: ${fault} ${JSON.stringify(setup)}`, SWEPT, async () => {
		const { caller, mode = caller ? 'watch' : 'active', sectors = 4, partitions = 1, proofEpochs = 2 } = setup;
		const { miners = 1, epochMs = 5_000 } = setup;
		const ids = range(miners, 1000);
		const storageNode = (name: string, numbers: number[]): MachineLayout => ({
			name,
			roles: ['storage'],
			disks: { [`/${name}`]: Object.fromEntries(ids.map((id) => [id, numbers])) },
		});
		const adapter: MachineLayout[] = caller ? [{ name: 'adapter', roles: ['chain'], hasAdapter: true }] : [];
		const miner = { mode, deadlines: { [DUE]: range(sectors) }, partitionSectors: sectors / partitions };
		using world = await startHealthy(
			[CHAIN, PROVER, storageNode('small', [0]), storageNode('large', range(sectors - 1, 1)), ...adapter],
			{ caller, miners: ids.map((id) => ({ id, ...miner })), epochMs, proveMs: proofEpochs * epochMs },
		);
		const { chain } = world;
		const { challenge, open, close } = chain.deadline(1000, DUE);
		const left = async () => (await world.machine('chain').get('/verdicts')).verdicts[0].epochsLeft ?? Infinity;
		await world.skipTo(challenge - 20);
		const repair = await inject(world, fault);
		await world.runTo(challenge - 4);
		const promised = chain.height + (await left());
		await world.until('the last epoch', async () => (await left()) <= 1, 90);
		assert.ok(chain.height + 1 >= open + earliest, `it ends ${chain.height + 1 - open} epochs after the opening`);
		if (promised < Infinity) await world.runTo(promised - 1);
		await repair();
		await world.find(() => ids.every((id) => chain.hasLanded(id, DUE)), close - chain.height);
		await world.skipTo(close + 1);
		assert.deepEqual(
			ids.flatMap((id) => chain.faults(id)),
			[],
		);
	});
}
