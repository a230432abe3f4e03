/**
 * Finds the faults that cost only shadow proofs, which the mesh makes but never sends.
 *
 * Invariant: such a fault touches neither the miner's disks nor the mesh's view of the miner, and the miner proves
 * without the mesh. So it is only a warning.
 *
 * Example: f01000 is in shadow mode and has no adapter. A full spool on its only prover costs only shadow proofs. A
 * dead storage node costs more, because lotus-miner reads the same disks.
 */
import type { Component } from '../../../domain/monitoring/path.ts';
import type { Role } from '../../../domain/roster.ts';
import { brokenBy, hostsOf } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { MinerPath } from './path/miner-path.ts';

const PROVING: readonly (Component | null)[] = ['params', 'verifier', 'slot', 'spool', 'capacity'];
const WATCHING_ROLES: readonly Role[] = ['chain', 'storage'];

export function costsOnlyShadow(path: MinerPath, incident: Incident): boolean {
	if (!path.isIndependent()) return false;
	const { component, nodes } = incident;
	const anyHasRole = (role: Role, names: readonly string[]): boolean =>
		path.members(role).some(({ name }) => names.includes(name));
	if (brokenBy(incident) === 'member') return !WATCHING_ROLES.some((role) => anyHasRole(role, hostsOf(incident)));
	if (component === 'roles') return WATCHING_ROLES.every((role) => path.members(role).length > 0);
	// A chain node that also proves reports its broken connection as a link.
	if (component === 'link') return !anyHasRole('chain', nodes);
	// A storage path that is too slow delays the miner software too.
	if (component === 'plan') return incident.path === undefined;
	return PROVING.includes(component);
}
