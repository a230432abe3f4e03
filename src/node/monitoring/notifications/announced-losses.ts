/**
 * Decides whether one receiver must be paged for lost power. For each miner, it records how many faulty sectors have
 * been announced to that receiver. While the chain shows more, changes.ts sends a critical page.
 *
 * Invariant: only a delivered critical page that counts the sectors raises a record. No ack, mute or warning does.
 * The record outlives that page's receipt, so a loss is not paged again when its cause is repaired.
 *
 * Example: the operator mutes a server with 20 sectors and stops it, and the work takes too long.
 *
 *     a deadline skips 5       5 faulty, 0 announced   a page names the 5, and the 15 that are still at risk
 *     the page is delivered    5 faulty, 5 announced
 *     the next one skips 5     10 faulty, 10 announced, because that page has counted 20
 */
import { z } from 'zod';
import { limits } from '../../../domain/limits.ts';
import { count, fitStatement, text, wallMs } from '../../base/messaging/bounds.ts';
import { renewedValue, type SharedValues } from '../../base/messaging/shared-values.ts';
import { isFaulty, outlastsCause, overlap } from '../alarms/faults.ts';
import { groupIdOf, type Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { FaultReadings } from './fault-readings.ts';
import { type Coverage, Harms, mentions, unrecoveredIn } from './harm.ts';
import { hasCurrentFaultCount } from './loss-reminder.ts';

const recordSchema = z.object({
	miner: text,
	/** The number of faulty sectors that need no further page. A page raises it, and a recovery lowers it. */
	sectors: count,
	/** The version. Each sender publishes all records, and the newest version of each wins. */
	changedWallMs: wallMs,
});
type LossRecord = z.infer<typeof recordSchema>;

/** The subject is the receiver's id. */
export const ANNOUNCED_LOSSES = renewedValue('announced-losses', limits.incidentEpochs, z.array(recordSchema));

/** What one receiver has not been paged for. */
export interface Unannounced {
	/** The incidents of faulty sectors that need a page now. */
	readonly faulty: readonly Incident[];
	/** The threats that a mute has kept back. A page about something else must not count their sectors. */
	readonly mutedThreats: readonly Incident[];
}

export function hasUnannouncedLoss(incidents: readonly Incident[], { faulty }: Unannounced): boolean {
	return incidents.some((one) => faulty.includes(one));
}

/**
 * The critical faults that a mute has kept from the receiver, such as a server that was stopped for maintenance. One no
 * longer counts once a page has named it together with sectors at risk.
 */
function findMutedThreats(incidents: readonly Incident[], pages: readonly Coverage[]): Incident[] {
	const pagesWithRisk = pages.filter(({ harm = {} }) => Object.values(harm).some(({ atRisk }) => atRisk > 0));
	return incidents
		.filter((one) => one.silenced?.kind === 'mute' && one.severity === 'critical' && !outlastsCause(one))
		.filter((one) => !pagesWithRisk.some((page) => mentions(page, one)));
}

/**
 * The threats to the miners of these losses, and all that share a cause with such a threat or with a loss. For example,
 * a loss of f01000 leads to the server that is down, and from there to the sectors of f01001 on that server.
 */
export function threatsBehind(losses: readonly Incident[], threats: readonly Incident[]): Incident[] {
	if (losses.length === 0) return [];
	const miners = losses.map(({ subject }) => subject);
	const direct = threats.filter((one) => overlap(one.endangers ?? one.miners, miners));
	const causes = new Set([...losses, ...direct].map(groupIdOf));
	return threats.filter((one) => causes.has(groupIdOf(one)));
}

/**
 * A new miner, a new receiver and an upgrade all begin without a record. Sectors that are faulty then need no page if
 * they are a known loss, or if the operator has had any message about them. A mute is not enough, because it may have
 * been typed before the sectors failed.
 */
function isOldLoss(faulty: Incident, sent: readonly Coverage[], harms: Harms): boolean {
	if (faulty.severity === 'warning') return true;
	return sent.some(({ harm }) => harms.hasCounted(harm, faulty));
}

export class AnnouncedLosses {
	readonly #values: Pick<SharedValues, 'publish' | 'list'>;
	/** The receiver's id, which a reload can change. */
	readonly #receiver: () => string;
	/** The newest record of each miner, from this node or another sender. */
	readonly #records = new Map<string, LossRecord>();
	readonly #readings = new FaultReadings();
	/** By miner: since when the chain has shown fewer faulty sectors than its record. */
	#lowerSinceMs = new Map<string, number>();
	/**
	 * The receiver id under which the records were published. A changed record clears it, so they are published again.
	 */
	#publishedAs: string | undefined;

	constructor(values: Pick<SharedValues, 'publish' | 'list'>, receiver: () => string) {
		this.#values = values;
		this.#receiver = receiver;
	}

	/** Brings the records up to date with the chain and with the open notifications that the receiver has accepted. */
	update(mesh: MeshStatus, sent: readonly Coverage[], nowMs: number, nowWallMs: number): Unannounced {
		const faultyByMiner = new Map(mesh.incidents.filter(isFaulty).map((one) => [one.subject, one]));
		const miners = new Set([...mesh.miners, ...faultyByMiner.keys()]);
		this.#merge(miners);
		const pages = sent.filter(({ severity }) => severity === 'critical');
		const mutedThreats = findMutedThreats(mesh.incidents, pages);
		const harms = new Harms(mesh.incidents.filter((one) => !mutedThreats.includes(one)));
		const unannounced: Incident[] = [];
		const lowerSinceMs = new Map<string, number>();
		// Skip the miners for which another sender has seen a recovery that this node has not read yet.
		const lagging = this.#readings.update(faultyByMiner, this.#records, mesh.delays, nowWallMs);
		for (const miner of miners.difference(lagging)) {
			const faulty = faultyByMiner.get(miner);
			const lostSectors = faulty === undefined ? 0 : unrecoveredIn(faulty);
			const announcedSectors = this.#records.get(miner)?.sectors;
			if (faulty !== undefined && lostSectors > (announcedSectors ?? 0)) {
				// The chain shows more than the record. That needs a page, unless one has already counted these sectors.
				const isOld = announcedSectors === undefined && isOldLoss(faulty, sent, harms);
				const isPaged = pages.some(({ harm }) => harms.hasCounted(harm, faulty));
				if (isOld || isPaged) this.#write(miner, lostSectors, nowWallMs);
				else unannounced.push(faulty);
			} else if (lostSectors !== announcedSectors && hasCurrentFaultCount(miner, mesh.hasEnded)) {
				// The chain shows fewer, or a miner without faulty sectors has no record yet. Recovered sectors leave the
				// record, so that a relapse pages. But this node may only lag behind another sender, so the lower number must
				// last first, unless a declared recovery explains it.
				const sinceMs = this.#lowerSinceMs.get(miner) ?? nowMs;
				const waitMs = announcedSectors === undefined ? mesh.delays.settleMs : mesh.delays.togetherMs;
				if (faulty?.recovering || nowMs - sinceMs >= waitMs) this.#write(miner, lostSectors, nowWallMs);
				else lowerSinceMs.set(miner, sinceMs);
			}
		}
		this.#lowerSinceMs = lowerSinceMs;
		this.#publish();
		return { faulty: unannounced, mutedThreats };
	}

	/** Merges the records of the other senders and of earlier runs, and drops those of removed miners. */
	#merge(miners: ReadonlySet<string>): void {
		const shared = this.#values.list(ANNOUNCED_LOSSES).filter(({ subject }) => subject === this.#receiver());
		for (const record of shared.flatMap(({ value }) => value)) {
			const ownWallMs = this.#records.get(record.miner)?.changedWallMs ?? -1;
			if (miners.has(record.miner) && record.changedWallMs > ownWallMs) this.#set(record);
		}
		for (const miner of this.#records.keys()) if (!miners.has(miner)) this.#records.delete(miner);
	}

	#write(miner: string, sectors: number, nowWallMs: number): void {
		// The new version must win, even if the clock of the last writer was ahead.
		const changedWallMs = Math.max(nowWallMs, (this.#records.get(miner)?.changedWallMs ?? 0) + 1);
		this.#set({ miner, sectors, changedWallMs });
	}

	#set(record: LossRecord): void {
		this.#records.set(record.miner, record);
		this.#publishedAs = undefined;
	}

	#publish(): void {
		if (this.#records.size === 0 || this.#publishedAs === this.#receiver()) return;
		this.#publishedAs = this.#receiver();
		this.#values.publish(ANNOUNCED_LOSSES, this.#publishedAs, fitStatement([...this.#records.values()]));
	}
}
