/** Every case of the drill that runs in virtual time, by name. */
import type { Case } from '../case.ts';
import { ATTACHED_FAULTS } from './attached.ts';
import { CHAIN_FAULTS } from './chain.ts';
import { DISK_FAULTS } from './disks.ts';
import { LINK_FAULTS } from './links.ts';
import { MACHINE_FAULTS } from './machines.ts';
import { NETWORK_FAULTS } from './network.ts';
import { RESULT_FAULTS } from './results.ts';
import { ROSTER_FAULTS } from './roster.ts';
import { ROUTINES } from './routines.ts';
import { SETUP_FAULTS } from './setups.ts';

export const CASES: Readonly<Record<string, Case>> = {
	...LINK_FAULTS,
	...ROUTINES,
	...NETWORK_FAULTS,
	...MACHINE_FAULTS,
	...DISK_FAULTS,
	...CHAIN_FAULTS,
	...ROSTER_FAULTS,
	...SETUP_FAULTS,
	...ATTACHED_FAULTS,
	...RESULT_FAULTS,
};
