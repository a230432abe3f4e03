/** Ordinary operation, which must notify nobody. */
import assert from 'node:assert/strict';
import { minerOf } from '../../faults/fault.ts';
import type { Routine } from '../case.ts';
import { MINER, SHORT_PERIOD } from '../layouts.ts';
import { NAMING_EPOCHS } from '../trial.ts';

export const ROUTINES: Record<string, Routine> = {
	'healthy-period': {
		layout: SHORT_PERIOD,
		async perform(world) {
			const { chain } = world;
			const miner = minerOf(MINER);
			const { close } = chain.deadline(miner, 1);
			for (const index of [0, 1]) await world.until(`deadline ${index} is proven`, () => chain.hasLanded(miner, index));
			await world.runTo(close + SHORT_PERIOD.policy.challengeWindow + 5);
			assert.deepEqual(chain.faults(miner), []);
		},
	},
	'planned-restarts': {
		async perform(world) {
			for (const machine of world.machines) {
				await machine.post('/drain');
				await world.until(`${machine.name} has stopped`, () => !machine.isRunning);
				await world.epochs(1);
				await machine.start();
				await world.epochs(NAMING_EPOCHS);
			}
		},
	},
};
