/** The miner software proves without the mesh and answers every probe. Only its results show that it has a fault. */
import assert from 'node:assert/strict';
import { minerOf } from '../../faults/fault.ts';
import type { CallerKind, Layout, Mode } from '../../layout.ts';
import { declareReadable, markFaulty } from '../../sectors.ts';
import { type Fault, simulated } from '../case.ts';
import { LEAN, MINER } from '../layouts.ts';

const ID = minerOf(MINER);

function beside(caller: CallerKind, mode: Mode): Layout {
	const machines = LEAN.machines.with(0, { ...LEAN.machines[0], hasRecord: true });
	return { ...LEAN, caller, machines, miners: [{ ...LEAN.miners[0], mode }] };
}

const recoveryUndeclared = (caller: CallerKind, command: RegExp): Fault => ({
	layout: beside(caller, 'standby'),
	codes: ['recovery-undeclared'],
	names: [MINER, 'deadline 8'],
	async inject(world) {
		markFaulty(world, ID, [1]);
		await world.skipTo(world.chain.deadline(ID, 8).faultCutoff - 40);
		return (operator) => operator.told(command, () => declareReadable(world, ID, 8));
	},
	loss: {
		codes: ['sectors-faulty'],
		names: [MINER],
		async check(world) {
			await world.skipTo(world.chain.deadline(ID, 8).open);
			await world.epochs(10);
			assert.deepEqual(world.chain.faults(ID), []);
		},
	},
});

export const RESULT_FAULTS: Record<string, Fault> = {
	'standby-has-to-send': {
		layout: beside('lotus', 'standby'),
		codes: ['standby-sending'],
		names: [MINER, 'lotus-miner', /blocks and recoveries/],
		isHarmless: true,
		async inject(world) {
			const repair = await simulated('caller-idle', MINER, /lotus-miner runs/)(world);
			await world.skipTo(world.chain.deadline(ID, 8).close - 26);
			return repair;
		},
	},
	'lotus-recovery-undeclared': recoveryUndeclared('lotus', /`lotus-miner proving recover-faults 1`/),
	'damocles-recovery-undeclared': recoveryUndeclared('damocles', /recover-faults --miner f01100 --deadline 8`/),
};
