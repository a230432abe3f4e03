/**
 * A receiver should get one notification for each fault, however many incidents follow from it. So each open incident
 * must be matched with what the operator already knows: a sent notification or an ack. Both are called a coverage here.
 * A coverage names some incidents, and has counted the sectors that they affect (harm.ts).
 *
 * An incident stays with the coverage that names it, and otherwise follows its cause. One that belongs to none forms a
 * new group under its own id.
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
import { type Coverage, type Harms, includesProofs, mentions } from './harm.ts';
import { isCatchingUp } from './incident-kinds.ts';

/**
 * Groups the incidents by the id of their coverage, or else of their cause. `unannounced` lists the faulty sectors that
 * need a page, which nothing covers. Start reading at `groupIdOf`: the functions before it are its special cases.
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
	const coverageOfFaulty = (faulty: Incident): Coverage | undefined => {
		if (unannounced.includes(faulty)) return undefined;
		const { severity, raisedSeverity = severity } = faulty;
		const covering = oldestFirst.filter(({ harm }) => harms.coversFaulty(harm, faulty));
		const named = covering.find((one) => mentions(one, faulty));
		// If none names them, they join the oldest that has counted them, unless they were only ever a warning.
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
			const faulty = incidents.find((one) => isFaulty(one) && one.subject === miner);
			return faulty && coverageOfFaulty(faulty);
		}
		const ofCause = cause !== undefined && canCauseLoss(cause) ? coverageById.get(cause.id) : undefined;
		return includesProofs(ofCause?.harm, miner) ? ofCause : undefined;
	};

	/** Faulty sectors that nothing covers share the message of their cause only if both are new. */
	const groupIdOfFaulty = (faulty: Incident, cause: Incident | undefined): string => {
		const coverage = coverageOfFaulty(faulty);
		if (coverage !== undefined) return coverage.id;
		if (cause === undefined) return faulty.id;
		const areBothNew = !coverageById.has(faulty.id) && !coverageById.has(cause.id);
		const mustPageDespiteSilence = unannounced.includes(faulty) && cause.silenced;
		return areBothNew && !mustPageDespiteSilence ? groupIdOf(cause) : faulty.id;
	};

	/**
	 * A slot fails minutes before its parameter file has been hashed and found damaged. The message about the slot has
	 * told the operator to verify that file, so the finding joins it.
	 */
	const coverageOfFailedSlot = ({ id, component }: Incident): Coverage | undefined => {
		if (component !== 'params') return undefined;
		const slot = incidents.find((one) => one.code === 'slot-fails' && one.causedBy === id);
		return slot && coverageById.get(slot.id);
	};

	/**
	 * If the mesh has lost its full node together with the miner software, it sees the late proof only after the repair.
	 * That is no new fault, so it joins the last message which said that the miner's proofs had stopped.
	 */
	const coverageOfOutage = (late: Incident): Coverage | undefined => {
		const [miner = ''] = late.miners ?? [];
		return isCatchingUp(late) ? oldestFirst.findLast(({ harm }) => includesProofs(harm, miner)) : undefined;
	};

	const groupIdOf = (incident: Incident): string => {
		const { id, causedBy = '', groupedWith = causedBy } = incident;
		const cause = byId.get(groupedWith);
		if (isFaulty(incident)) return groupIdOfFaulty(incident, cause);

		const coverage = coverageById.get(id) ?? coverageOfFailedSlot(incident) ?? coverageOfOutage(incident);
		// The same deadline can be missed again a day later, with the same id. So a message about an event stands only for
		// what began before it was sent.
		const isLaterEvent = coverage?.isOfEvent && incident.sinceWallMs > coverage.wallMs;
		const isNotified = coverage !== undefined && !isLaterEvent;
		const isNewMiss = incident.code === 'deadline-missed' && !isNotified;
		const predictedBy = isNewMiss ? coverageOfMiss(incident, byId.get(causedBy)) : undefined;
		if (predictedBy !== undefined) return predictedBy.id;
		// A miss or a lost block of which nobody has warned gets its own page, even if it has a cause.
		if (isLossEvent(incident)) return isNotified ? coverage.id : id;

		// A lead always stays with its notification. A consequence stays until it outgrows what was counted, and is then
		// placed anew, by its present cause.
		if (coverage?.id === id) return id;
		if (coverage !== undefined && harms.covers(coverage, [incident])) return coverage.id;
		return cause === undefined ? id : groupIdOf(cause);
	};
	return Map.groupBy(incidents, groupIdOf);
}
