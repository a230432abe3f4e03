/**
 * Counts the sectors that a notification, an ack or a mute is about. These counts are its harm. Comparing them with the
 * present ones tells whether the operator already knows of a problem, or whether it has grown.
 *
 * A group is a cause with its consequences. `Harms.of` counts a group when its message is sent or its silence is typed.
 * Each later pass asks `covers` or `growth` whether the group has become worse than those stored counts.
 *
 * Invariant: a notification, an ack or a mute covers only as many sectors as it has counted. `remaining` lowers its
 * counts after a repair, and never raises them. Lost blocks need no count, because each is its own incident.
 *
 * Example: a miner with 3 faulty sectors loses a disk with 20 more.
 *
 *     the page records          atRisk 20, faulty 3, total 23
 *     a deadline skips 5        atRisk 15, faulty 8, total 23   covered, because the total is the same
 *     another sector fails      atRisk 15, faulty 9, total 24   not covered
 */
import { z } from 'zod';
import type { Severity } from '../../../domain/monitoring/alarms.ts';
import { isSmall } from '../../base/messaging/bounds.ts';
import { brokenBy, isFaulty, isLossEvent, outlastsCause } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';

/** Stands for every sector of a miner, so that newly sealed sectors do not look like growth. */
const ALL_SECTORS = 2 ** 32 - 1;

const Counts = z.object({
	/**
	 * The sectors that the incidents make unreadable, or `ALL_SECTORS` if they stop whole proofs, even those of one
	 * deadline.
	 */
	atRisk: z.number(),
	/** The miner's faulty sectors that are not declared recovered. */
	faulty: z.number(),
	/**
	 * All that the miner has lost or is about to lose: its faulty sectors, its unreadable ones, and those whose proofs
	 * the incidents stop. It stays the same when a threatened sector becomes faulty. It is `ALL_SECTORS` only if the
	 * miner can prove nothing.
	 */
	total: z.number(),
});
type Counts = z.infer<typeof Counts>;
const NONE: Counts = { atRisk: 0, faulty: 0, total: 0 };

/** The counts of each affected miner, by its address. */
export const harmSchema = z.record(z.string(), Counts).refine(isSmall);
export type Harm = z.infer<typeof harmSchema>;

/** What a sent notification, an ack or a mute covers. */
export interface Coverage {
	/** The id of the incident that heads the notification or was acknowledged. A mute has an id of its own. */
	readonly id: string;
	/** The ids of the other incidents that it names. */
	readonly joined: readonly string[];
	readonly severity: Severity;
	/** Undefined for a silence that is not counted yet. It then adopts the harm that it first sees. */
	readonly harm: Harm | undefined;
	/** When the notification was last sent, or the silence last changed. */
	readonly wallMs: number;
	/** True if it reports a past event, such as a missed deadline. */
	readonly isOfEvent?: boolean;
}

export function mentions({ id, joined }: Coverage, incident: Incident): boolean {
	return id === incident.id || joined.includes(incident.id);
}

/** The incident's number of sectors, without those that are declared recovered. */
export const unrecoveredIn = ({ count = 0, recovering = 0 }: Incident): number => count - recovering;

/** True if the harm includes whole proofs of the miner, and not only some of its sectors. */
export const includesProofs = (harm: Harm | undefined, miner: string): boolean => harm?.[miner]?.atRisk === ALL_SECTORS;

/**
 * True if the operator has only seen a warning, and the group now has a critical fault. Misses and faulty sectors do
 * not count here, because they are compared by their number of sectors.
 */
export function hasTurnedCritical({ severity }: Coverage, group: readonly Incident[]): boolean {
	return severity === 'warning' && group.some((one) => one.severity === 'critical' && !outlastsCause(one));
}

/** The miners whose coming proofs the incident stops. A plan is only a forecast, and a miss is in the past. */
function minersStoppedBy(incident: Incident): readonly string[] {
	return incident.component === 'plan' || isLossEvent(incident) ? [] : (incident.stops ?? []);
}

function sectorsByMiner(incidents: readonly Incident[]): Map<string, number> {
	const sums = new Map<string, number>();
	for (const incident of incidents)
		for (const miner of incident.miners ?? []) sums.set(miner, (sums.get(miner) ?? 0) + unrecoveredIn(incident));
	return sums;
}

/** The `atRisk` count of each miner. For a plan that does not fit, the number of late deadlines is used instead. */
function atRiskIn(group: readonly Incident[]): ReadonlyMap<string, number> {
	const counted = group.filter(({ component, stops }) => component === 'sectors' || (component === 'plan' && stops));
	const sums = sectorsByMiner(counted);
	for (const miner of group.flatMap(minersStoppedBy)) sums.set(miner, ALL_SECTORS);
	return sums;
}

/**
 * The sectors whose proofs the group stops: all if a part of the miner's path is broken, or else those of one deadline.
 */
function stoppedSectors(group: readonly Incident[], miner: string): number {
	const stopping = group.filter((one) => minersStoppedBy(one).includes(miner));
	return Math.max(0, ...stopping.map((one) => (brokenBy(one) === null ? (one.count ?? 0) : ALL_SECTORS)));
}

