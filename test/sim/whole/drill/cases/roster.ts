/** Roster changes that an operator makes by mistake, or leaves half done. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'smol-toml';
import { rejoinMesh } from '../../../../../src/cli/commands/join.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { minerOf } from '../../faults/fault.ts';
import { type Fault, fixedByCommand } from '../case.ts';
import { LONG_EPOCHS, MINER, SECOND_MINER } from '../layouts.ts';
import { command } from '../operator.ts';

const memberChanged = (kind: string, role: string): Fault => ({
	codes: ['role-missing'],
	names: [MINER, role],
	inject: fixedByCommand(kind, `${role}-1`, `roster set ${role}-1`),
});

export const ROSTER_FAULTS: Record<string, Fault> = {
	'miner-without-submitter': {
		codes: ['role-missing'],
		names: [SECOND_MINER, 'chain-1'],
		miner: SECOND_MINER,
		async inject(world) {
			const sender = world.chain.senderOf(minerOf(SECOND_MINER));
			await command(world, 'chain-1', 'roster', 'miner', 'add', SECOND_MINER, '--sender', sender, '--mode', 'active');
			return async (operator) => {
				await operator.told(/(\{.*\}) to submitter\.miners/, ([, entry]) =>
					world
						.machine('chain-1')
						.editConfig(({ submitter }) => submitter.miners.push(parse(`entry = ${entry}`).entry)),
				);
				await operator.runs('reload', 'chain-1');
			};
		},
	},
	'miner-mistyped': {
		layout: LONG_EPOCHS,
		codes: ['miner-unread'],
		names: ['f09999'],
		miner: 'f09999',
		inject: fixedByCommand('miner-mistyped', 'chain-1', 'roster miner remove'),
	},
	'restored-before-rotation': {
		codes: ['mesh-key-missing'],
		names: ['prover-1', /backup/],
		sides: 2,
		async inject(world) {
			const machine = world.machine('prover-1');
			const { root } = machine.home.paths;
			const [backup, invitation] = ['prover-1.backup', 'invite.json'].map((name) => join(world.folder, name));
			await command(world, 'prover-1', 'backup', backup);
			await command(world, 'chain-1', 'roster', 'rotate-key', '--grace', '0');
			// A member that has not finished the rotation would still admit the restored node.
			await world.runTo(world.chain.height + 2);
			machine.kill();
			rmSync(root, { recursive: true });
			machine.store = new MemoryStore();
			await command(world, 'prover-1', 'restore', backup);
			await machine.start();
			return (operator) =>
				operator.told(/roster invite --out invite\.json.*start --invite invite\.json/, async () => {
					await command(world, 'chain-1', 'roster', 'invite', '--out', invitation);
					await machine.stop();
					// `start --invite` does this before it starts the node.
					await rejoinMesh({ home: root }, invitation, new AbortController().signal);
					await machine.start();
				});
		},
	},
	'storage-role-removed': memberChanged('storage-role-removed', 'storage'),
	'prover-without-slots': memberChanged('prover-without-slots', 'prover'),
};
