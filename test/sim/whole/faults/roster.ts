/** Roster changes that an operator makes by mistake. */
import { type Role, withoutSender } from '../../../../src/domain/roster.ts';
import { type PeerChange, withChangedPeer, withMiner } from '../../../../src/node/base/membership/roster-changes.ts';
import type { MachineLayout } from '../layout.ts';
import { type FaultKind, type FaultKinds, withRole } from './fault.ts';

const changed = (role: Role, change: (machine: MachineLayout) => PeerChange): FaultKind => ({
	places: (layout) => withRole(role)(layout).map((name) => `${name} roster`),
	inject: (world, name) =>
		world.editRoster((roster) => withChangedPeer(roster, name, change(world.machine(name).layout))),
});

const roleRemoved = (role: Role): FaultKind =>
	changed(role, ({ roles }) => ({
		roles: [...roles.filter((one) => one !== role && one !== 'bootstrap'), 'bootstrap'],
	}));

export const ROSTER_FAULTS: FaultKinds = {
	'storage-role-removed': roleRemoved('storage'),
	'submitter-role-removed': roleRemoved('submitter'),
	'prover-without-slots': changed('prover', () => ({ slots: 0 })),
	'miner-mistyped': {
		places: (layout) => withRole('chain')(layout).map((name) => `${name} roster`),
		inject: (world) => world.editRoster((roster) => withMiner(roster, withoutSender(9999))),
	},
};
