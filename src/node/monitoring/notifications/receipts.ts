/**
 * The notifications that one receiver has accepted. Each sender replicates a receipt for each notification that it delivered, and the
 * newest receipt of an incident wins. So a node that takes over or restarts repeats nothing.
 */

import { z } from 'zod';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { fitStatement, wallMs } from '../../base/messaging/bounds.ts';
import type { SharedValue, SharedValues, ValueType } from '../../base/messaging/shared-values.ts';
import { endingOf } from '../alarms/faults.ts';
import { incidentSchema } from '../alarms/incident.ts';
import type { InTurn } from '../observations/members/members.ts';
import { ANNOUNCED_LOSSES, AnnouncedLosses } from './announced-losses.ts';
import { type Coverage, harmSchema } from './harm.ts';

/** The receipt of a resolved incident is kept at least this long, so that every sender sees it. */
export const ALERT_RECEIPT_MS = 600_000;

const receiptSchema = z.object({
	status: z.enum(['firing', 'resolved']),
	incident: incidentSchema,
	wallMs,
	/** `silenced`: an ack or a mute came after the delivery, or only known losses are left. Releases before 0.8 write the others for what they did not send. */
	quiet: z.enum(['covered', 'unsent', 'silenced']).optional(),
	/** The time of the last delivery, and the harm that it announced. */
	sentWallMs: wallMs.optional(),
	harm: harmSchema.optional(),
	/** The number of affected sectors, against which releases before 0.8 measure growth. */
	sectors: z.number().optional(),
	/** The same number at the last delivery that reported growth, and the number of those deliveries. */
	grownTo: z.number().optional(),
	updates: z.number().optional(),
	/** The incident has ended, and has left a loss or other incidents that keep its notification open. */
	leftFaults: z.boolean().optional(),
	/** The ids of the other incidents that the notification covers. */
	joined: z
		.array(z.hex().length(16))
		.overwrite((ids) => ids.slice(0, limits.incidents))
		.optional(),
});
type OwnReceipt = z.infer<typeof receiptSchema>;
export type ReceiptBody = Omit<OwnReceipt, 'wallMs'>;
export type Receipt = OwnReceipt & { readonly author: NodeId };

/** True if the receiver got a notification of the incident, and no resolve. */
export function wasSent({ status, quiet }: ReceiptBody): boolean {
	return status === 'firing' && (quiet === undefined || quiet === 'silenced');
}

export function coverageOf({ incident, joined = [], harm, sentWallMs = 0 }: ReceiptBody): Coverage {
	const { id, severity } = incident;
	return { id, joined, severity, harm, wallMs: sentWallMs, isOfEvent: endingOf(incident) === 'event' };
}

/** The subject is `RECEIVER/SHARD`. The shard is the first digit of the incident's id, which keeps statements small. */
export const RECEIPTS: ValueType<OwnReceipt[]> = {
	name: 'alert-receipts',
	schema: z.array(receiptSchema),
	epochs: limits.incidentEpochs,
	renew: true,
};

export class Receipts {
	readonly losses: AnnouncedLosses;
	readonly #values: Pick<SharedValues, 'publish' | 'retract' | 'list'>;
	readonly #self: NodeId;
	/** Undefined once this node no longer has the receiver. */
	#receiver: string | undefined;
	readonly #published = new Set<string>();
	readonly #inTurn: InTurn;
	/** Newest first. Also held in memory, because a node with a full disk cannot publish. */
	#own: OwnReceipt[] = [];
	#newest: ReadonlyMap<string, Receipt> = new Map();

