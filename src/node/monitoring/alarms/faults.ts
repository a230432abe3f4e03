/**
 * Answers what kind an incident is, and where on the proving path it lies: its component, members, miners and paths.
 *
 * Invariant: the kinds come from the catalogue in domain/monitoring/alarms.ts. A code of a later release counts as a
 * fault that needs a repair and breaks nothing.
 *
 * Example: `params-unusable` on the member c breaks the component `params`, which stops the role `prover` on c. If it
 * names no miner, it concerns all miners of c.
 */
import { type Ending, rowOf } from '../../../domain/monitoring/alarms.ts';
import { COMPONENTS, type Component } from '../../../domain/monitoring/path.ts';
import type { Role } from '../../../domain/roster.ts';
import type { Incident } from './incident.ts';

export function endingOf(incident: Pick<Incident, 'code'>): Ending {
	return rowOf(incident)?.ends ?? 'repair';
}

/**
 * True for an incident that reports what has already happened, such as a missed deadline, faulty sectors or an invalid
 * proof. It stays listed after its cause is repaired, so it does not show that anything is still broken.
 */
export function outlastsCause(incident: Pick<Incident, 'code'>): boolean {
	return ['event', 'quiet', 'recovery'].includes(endingOf(incident));
}

/** True for something that happened at one moment and cannot be repaired, such as a missed deadline. */
export function isEvent(incident: Pick<Incident, 'code'>): boolean {
	return endingOf(incident) === 'event';
}

/** True for a missed deadline or a lost block, unless it is only a warning. */
export function isLossEvent(incident: Pick<Incident, 'code' | 'severity'>): boolean {
	return isEvent(incident) && incident.severity === 'critical';
}

/** True for a miner's faulty sectors. The subject is the miner. */
export function isFaulty(incident: Pick<Incident, 'code'>): boolean {
	return endingOf(incident) === 'recovery';
}

/**
 * True for a fault that can be named as the cause of a miss. A lack of capacity only predicts the miss, so it is not.
 */
export function canCauseLoss(incident: Incident): boolean {
	return incident.component !== 'capacity' && (brokenBy(incident) !== null || incident.component === 'message');
}

/** The component that does not work at all, if there is one. */
export function brokenBy(incident: Incident): Component | null {
	return rowOf(incident)?.breaks ? incident.component : null;
}

/**
 * The roles that the incident's members cannot perform. Undefined unless it breaks a part of a member, which is the
 * only kind of fault that a redundant member can make up for.
 */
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

/**
 * The miners that the incident concerns, or undefined for all miners of its members. A fault of a whole member concerns
 * all of them, even if its `miners` field lists only those that it hits first.
 */
export function minersOf(incident: Incident): readonly string[] | undefined {
	return rowOf(incident)?.blames ? undefined : incident.miners;
}

/** Undefined if it names no storage path. */
export function pathsOf({ path }: Incident): readonly string[] | undefined {
	return path?.split(',');
}

/** True if the lists share an entry. An undefined list stands for "all", and so matches any other. */
export function overlap(a: readonly string[] | undefined, b: readonly string[] | undefined): boolean {
	return a === undefined || b === undefined || a.some((one) => b.includes(one));
}
