/**
 * Says how long a notification may wait, for the end of a restart or to collect growth.
 *
 * Invariant: such a wait never uses up the last `limits.actingEpochs` of the time that is left for a repair.
 *
 * Example: the operator needs 40 epochs to act. A critical fault with 100 epochs left may wait for 60, and one with 30
 * left may not wait.
 */
import { limits } from '../../../domain/limits.ts';
import type { Delays } from './delays.ts';
import { brokenBy, isFaulty } from './faults.ts';
import type { Incident } from './incident.ts';

/**
 * The longest wait that all these incidents allow. Warnings and sectors that are already faulty set no limit.
 *
 * A critical fault whose time left is unknown may not wait. The exception is one that looks like a restart of the miner
 * software: a mesh without a chain node never knows the time left, and would page for every such restart.
 */
export function tolerableWaitMs(incidents: readonly Incident[], { epochMs }: Delays): number {
	const times = incidents
		.filter((one) => one.severity === 'critical' && !isFaulty(one))
		.map(({ epochsLeft, graceEpochs }) => epochsLeft ?? (graceEpochs ? Infinity : 0));
	return Math.max(0, Math.min(...times) - limits.actingEpochs) * epochMs;
}

/** How long a restart of the incident's component may take. */
export function restartMsOf({ component }: Incident, delays: Delays): number {
	return component === 'member' ? delays.memberRestartMs : delays.restartMs;
}

/** Sets `isInGrace` while the incident may be only the restart of a member, a full node or the miner software. */
export function withGrace(incident: Incident, wallMs: number, delays: Delays): Incident {
	const { code, graceEpochs } = incident;
	const isFullNodeOutage = ['full-node', 'head'].includes(brokenBy(incident) ?? '');
	const mayBeRestart = code === 'member-down' || isFullNodeOutage || graceEpochs;
	if (!mayBeRestart) return incident;
	const isYoung = wallMs - incident.sinceWallMs < restartMsOf(incident, delays);
	const isInGrace = isYoung && tolerableWaitMs([incident], delays) > 0;
	return isInGrace ? { ...incident, isInGrace } : incident;
}