	constructor(
		values: Pick<SharedValues, 'publish' | 'retract' | 'list'>,
		self: NodeId,
		receiver: string,
		inTurn: InTurn,
	) {
		this.losses = new AnnouncedLosses(values, () => this.#receiver ?? receiver);
		this.#inTurn = inTurn;
		this.#values = values;
		this.#self = self;
		this.#receiver = receiver;
	}

	/** Returns the nodes that have the receiver, in turn, and each incident's newest receipt. Drops outdated receipts. */
	read(nowWallMs: number): { readonly senders: readonly NodeId[]; readonly newest: ReadonlyMap<string, Receipt> } {
		this.#restore();
		const self = this.#self;
		const others = this.#list().filter(({ author }) => author !== self);
		this.#inherit(new Set([self, ...others.map(({ author }) => author)]));
		const all = [...others, { author: self, value: this.#own }]
			.flatMap(({ author, value }) => value.map((receipt) => ({ ...receipt, author })))
			.sort((a, b) => a.wallMs - b.wallMs || (a.author < b.author ? -1 : 1));
		const newest = new Map(all.map((receipt) => [receipt.incident.id, this.#backdated(receipt, nowWallMs)]));
		this.#newest = newest;
		// A resolve must stay for as long as a dead sender's receipt says that the incident is firing.
		const firing = new Set(all.filter(({ status }) => status === 'firing').map(({ incident }) => incident.id));
		const kept = this.#own.filter(
			({ incident: { id }, wallMs }) =>
				newest.get(id)?.author === self && (firing.has(id) || nowWallMs - wallMs < ALERT_RECEIPT_MS),
		);
		if (kept.length < this.#own.length) this.#save(kept);
		return {
			senders: this.#inTurn(this.#receiver ?? '', [self, ...new Set(others.map(({ author }) => author))]),
			newest,
		};
	}

	add(receipt: ReceiptBody, nowWallMs: number): void {
		const { incident } = receipt;
		// The previous sender's clock may be ahead.
		const wallMs = Math.max(nowWallMs, (this.read(nowWallMs).newest.get(incident.id)?.wallMs ?? 0) + 1);
		this.#save([{ ...receipt, wallMs }, ...this.#own.filter((old) => old.incident.id !== incident.id)]);
	}

	/** Continues under another receiver id, or under none. The other senders of the previous id inherit the receipts. */
	moveTo(receiver: string | undefined): void {
		this.#restore();
		for (const subject of this.#published) this.#values.retract(RECEIPTS, subject);
		if (this.#receiver !== undefined) this.#values.retract(ANNOUNCED_LOSSES, this.#receiver);
		this.#published.clear();
		this.#receiver = receiver;
		const own = this.#own;
		this.#own = [];
		this.#save(own);
	}

	/** A clock that was ahead must delay no message. So a delivery is no later than this node's first sight of it. */
	#backdated(receipt: Receipt, nowWallMs: number): Receipt {
		const seen = this.#newest.get(receipt.incident.id);
		const { sentWallMs = receipt.wallMs } = seen?.wallMs === receipt.wallMs ? seen : receipt;
		return { ...receipt, sentWallMs: Math.min(sentWallMs, nowWallMs) };
	}

	/** Takes over the receipts of earlier runs. A node that has lost its store gets them back only with a sync. */
	#restore(): void {
		const earlier = this.#list().filter(
			({ author, subject }) => author === this.#self && !this.#published.has(subject),
		);
		const receipts = earlier.flatMap(({ value }) => value);
		if (receipts.length > 0 || this.#published.size === 0) this.#save([...this.#own, ...receipts]);
	}

	/** A sender's receipts vanish when it leaves the roster. Every other sender copies them, and one copy prevails. */
	#inherit(senders: ReadonlySet<NodeId>): void {
		const orphans = [...this.#newest.values()].filter(({ author }) => !senders.has(author));
		if (orphans.length > 0) this.#save([...orphans.map(({ author: _author, ...receipt }) => receipt), ...this.#own]);
	}

	#list(): SharedValue<OwnReceipt[]>[] {
		return this.#values.list(RECEIPTS).filter(({ subject }) => subject.startsWith(`${this.#receiver}/`));
	}

	#save(receipts: OwnReceipt[]): void {
		const shardOf = ({ incident }: OwnReceipt): string => incident.id.charAt(0);
		const changed = new Set(receipts).symmetricDifference(new Set(this.#own));
		this.#own = receipts;
		if (this.#receiver === undefined) return;
		// Shard 0 is published even when empty, which shows that this node has the receiver.
		for (const shard of new Set(['0', ...changed.values().map(shardOf)])) {
			const entries = receipts.filter((receipt) => shardOf(receipt) === shard);
			const subject = `${this.#receiver}/${shard}`;
			this.#published.add(subject);
			this.#values.publish(RECEIPTS, subject, fitStatement(entries));
		}
	}
}