/** Measures groups of open incidents against what a notification, an ack or a mute has counted. */
export class Harms {
	readonly #incidents: readonly Incident[];
	/** By miner: the faulty sectors that are not declared recovered. */
	readonly #faulty: ReadonlyMap<string, number>;
	/** By miner: the faulty and the unreadable sectors. */
	readonly #totals: ReadonlyMap<string, number>;

	/** Takes the open incidents that count towards each miner's total. */
	constructor(incidents: readonly Incident[]) {
		this.#incidents = incidents;
		this.#faulty = sectorsByMiner(incidents.filter(isFaulty));
		this.#totals = sectorsByMiner(incidents.filter((one) => isFaulty(one) || one.component === 'sectors'));
	}

	/** What a notification, an ack or a mute of this group would count now. */
	of(group: readonly Incident[]): Harm {
		const atRiskByMiner = atRiskIn(group);
		const losses = group.filter((one) => isFaulty(one) || one.component === 'deadline');
		const miners = [...atRiskByMiner.keys(), ...losses.flatMap((one) => one.miners ?? [])];
		const entries = miners.map((miner): [string, Counts] => {
			const counts = this.#counts(miner, group, atRiskByMiner);
			if (counts.atRisk > 0) return [miner, counts];
			// The group threatens no more of this miner's sectors, so it must not cover those that another fault threatens.
			return [miner, { ...counts, total: counts.faulty }];
		});
		return Object.fromEntries(entries);
	}

	/** Lowers the counts after a partial repair, so that a relapse is growth. */
	remaining(harm: Harm | undefined, group: readonly Incident[]): Harm {
		const atRiskByMiner = atRiskIn(group);
		const left = Object.entries(harm ?? this.of(group)).map(([miner, counted]) => {
			const now = this.#counts(miner, group, atRiskByMiner);
			const lowerOf = (key: keyof Counts): number => Math.min(counted[key], now[key]);
			return [miner, { atRisk: lowerOf('atRisk'), faulty: lowerOf('faulty'), total: lowerOf('total') }];
		});
		return Object.fromEntries(left);
	}

	/**
	 * True if the counts have dropped because a recovery was declared. Callers normally wait before they store lower
	 * counts, because a flaky disk can pass one check. A declaration is on chain, so it needs no wait.
	 */
	isLoweredByRecovery(counted: Harm | undefined, remaining: Harm): boolean {
		return this.#incidents.some(({ subject, recovering }) => {
			const before = counted?.[subject] ?? NONE;
			const now = remaining[subject] ?? NONE;
			return Boolean(recovering) && now.atRisk === before.atRisk && now.total < before.total;
		});
	}

	/**
	 * The largest factor by which a miner's sectors at risk have grown. It is 1 without growth, and infinite for a miner
	 * that had none at risk.
	 */
	growth({ harm }: Coverage, group: readonly Incident[]): number {
		if (harm === undefined) return 1;
		const factors = [...atRiskIn(group)].map(([miner, atRisk]) => {
			const counted = harm[miner] ?? NONE;
			return atRisk === 0 ? 0 : atRisk / counted.atRisk;
		});
		return Math.max(1, ...factors);
	}

	/** True while the group is no worse than when the coverage was made. */
	covers(coverage: Coverage, group: readonly Incident[]): boolean {
		if (hasTurnedCritical(coverage, group) || this.growth(coverage, group) > 1) return false;
		const { harm } = coverage;
		return harm === undefined || group.filter(isFaulty).every((faulty) => this.coversFaulty(harm, faulty));
	}

	/** True if the harm has counted all these faulty sectors, as lost or as about to be lost. */
	hasCounted(harm: Harm | undefined, faulty: Incident): boolean {
		const counted = harm?.[faulty.subject];
		if (counted === undefined) return false;
		if (unrecoveredIn(faulty) <= counted.faulty) return true;
		// More sectors are faulty. If the total has not grown, they are taken to be those that were counted as at risk.
		return (this.#totals.get(faulty.subject) ?? 0) <= counted.total;
	}

	/**
	 * Like `hasCounted`, except for a known loss (known-losses.ts). A new fault raises the miner's total, so the old loss
	 * would look uncounted and move into the new fault's page. It therefore stays covered by any harm of its miner.
	 */
	coversFaulty(harm: Harm | undefined, faulty: Incident): boolean {
		const isKnown = faulty.severity === 'warning' && faulty.raisedSeverity === 'critical';
		return isKnown ? harm?.[faulty.subject] !== undefined : this.hasCounted(harm, faulty);
	}

	#counts(miner: string, group: readonly Incident[], atRiskByMiner: ReadonlyMap<string, number>): Counts {
		return {
			atRisk: atRiskByMiner.get(miner) ?? 0,
			faulty: this.#faulty.get(miner) ?? 0,
			total: Math.min(ALL_SECTORS, (this.#totals.get(miner) ?? 0) + stoppedSectors(group, miner)),
		};
	}
}
