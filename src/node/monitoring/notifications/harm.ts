/**
 * A notification, an ack and a mute each cover only the harm that they have announced. Harm is counted in sectors, for
 * each miner. Blocks need no count, because each loss of blocks is an incident of its own.
 */
import { z } from 'zod';
import type { Severity } from '../../../domain/alarms.ts';
import { isSmall } from '../../base/messaging/bounds.ts';
import { canCauseLoss, isAftermath, isFaulty, isLoss } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import { ONLY_LOST_SECTORS } from '../alarms/miss-cost.ts';

/** Stands for every sector of a miner, so that sealing is no growth. */
const ALL = 2 ** 32 - 1;

const Counts = z.object({
	/** The sectors that the announced incidents put at risk. */
	atRisk: z.number(),
	/** The miner's faulty sectors that are not recovering. */
	faulty: z.number(),
	/** Those, and all that the miner is about to lose. This stays the same while sectors at risk become faulty. */
	total: z.number(),
});
type Counts = z.infer<typeof Counts>;
const NONE: Counts = { atRisk: 0, faulty: 0, total: 0 };

/** By miner. */
export const harmSchema = z.record(z.string(), Counts).refine(isSmall);
export type Harm = z.infer<typeof harmSchema>;

export interface HarmAnnouncement {
	readonly id: string;
	/** The ids of the incidents that it names, apart from one that has its own id. */
	readonly joined: readonly string[];
	readonly severity: Severity;
	/** Undefined if an earlier release made it. It then covers the harm that a later release first sees. */
	readonly harm: Harm | undefined;
	readonly wallMs: number;
	/** It reports an event, and keeps naming its incidents when they are no longer listed. */
	readonly isOfLoss?: boolean;
}

/** A plan can fail for one deadline and last for weeks, and a miss has already cost what it will. */
const stoppedBy = (one: Incident): readonly string[] =>
	one.component === 'plan' || isLoss(one) ? [] : (one.stops ?? []);
export const unrecoveredIn = ({ count = 0, recovering = 0 }: Incident): number => count - recovering;

function byMiner(incidents: readonly Incident[]): Map<string, number> {
	const sums = new Map<string, number>();
	for (const incident of incidents)
		for (const miner of incident.miners ?? []) sums.set(miner, (sums.get(miner) ?? 0) + unrecoveredIn(incident));
	return sums;
}

/** A plan counts the deadlines that do not fit, which grow with their sectors. */
function atRiskIn(group: readonly Incident[]): ReadonlyMap<string, number> {
	const sums = byMiner(
		group.filter(({ component, stops }) => component === 'sectors' || (component === 'plan' && stops)),
	);
	for (const miner of group.flatMap(stoppedBy)) sums.set(miner, ALL);
	return sums;
}

/** Measures groups of the open incidents against what was announced. */
export class Harms {
	readonly #incidents: readonly Incident[];
	readonly #faulty: ReadonlyMap<string, number>;
	readonly #totals: ReadonlyMap<string, number>;

	constructor(incidents: readonly Incident[]) {
		this.#incidents = incidents;
		this.#faulty = byMiner(incidents.filter(isFaulty));
		this.#totals = byMiner(incidents.filter((one) => isFaulty(one) || one.component === 'sectors'));
	}

	/** What an announcement of this group would say now. */
	of(group: readonly Incident[]): Harm {
		const risks = atRiskIn(group);
		const losing = group.filter((one) => isFaulty(one) || one.component === 'deadline');
		const miners = [...risks.keys(), ...losing.flatMap((one) => one.miners ?? [])];
		return Object.fromEntries(
			miners.map((miner) => {
				const counts = this.#counts(miner, risks);
				return [miner, counts.atRisk > 0 ? counts : { ...counts, total: counts.faulty }];
			}),
		);
	}

	/** What is left of an announcement after a partial repair. Growth counts from there. */
	leftOf(harm: Harm | undefined, group: readonly Incident[]): Harm {
		const risks = atRiskIn(group);
		const left = Object.entries(harm ?? this.of(group)).map(([miner, told]) => {
			const now = this.#counts(miner, risks);
			const least = (key: keyof Counts): number => Math.min(told[key], now[key]);
			return [miner, { atRisk: least('atRisk'), faulty: least('faulty'), total: least('total') }];
		});
		return Object.fromEntries(left);
	}

