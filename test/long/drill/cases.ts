/** Every case of the drill. The longest come first, so that the meshes finish together. */
import { ATTACHED_FAULTS } from './faults/attached.ts';
import { CHAIN_FAULTS } from './faults/chain.ts';
import { DISK_FAULTS } from './faults/disks.ts';
import { MACHINE_FAULTS } from './faults/machines.ts';
import { NETWORK_FAULTS } from './faults/network.ts';
import { PARAMETER_FAULTS } from './faults/parameters.ts';
import { ROSTER_FAULTS } from './faults/roster.ts';
import { LEAN } from './layouts.ts';
import { ROUTINES } from './routines.ts';
import type { Fault, Routine } from './trial.ts';

export type Case = (Fault | Routine) & { readonly name: string };

export const CASES: readonly Case[] = Object.entries({
	...ROUTINES,
	...NETWORK_FAULTS,
	...MACHINE_FAULTS,
	...DISK_FAULTS,
	...PARAMETER_FAULTS,
	...CHAIN_FAULTS,
	...ROSTER_FAULTS,
	...ATTACHED_FAULTS,
})
	.map(([name, each]) => ({ name, ...each }))
	.sort((a, b) => Number(a.layout === LEAN) - Number(b.layout === LEAN));
