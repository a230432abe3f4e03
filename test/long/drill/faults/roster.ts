/** Roster changes that an operator makes by mistake, or leaves half done. */
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { parse } from 'smol-toml';
import { LEAN, LONG_EPOCHS, MINER, SECOND_MINER } from '../layouts.ts';
import { command } from '../operator.ts';
import type { Fault } from '../trial.ts';

function memberChanged(node: string, role: RegExp, ...options: readonly string[]): Fault {
	return {
		layout: LEAN,
		codes: ['role-missing'],
		names: () => [`f0${MINER}`, role],
		async inject(rig) {
			await command(rig, 'chain-1', 'roster', 'set', node, ...options);
			return (operator) => operator.runs(`roster set ${node}`, 'chain-1');
		},
	};
}

export const ROSTER_FAULTS: Record<string, Fault> = {
	'miner-without-submitter': {
		// The mesh gains a miner for good, so no other case can use it.
		layout: { ...LEAN },
		codes: ['role-missing'],
		names: () => [`f0${SECOND_MINER}`, 'chain-1'],
		miner: SECOND_MINER,
		async inject(rig) {
			const { miner, sender } = rig.chain.started.miners[1];
			await command(rig, 'chain-1', 'roster', 'miner', 'add', miner, '--sender', sender);
			return async (operator) => {
				await operator.told(/(\{.*\}) to submitter\.miners/, ([, entry]) =>
					rig.editConfig('chain-1', ({ submitter }) => submitter.miners.push(parse(`entry = ${entry}`).entry)),
				);
				await operator.runs('reload', 'chain-1');
			};
		},
	},
	'miner-mistyped': {
		layout: LONG_EPOCHS,
		codes: ['miner-unread'],
		names: () => ['f09999'],
		miner: 9999,
		async inject(rig) {
			await command(rig, 'chain-1', 'roster', 'miner', 'add', 'f09999');
			return (operator) => operator.runs('roster miner remove', 'chain-1');
		},
	},
	'restored-before-rotation': {
		// The mesh gets another key for good, so no other case can use it.
		layout: { ...LEAN },
		codes: ['mesh-key-missing'],
		names: () => ['prover-1', /backup/],
		sides: 2,
		async inject(rig) {
			const [backup, invitation] = ['prover-1.backup', 'invite.json'].map((name) => join(rig.bench.folder, name));
			await command(rig, 'prover-1', 'backup', backup);
			await command(rig, 'chain-1', 'roster', 'rotate-key', '--grace', '0');
			await rig.node('prover-1').kill();
			await rename(rig.home('prover-1'), `${rig.home('prover-1')}.lost`);
			await command(rig, 'prover-1', 'restore', backup);
			await rig.start('prover-1');
			return (operator) =>
				operator.told(/roster invite --out invite\.json.*start --invite invite\.json/, async () => {
					await command(rig, 'chain-1', 'roster', 'invite', '--out', invitation);
					await rig.node('prover-1').stop();
					await rig.start('prover-1', '--invite', invitation);
				});
		},
	},
	'storage-role-removed': memberChanged('storage-1', /storage/, '--roles', 'bootstrap'),
	'prover-without-slots': memberChanged('prover-1', /prover/, '--slots', '0'),
};
