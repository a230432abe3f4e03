/**
 * Decides to which sent notification, or to which ack, each open incident belongs. An incident stays with the one that
 * names it, and otherwise follows its cause. An incident that belongs to none forms a new group under its own id.
 */
import { canCauseLoss, isFaulty, isLoss } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import { ONLY_LOST_SECTORS } from '../alarms/miss-cost.ts';
import { type Coverage, type Harms, includesProofs } from './harm.ts';

/** Groups the incidents by the id of their coverage, or else of their cause. Nothing covers the `unannounced` faults. */
export function assign(
	incidents: readonly Incident[],
	coverages: readonly Coverage[],
	harms: Harms,
	unannounced: readonly Incident[] = [],
): ReadonlyMap<string, readonly Incident[]> {
	const oldestFirst = coverages.toSorted((a, b) => a.wallMs - b.wallMs);
	const naming = new Map(oldestFirst.flatMap((one) => [one.id, ...one.joined].map((id) => [id, one])));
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
	 * The miss of a partition without a readable sector goes with the miner's faulty sectors. Any other miss goes with its
	 * cause, if the operator was told that this cause stops whole proofs.
	 */
	const coverageOfMiss = (miss: Incident, cause: Incident | undefined): Coverage | undefined => {
		const [miner = ''] = miss.miners ?? [];
		if (!isLoss(miss) || miss.component === ONLY_LOST_SECTORS.component) {
			const faults = incidents.find((one) => isFaulty(one) && one.subject === miner);
			return faults && coverageOfFaults(faults);
		}
		const ofCause = cause !== undefined && canCauseLoss(cause) ? naming.get(cause.id) : undefined;
		return includesProofs(ofCause?.harm, miner) ? ofCause : undefined;
	};

	const ownerOf = (incident: Incident): string => {
		const { id, causedBy = '' } = incident;
		const named = naming.get(id);
		const cause = byId.get(causedBy);
		if (isFaulty(incident)) {
			const isNewWithCause = cause !== undefined && named === undefined && !naming.has(causedBy);
			const isHeadedByCause = isNewWithCause && !(unannounced.includes(incident) && cause.silenced);
			return coverageOfFaults(incident)?.id ?? (isHeadedByCause ? ownerOf(cause) : id);
		}
		// The same deadline can be missed again a day later, and that incident has the same id.
		const isNamed = named !== undefined && (!named.isOfEvent || incident.sinceWallMs <= named.wallMs);
		const ofMiss = incident.code === 'deadline-missed' && !isNamed ? coverageOfMiss(incident, cause) : undefined;
		if (ofMiss !== undefined) return ofMiss.id;
		if (isLoss(incident)) return isNamed ? named.id : id;
		if (named !== undefined && (named.id === id || harms.covers(named, [incident]))) return named.id;
		return cause === undefined ? id : ownerOf(cause);
	};
	return Map.groupBy(incidents, ownerOf);
}
