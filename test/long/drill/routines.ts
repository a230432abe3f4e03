/** Ordinary operation, which must page nobody. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { epochsOf, SETTLE_EPOCHS } from '../../support/mesh-bench.ts';
import { LEAN, MINER, SHORT_PERIOD } from './layouts.ts';
import { command } from './operator.ts';
import { NAMING_EPOCHS, type Routine } from './trial.ts';

export const ROUTINES: Record<string, Routine> = {
	'healthy-period': {
		layout: SHORT_PERIOD,
		async perform({ chain, bench, layout: { policy, deadlines } }) {
			await chain.until(epochsOf(0).open + policy.periodDeadlines * policy.challengeWindow + SETTLE_EPOCHS);
			for (const [deadline, sectors] of Object.entries(deadlines)) {
				const accepted = (await bench.outcome(MINER, Number(deadline))).filter((row) => row.accepted > 0);
				assert.ok(accepted.length >= sectors.length / 2, `deadline ${deadline} was not proven`);
			}
			assert.deepEqual(await bench.faults(MINER), []);
		},
	},
	'planned-restarts': {
		layout: LEAN,
		async perform(rig) {
			for (const name of rig.names) {
				rig.node(name).closing();
				await command(rig, name, 'stop', '--drain');
				await rig.node(name).process.exited;
				await rig.start(name);
				await sleep(NAMING_EPOCHS * rig.layout.epochMs);
			}
		},
	},
};