	/** True if a declared recovery has lowered the harm. The chain shows that, so it need not last before it counts. */
	isRecovery(told: Harm | undefined, left: Harm): boolean {
		return this.#incidents.some(({ subject, recovering }) => {
			const [before = NONE, now = NONE] = [told?.[subject], left[subject]];
			return Boolean(recovering) && now.atRisk === before.atRisk && now.total < before.total;
		});
	}

	/** The factor by which the group exceeds the announcement, for the miner that fares worst. It is 1 without growth. */
	growth({ harm }: HarmAnnouncement, group: readonly Incident[]): number {
		if (harm === undefined) return 1;
		const risks = [...atRiskIn(group)].map(([miner, count]) => count && count / (harm[miner] ?? NONE).atRisk);
		// Power that is lost without an announcement is never slow growth.
		const isLost = group.some((one) => isFaulty(one) && !this.hasFaults(harm, one));
		return isLost ? Infinity : Math.max(1, ...risks);
	}

	covers(announcement: HarmAnnouncement, group: readonly Incident[]): boolean {
		return !hasTurnedCritical(announcement, group) && this.growth(announcement, group) === 1;
	}

	/** True if the harm includes these faulty sectors, as lost or as about to be lost. */
	hasFaults(harm: Harm | undefined, faults: Incident): boolean {
		const told = harm?.[faults.subject];
		if (told === undefined) return false;
		// A known loss has not grown, whatever else is at risk now.
		if (faults.severity === 'warning' && faults.raisedSeverity === 'critical') return true;
		return unrecoveredIn(faults) <= told.faulty || (this.#totals.get(faults.subject) ?? 0) <= told.total;
	}

	/**
	 * Sorts the incidents by the id of their announcement, or else of their cause. An incident stays with the announcement
	 * that names it. Faulty sectors have many causes, so they go by their number alone.
	 */
	assign(announcements: readonly HarmAnnouncement[]): ReadonlyMap<string, readonly Incident[]> {
		const oldestFirst = announcements.toSorted((a, b) => a.wallMs - b.wallMs);
		const naming = new Map(oldestFirst.flatMap((one) => [one.id, ...one.joined].map((id) => [id, one])));
		const byId = new Map(this.#incidents.map((incident) => [incident.id, incident]));
		/** Sectors that are no new loss stay with the announcement that names them. */
		const announcerOf = (faults: Incident): HarmAnnouncement | undefined => {
			const { id, severity, raisedSeverity = severity } = faults;
			const covering = oldestFirst.filter(({ harm }) => this.hasFaults(harm, faults));
			const known = covering.find((one) => one.id === id || one.joined.includes(id));
			return known ?? (raisedSeverity === 'critical' ? covering[0] : undefined);
		};
		/** A miss is no news if its cause was announced as stopping the miner, or if it takes only announced sectors. */
		const foretellerOf = (miss: Incident, cause: Incident | undefined): HarmAnnouncement | undefined => {
			const [miner = ''] = miss.miners ?? [];
			if (!isLoss(miss) || miss.component === ONLY_LOST_SECTORS.component) {
				const faults = this.#incidents.find((one) => isFaulty(one) && one.subject === miner);
				return faults && announcerOf(faults);
			}
			const told = cause !== undefined && canCauseLoss(cause) ? naming.get(cause.id) : undefined;
			return told?.harm?.[miner]?.atRisk === ALL ? told : undefined;
		};
		const ownerOf = (incident: Incident): string => {
			const { id, causedBy = '' } = incident;
			const [named, cause] = [naming.get(id), byId.get(causedBy)];
			if (isFaulty(incident)) {
				const isNewWithCause = cause !== undefined && named === undefined && !naming.has(causedBy);
				return announcerOf(incident)?.id ?? (isNewWithCause ? ownerOf(cause) : id);
			}
			// The same deadline can be missed again a day later.
			const isNamed = named !== undefined && (!named.isOfLoss || incident.sinceWallMs <= named.wallMs);
			const foreteller = incident.code === 'deadline-missed' && !isNamed ? foretellerOf(incident, cause) : undefined;
			if (foreteller !== undefined) return foreteller.id;
			if (isLoss(incident)) return isNamed ? named.id : id;
			if (named !== undefined && (named.id === id || this.covers(named, [incident]))) return named.id;
			return cause === undefined ? id : ownerOf(cause);
		};
		return Map.groupBy(this.#incidents, ownerOf);
	}

	#counts(miner: string, risks: ReadonlyMap<string, number>): Counts {
		const atRisk = risks.get(miner) ?? 0;
		return {
			atRisk,
			faulty: this.#faulty.get(miner) ?? 0,
			total: atRisk === ALL ? ALL : (this.#totals.get(miner) ?? 0),
		};
	}
}

/** What is already lost counts only by its size. */
export function hasTurnedCritical({ severity }: HarmAnnouncement, group: readonly Incident[]): boolean {
	return severity === 'warning' && group.some((one) => one.severity === 'critical' && !isAftermath(one));
}
