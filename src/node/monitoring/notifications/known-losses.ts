/**
 * Turns old lost power into a warning, so that sectors that are gone for good do not keep their miner "at risk" for
 * weeks. It decides only the severity of the incident. announced-losses.ts decides whether a new loss pages.
 *
 * Invariant: a miner's faulty sectors are critical from each increase until the operator acknowledges them or a day has
 * passed. They are then a known loss, and stay a warning when the ack ends.
 *
 * Example:
 *
 *     3 sectors become faulty    critical
 *     the operator types an ack  warning, and the miner can be safe again
 *     2 of them recover          warning, and the record drops to 1
 *     another becomes faulty     critical, because 2 is more than 1
 *
 * The members that notify publish one record for each miner, and the newest version wins.
 */
import { z } from 'zod';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { count, fitStatement, text, wallMs } from '../../base/messaging/bounds.ts';
import { bitfield } from '../../base/messaging/fields.ts';
import { expiringValue, renewedValue, type SharedValues } from '../../base/messaging/shared-values.ts';
import { isFaulty } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { FaultReadings } from './fault-readings.ts';
import { unrecoveredIn } from './harm.ts';
import { hasCurrentFaultCount } from './loss-reminder.ts';

const lossSchema = z.object({
	miner: text,
	/** The number of faulty sectors that are not declared recovered. It follows the chain up and down. */
	sectors: count,
	/** When `sectors` last rose. The day after which the loss is known counts from here. */
	grownWallMs: wallMs,
	/** Set by an ack or after that day. It is cleared when `sectors` rises beyond what an ack covers. */
	isKnown: z.boolean(),
	/** The version. It rises with each change, and the highest wins. */
	changedWallMs: wallMs,
});
type Loss = z.infer<typeof lossSchema>;

const knownLoss = (miner: string, sectors: number): Loss => ({
	miner,
	sectors,
	grownWallMs: 0,
	isKnown: true,
	changedWallMs: 0,
});

const LOSSES = renewedValue('known-losses', limits.incidentEpochs, z.array(lossSchema));

/**
 * Only release 0.8 stored this: the sectors that were faulty before a miner's import, by actor id. They stay known
 * after an upgrade.
 */
const OLD_FAULTS = expiringValue('old-faults', 2 ** 30, bitfield(2 ** 26));

export class KnownLosses {
	readonly #values: Pick<SharedValues, 'publish' | 'list'>;
	readonly #clock: Clock;
	readonly #readings = new FaultReadings();
	/** The newest record of each miner. A miner without one counts as having lost nothing. */
	#byMiner: ReadonlyMap<string, Loss> = new Map();
	/** False from a change of `#byMiner` until the next `update` publishes it. */
	#isPublished = true;
	/** By miner: since when this node has seen fewer faulty sectors than the record has. Each `update` rebuilds it. */
	#lowerSinceMs = new Map<string, number>();

	constructor(values: Pick<SharedValues, 'publish' | 'list'>, clock: Clock) {
		this.#values = values;
		this.#clock = clock;
	}

	/** Merges the records that the members have published. */
	sync(): void {
		for (const loss of this.#values.list(LOSSES).flatMap(({ value }) => value)) {
			const ownVersion = this.#byMiner.get(loss.miner)?.changedWallMs ?? -1;
			if (loss.changedWallMs > ownVersion) this.#set(loss);
		}
		// If the members of release 0.8 disagree, the smallest set wins, because it hides the least.
		const smallestFirst = this.#values.list(OLD_FAULTS).toSorted((a, b) => a.value.size - b.value.size);
		for (const { subject, value } of smallestFirst) {
			const miner = `f0${subject}`;
			if (!this.#byMiner.has(miner)) this.#set(knownLoss(miner, value.size));
		}
	}

	/** Lowers a known loss to a warning, and returns any other incident as it is. */
	rate(incident: Incident): Incident {
		if (!isFaulty(incident) || incident.severity === 'warning') return incident;
		const loss = this.#byMiner.get(incident.subject);
		const isAcked = incident.silenced?.kind === 'ack';
		const isRecordedAsKnown = loss?.isKnown && unrecoveredIn(incident) <= loss.sectors;
		return isAcked || isRecordedAsKnown ? { ...incident, severity: 'warning', raisedSeverity: 'critical' } : incident;
	}

	/** Brings the records up to date with the faulty sectors on chain, and publishes them if they have changed. */
	update({ incidents, delays, hasEnded }: Pick<MeshStatus, 'incidents' | 'delays' | 'hasEnded'>): void {
		const now = this.#clock.now();
		const nowWallMs = this.#clock.wallMs();
		const previousLowerSinceMs = this.#lowerSinceMs;
		const faultyByMiner = new Map(incidents.filter(isFaulty).map((one) => [one.subject, one]));
		const lagging = this.#readings.update(faultyByMiner, this.#byMiner, delays, nowWallMs);
		this.#lowerSinceMs = new Map();
		for (const miner of new Set(Iterator.concat(faultyByMiner.keys(), this.#byMiner.keys()))) {
			const faulty = faultyByMiner.get(miner);
			const sectors = faulty === undefined ? 0 : unrecoveredIn(faulty);
			const old = this.#byMiner.get(miner) ?? knownLoss(miner, 0);
			const write = (change: Partial<Loss>): void =>
				this.#set({ ...old, ...change, changedWallMs: Math.max(nowWallMs, old.changedWallMs + 1) });
			const isAcked = faulty?.silenced?.kind === 'ack';
			if (sectors === old.sectors) {
				const isDayOld = nowWallMs - old.grownWallMs >= delays.dayMs;
				if (!old.isKnown && (isAcked || isDayOld)) write({ isKnown: true });
				continue;
			}
			// A node without a current reading of the miner, as after a restart, must not change the record.
			if (lagging.has(miner) || !hasCurrentFaultCount(miner, hasEnded)) continue;
			if (sectors > old.sectors) {
				write({ sectors, grownWallMs: nowWallMs, isKnown: isAcked });
				continue;
			}
			// Recovered sectors leave the record, so that they are critical if they fail again. But this node may only lag
			// behind the record's writer, so a lower number must last, unless a declared recovery explains it.
			const sinceMs = previousLowerSinceMs.get(miner) ?? now;
			if (faulty?.recovering || now - sinceMs >= delays.togetherMs) write({ sectors });
			else this.#lowerSinceMs.set(miner, sinceMs);
		}
		if (!this.#isPublished) this.#values.publish(LOSSES, 'all', fitStatement([...this.#byMiner.values()]));
		this.#isPublished = true;
	}

	/** Puts the record first, so that the oldest changes are dropped if the statement runs out of space. */
	#set(loss: Loss): void {
		const others = [...this.#byMiner].filter(([miner]) => miner !== loss.miner);
		this.#byMiner = new Map([[loss.miner, loss], ...others.slice(0, limits.rosterMiners)]);
		this.#isPublished = false;
	}
}
