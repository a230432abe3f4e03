/**
 * Sorts incidents by what the operator can still do about them. That decides which of them page again.
 *
 * Invariant: no incident is both a threat and lost power.
 *
 * Example: a disk with 20 sectors fails, and a deadline skips 5. The disk and the other 15 sectors are threats. The 5
 * are lost power, and become a known loss after an ack or a day.
 */
import { isFaulty, outlastsCause } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import { unrecoveredIn } from './harm.ts';

/** False for the result of an earlier fault, and for a flapping fault that is absent at the moment. */
export function needsRepair(incident: Incident): boolean {
	return !outlastsCause(incident) && !incident.isPaused;
}

/** True while a repair can still save power or blocks. */
export function isThreat(incident: Incident): boolean {
	return incident.severity === 'critical' && needsRepair(incident);
}

/** True for a miner's faulty sectors, unless all of them are declared recovered. */
export function isLostPower(incident: Incident): boolean {
	return isFaulty(incident) && unrecoveredIn(incident) > 0;
}

/** True for lost power that is only a warning (known-losses.ts). */
export function isKnownLoss(incident: Incident): boolean {
	return isLostPower(incident) && incident.severity === 'warning';
}

export function hasCritical(incidents: readonly Incident[]): boolean {
	return incidents.some(({ severity }) => severity === 'critical');
}

/** True for a proof that is late because the miner software was down. It needs no repair beyond that outage's. */
export function isCatchingUp({ code, graceEpochs }: Incident): boolean {
	return code === 'deadline-at-risk' && graceEpochs !== undefined;
}
