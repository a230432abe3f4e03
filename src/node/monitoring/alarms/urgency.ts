/** How long a notification may wait. It follows from the time left, which the verdict gives each critical incident. */
import { limits } from '../../../domain/limits.ts';
import type { Delays } from './delays.ts';
import { brokenBy, isFaulty } from './faults.ts';
import type { Incident } from './incident.ts';

/**
 * The wait after which the operator still has `limits.actingEpochs`. Without a time left, only the restart of a caller
 * may wait, because a mesh without a chain node would otherwise page for each one.
 */
export function tolerableWaitMs(incidents: readonly Incident[], { epochMs }: Delays): number {
	const times = incidents
		.filter((one) => one.severity === 'critical' && !isFaulty(one))
		.map(({ epochsLeft, graceEpochs }) => epochsLeft ?? (graceEpochs ? Infinity : 0));
	return Math.max(0, Math.min(...times) - limits.actingEpochs) * epochMs;
}

export function restartMsOf({ component }: Incident, delays: Delays): number {
	return component === 'member' ? delays.memberRestartMs : delays.restartMs;
}

/** Marks an incident that may still be the restart of a member, a full node or a caller. */
export function withGrace(incident: Incident, wallMs: number, delays: Delays): Incident {
	const { code, graceEpochs } = incident;
	const mayBeRestart =
		code === 'member-down' || ['full-node', 'head'].includes(brokenBy(incident) ?? '') || graceEpochs;
	const isInGrace =
		mayBeRestart &&
		wallMs - incident.sinceWallMs < restartMsOf(incident, delays) &&
		tolerableWaitMs([incident], delays) > 0;
	return isInGrace ? { ...incident, isInGrace } : incident;
}
