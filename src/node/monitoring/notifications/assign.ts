/**
 * Decides to which sent notification, or to which ack, each open incident belongs. An incident stays with the one that
 * names it, and otherwise follows its cause. An incident that belongs to none forms a new group under its own id.
 *
 * Invariant: each incident is in exactly one group.
 *
 * Example: the receiver has a page for /mnt/1, which has counted 20 sectors.
 *
 *     5 of the 20 become faulty     they join that page, because it has counted them
 *     /mnt/2 fails an hour later    it forms a new group, and its sectors follow it there
 */
import { canCauseLoss, isFaulty, isLossEvent } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import { UNREADABLE_PARTITION } from '../alarms/miss-cost.ts';
import { type Coverage, type Harms, includesProofs } from './harm.ts';
import { isCatchingUp } from './incident-kinds.ts';

/**
 * Groups the incidents by the id of their coverage, or else of their cause. Nothing covers the `unannounced` faults.
 */
export function assign(
	incidents: readonly Incident[],
	coverages: readonly Coverage[],
	harms: Harms,
	unannounced: readonly Incident[] = [],
): ReadonlyMap<string, readonly Incident[]> {
	const oldestFirst = coverages.toSorted((a, b) => a.wallMs - b.wallMs);
	// If several coverages name an incident, the newest wins.
	const coverageById = new Map(oldestFirst.flatMap((one) => [one.id, ...one.joined].map((id) => [id, one])));
	const byId = new Map(incidents.map((incident) => [incident.id, incident]));

	/** All faulty sectors of a miner are one incident with many causes, so their number decides where they belong. */
	const coverageOfFaults = (faults: Incident): Coverage | undefined => {
		if (unannounced.includes(faults)) return undefined;
		const { id, severity, raisedSeverity = severity } = faults;
		const covering = oldestFirst.filter(({ harm }) => harms.coversFaults(harm, faults));
		const named = covering.find((one) => one.id === id || one.joined.includes(id));
		return named ?? (raisedSeverity === 'critical' ? covering[0] : undefined);
	};

	/**
	 * The miss of a partition without a readable sector goes with the miner's faulty sectors. Any other miss goes with
	 * its cause, if the operator was told that this cause stops whole proofs.
	 */
	const coverageOfMiss = (miss: Incident, cause: Incident | undefined): Coverage | undefined => {
		const [miner = ''] = miss.miners ?? [];
		const hadNoReadableSector = !isLossEvent(miss) || miss.component === UNREADABLE_PARTITION.component;
		if (hadNoReadableSector) {
			const faults = incidents.find((one) => isFaulty(one) && one.subject === miner);
			return faults && coverageOfFaults(faults);
		}
		const ofCause = cause !== undefined && canCauseLoss(cause) ? coverageById.get(cause.id) : undefined;
		return includesProofs(ofCause?.harm, miner) ? ofCause : undefined;
	};

	/** Faulty sectors that nothing covers share the message of their cause only if both are new. */
	const groupIdOfFaults = (faults: Incident, cause: Incident | undefined): string => {
		const coverage = coverageOfFaults(faults);
		if (coverage !== undefined) return coverage.id;
		if (cause === undefined) return faults.id;
		const areBothNew = !coverageById.has(faults.id) && !coverageById.has(cause.id);
		const mustPageDespiteSilence = unannounced.includes(faults) && cause.silenced;
		return areBothNew && !mustPageDespiteSilence ? groupIdOf(cause) : faults.id;
	};

	/**
	 * A slot fails minutes before its parameter file has been hashed and found damaged. The message about the slot has
	 * told the operator to verify that file, so the finding joins it.
	 */
	const coverageOfSymptom = ({ id, component }: Incident): Coverage | undefined => {
		if (component !== 'params') return undefined;
		const slot = incidents.find((one) => one.code === 'slot-fails' && one.causedBy === id);
		return slot && coverageById.get(slot.id);
	};

	/** If the mesh has lost its full node with the miner software, it sees the late proof only after the repair. */
	const coverageOfOutage = (late: Incident): Coverage | undefined => {
		const [miner = ''] = late.miners ?? [];
		return isCatchingUp(late) ? oldestFirst.findLast(({ harm }) => includesProofs(harm, miner)) : undefined;
	};

	const groupIdOf = (incident: Incident): string => {
		const { id, causedBy = '' } = incident;
		const cause = byId.get(causedBy);
		if (isFaulty(incident)) return groupIdOfFaults(incident, cause);

		// The same deadline can be missed again a day later, with the same id. So a message about an event stands only for
		// what began before it was sent.
		const named = coverageById.get(id) ?? coverageOfSymptom(incident) ?? coverageOfOutage(incident);
		const isNamed = named !== undefined && (!named.isOfEvent || incident.sinceWallMs <= named.wallMs);
		const ofMiss = incident.code === 'deadline-missed' && !isNamed ? coverageOfMiss(incident, cause) : undefined;
		if (ofMiss !== undefined) return ofMiss.id;
		if (isLossEvent(incident)) return isNamed ? named.id : id;

		// A consequence that has outgrown the message that named it is placed anew, by its present cause.
		if (named !== undefined && (named.id === id || harms.covers(named, [incident]))) return named.id;
		return cause === undefined ? id : groupIdOf(cause);
	};
	return Map.groupBy(incidents, groupIdOf);
}
