/** Roster changes that an operator makes by mistake. */
import { type Role, withoutSender } from '../../../../src/domain/roster.ts';
import { type PeerChange, withChangedPeer, withMiner } from '../../../../src/node/base/membership/roster-changes.ts';
import type { MachineLayout } from '../layout.ts';
import { type FaultKind, type FaultKinds, isAttached, sharing, withRole } from './fault.ts';

const changed = (role: Role, change: (machine: MachineLayout) => PeerChange): FaultKind => ({
	places: (layout) => withRole(role)(layout).map((name) => `${name} roster`),
	inject: (world, name) =>
		world.editRoster((roster) => withChangedPeer(roster, name, change(world.machine(name).layout))),
});

const roleRemoved = (role: Role): FaultKind =>
	changed(role, ({ roles }) => ({
		roles: [...roles.filter((one) => one !== role && one !== 'bootstrap'), 'bootstrap'],
	}));

const TRAITS: Partial<FaultKind> = {
	codes: ['role-missing', 'sectors-at-risk'],
	// The operator may mean to retire a spare.
	isSilentIfCovered: true,
};

export const ROSTER_FAULTS: FaultKinds = sharing(TRAITS, {
	'storage-role-removed': { ...roleRemoved('storage'), blinds: isAttached },
	'submitter-role-removed': roleRemoved('submitter'),
	'prover-without-slots': changed('prover', () => ({ slots: 0 })),
	'miner-mistyped': {
		codes: ['miner-unread'],
		isSilentIfCovered: false,
		places: (layout) => withRole('chain')(layout).map((name) => `${name} roster`),
		inject: (world) => world.editRoster((roster) => withMiner(roster, withoutSender(9999))),
	},
});
