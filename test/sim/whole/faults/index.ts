/** Every kind of fault. The seeds draw from them, and the drill picks some. */
import type { Layout } from '../layout.ts';
import { CHAIN_FAULTS, FLAKY_FULL_NODE } from './chain.ts';
import { DISK_FAULTS } from './disks.ts';
import { ENGINE_FAULTS } from './engines.ts';
import type { FaultKinds } from './fault.ts';
import { MACHINE_FAULTS } from './machines.ts';
import { NETWORK_FAULTS } from './network.ts';
import { CALLER_FAULTS } from './programs.ts';
import { ROSTER_FAULTS } from './roster.ts';
import { WORKER_FAULTS } from './workers.ts';

export const FAULTS: FaultKinds = {
	...MACHINE_FAULTS,
	...WORKER_FAULTS,
	...NETWORK_FAULTS,
	...DISK_FAULTS,
	...CHAIN_FAULTS,
	...ROSTER_FAULTS,
	...CALLER_FAULTS,
	...ENGINE_FAULTS,
	'full-node-flaky': FLAKY_FULL_NODE,
};

const MESH_FAULTS = { ...MACHINE_FAULTS, ...WORKER_FAULTS, ...NETWORK_FAULTS, ...ROSTER_FAULTS, ...ENGINE_FAULTS };

/** True if the fault spares the caller, its disks and the chain. A pulled cable also takes a machine's disks away. */
export function isOnlyInMesh({ machines }: Layout, kind: string, place: string): boolean {
	return kind in MESH_FAULTS && !(kind === 'cable-pulled' && machines.some((one) => one.name === place && one.disks));
}
