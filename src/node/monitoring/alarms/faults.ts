/** Places an incident on the proving path: its component, its members and its miners. */
import { type Ending, rowOf } from '../../../domain/alarms.ts';
import { COMPONENTS, type Component } from '../../../domain/path.ts';
import type { Role } from '../../../domain/roster.ts';
import type { Incident } from './incident.ts';

export function endingOf(incident: Pick<Incident, 'code'>): Ending {
	return rowOf(incident)?.ends ?? 'repair';
}

/** True if it stays for up to a day after its cause is repaired, and needs no action. */
export function isAftermath(incident: Pick<Incident, 'code'>): boolean {
	return ['event', 'quiet', 'recovery'].includes(endingOf(incident));
}

/** True for an event that has cost the operator something. */
export function isLoss(incident: Pick<Incident, 'code' | 'severity'>): boolean {
	return endingOf(incident) === 'event' && incident.severity === 'critical';
}

/** True for a miner's faulty sectors. The subject is the miner. */
export function isFaulty(incident: Pick<Incident, 'code'>): boolean {
	return endingOf(incident) === 'recovery';
}

/** True for a fault that can be the cause of a miss. A forecast of the miss is none. */
export function canCauseLoss(incident: Incident): boolean {
	return incident.component !== 'capacity' && (brokenBy(incident) !== null || incident.component === 'message');
}

/** The component that does not work at all, if there is one. */
export function brokenBy(incident: Incident): Component | null {
	return rowOf(incident)?.breaks ? incident.component : null;
}

/** The roles that its members cannot do. Undefined unless it breaks a component of a member, which a redundant member may cover. */
export function stoppedRoles(incident: Incident): readonly Role[] | undefined {
	const component = brokenBy(incident);
	return component === null ? undefined : COMPONENTS[component].stops;
}

/** The names of the members at fault. */
export function membersAtFault({ scope, nodes, node }: Incident): readonly string[] {
	return node?.split(',') ?? (scope === 'node' ? nodes : []);
}

/** The names of the members on which it happens: those at fault, or else those that report it. */
export function hostsOf(incident: Incident): readonly string[] {
	const atFault = membersAtFault(incident);
	return atFault.length > 0 ? atFault : incident.nodes;
}

/** Undefined if it concerns every miner of its members. A fault of a whole member may name the miners that it hits first. */
export function minersOf(incident: Incident): readonly string[] | undefined {
	return rowOf(incident)?.blames ? undefined : incident.miners;
}

/** Undefined if it names no storage path. */
export function pathsOf({ path }: Incident): readonly string[] | undefined {
	return path?.split(',');
}

/** An unknown side matches everything. */
export function overlap(a: readonly string[] | undefined, b: readonly string[] | undefined): boolean {
	return a === undefined || b === undefined || a.some((one) => b.includes(one));
}
