/**
 * Turns old lost power into a warning, so that sectors that are gone for good do not keep their miner "at risk" for weeks.
 * It decides only the severity in reports and verdicts. announced-losses.ts decides whether a receiver is paged.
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
import type { Bitfield } from '../../../domain/bitfield.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { count, fitStatement, text, wallMs } from '../../base/messaging/bounds.ts';
import { bitfield } from '../../base/messaging/fields.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';
import { isFaulty } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { unrecoveredIn } from './harm.ts';
import { lostPowerOf } from './loss-reminder.ts';

const lossSchema = z.object({
	miner: text,
	/** The faulty sectors that are not recovering, and when their number last grew. */
	sectors: count,
	grownWallMs: wallMs,
	isKnown: z.boolean(),
	/** The version. */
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

const LOSSES: ValueType<Loss[]> = {
	name: 'known-losses',
	schema: z.array(lossSchema),
	epochs: limits.incidentEpochs,
	renew: true,
};

/** Only release 0.8 writes this: the faults from before a miner's import, by actor id. They stay known after an upgrade. */
const OLD_FAULTS: ValueType<Bitfield> = {
	name: 'old-faults',
	schema: bitfield(2 ** 26),
	epochs: 2 ** 30,
	renew: false,
};

export class KnownLosses {
	readonly #values: Pick<SharedValues, 'publish' | 'list'>;
	readonly #clock: Clock;
	#byMiner: ReadonlyMap<string, Loss> = new Map();
	#isPublished = true;
	/** Since when each record has counted more sectors than are lost. */
	#tooHighMs = new Map<string, number>();

	constructor(values: Pick<SharedValues, 'publish' | 'list'>, clock: Clock) {
		this.#values = values;
		this.#clock = clock;
	}

	/** Takes in what the members have published. */
	sync(): void {
		for (const loss of this.#values.list(LOSSES).flatMap(({ value }) => value))
			if (loss.changedWallMs > (this.#byMiner.get(loss.miner)?.changedWallMs ?? -1)) this.#set(loss);
		for (const { subject, value } of this.#values.list(OLD_FAULTS).toSorted((a, b) => a.value.size - b.value.size))
			if (!this.#byMiner.has(`f0${subject}`)) this.#set(knownLoss(`f0${subject}`, value.size));
	}

	/** Lowers a known loss to a warning, and returns any other incident as it is. */
	rate(incident: Incident): Incident {
		if (!isFaulty(incident) || incident.severity === 'warning') return incident;
		const loss = this.#byMiner.get(incident.subject);
		const isKnown = incident.silenced?.kind === 'ack' || (loss?.isKnown && unrecoveredIn(incident) <= loss.sectors);
		return isKnown ? { ...incident, severity: 'warning', raisedSeverity: 'critical' } : incident;
	}

	/** Follows the chain. Recovered sectors leave the record, so that they are critical if they fail again. */
	update({ incidents, delays, hasEnded }: Pick<MeshStatus, 'incidents' | 'delays' | 'hasEnded'>): void {
		const now = this.#clock.now();
		const nowWallMs = this.#clock.wallMs();
		const before = this.#tooHighMs;
		const open = new Map(incidents.filter(isFaulty).map((one) => [one.subject, one]));
		this.#tooHighMs = new Map();
		for (const miner of new Set([...open.keys(), ...this.#byMiner.keys()])) {
			const faults = open.get(miner);
			const sectors = faults === undefined ? 0 : unrecoveredIn(faults);
			const old = this.#byMiner.get(miner) ?? knownLoss(miner, 0);
			const write = (change: Partial<Loss>): void =>
				this.#set({ ...old, ...change, changedWallMs: Math.max(nowWallMs, old.changedWallMs + 1) });
			const isAcked = faults?.silenced?.kind === 'ack';
			if (sectors === old.sectors) {
				if (!old.isKnown && (isAcked || nowWallMs - old.grownWallMs >= delays.dayMs)) write({ isKnown: true });
				continue;
			}
			// A node without a current reading of the miner, as after a restart, must not change the record.
			if (!hasEnded(lostPowerOf([miner]))) continue;
			if (sectors > old.sectors) write({ sectors, grownWallMs: nowWallMs, isKnown: isAcked });
			else if (faults?.recovering || now - (before.get(miner) ?? now) >= delays.togetherMs) write({ sectors });
			else this.#tooHighMs.set(miner, before.get(miner) ?? now);
		}
		if (!this.#isPublished) this.#values.publish(LOSSES, 'all', fitStatement([...this.#byMiner.values()]));
		this.#isPublished = true;
	}

	/** The latest changes come first, in case space runs out. */
	#set(loss: Loss): void {
		const others = [...this.#byMiner].filter(([miner]) => miner !== loss.miner);
		this.#byMiner = new Map([[loss.miner, loss], ...others.slice(0, limits.rosterMiners)]);
		this.#isPublished = false;
	}
}
