/**
 * Records where a miner's lost files were last seen. No inventory lists a file that is gone, so after a restart a
 * chain node could not say which disk had it. The records are shared values, which survive a restart.
 *
 * Invariant: a node's record fits in one shared value, and is published only when it changes. Entries that do not fit
 * are dropped from its end, with a warning. Their sectors still count as at risk after a restart, but without a place.
 *
 * Example: sectors 7 and 8 vanish from a:/disk1, and the chain node restarts. `lostFiles` returns that place with both
 * sectors, so the alarm still names a:/disk1.
 */
import { z } from 'zod';
import { encodeCbor, equalBytes } from '../../../../../codec/cbor.ts';
import type { ActorId, NodeId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { Log } from '../../../../../ports/log.ts';
import { list, text } from '../../../../base/messaging/bounds.ts';
import { bitfield, optional } from '../../../../base/messaging/fields.ts';
import { expiringValue, type SharedValue, type SharedValues } from '../../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../../base/node-base.ts';

/** Sectors per entry of a record. Every release refuses a longer entry. */
export const LOSS_SECTORS = 4096;
/** A record must outlast any outage. */
const RECORD_EPOCHS = 2 ** 30;

const Loss = z.object({ node: text, path: optional, sectors: bitfield(LOSS_SECTORS) });
export type Loss = Readonly<z.infer<typeof Loss>>;

/**
 * The subject is the miner's actor id. A record cannot suppress an alarm, so it is accepted from a member of any role.
 */
const LOST_FILES = expiringValue<readonly Loss[]>('lost-files', RECORD_EPOCHS, list(Loss, limits.riskAlarms));

const TOO_MANY_PLACES =
	'too many files are lost to record all their paths; note those from `poster-node status` before you restart this node';

const encoded = (losses: readonly Loss[]): Uint8Array => encodeCbor(LOST_FILES.schema.encode(losses));

export class LossRecords {
	readonly #values: Pick<SharedValues, 'list' | 'publish'>;
	readonly #self: NodeId;
	readonly #subject: string;
	readonly #log: Log;
	/** True while the record lacks entries. The warning is logged when that begins. */
	#isFull = false;

	constructor({ values, log }: Needs<'values' | 'log'>, self: NodeId, miner: ActorId) {
		this.#log = log;
		this.#values = values;
		this.#self = self;
		this.#subject = String(miner);
	}

	/** The losses that any member has recorded. The newest record comes last, so it wins if they are applied in order. */
	lostFiles(): readonly Loss[] {
		return this.#list()
			.sort((a, b) => a.epoch - b.epoch)
			.flatMap(({ value }) => value);
	}

	setLostFiles(losses: readonly Loss[]): void {
		const kept = losses.slice(0, limits.riskAlarms);
		while (encoded(kept).length > limits.extensionBytes) kept.pop();
		const isFull = kept.length < losses.length;
		if (isFull && !this.#isFull) this.#log.warn({ miner: this.#subject, entries: losses.length }, TOO_MANY_PLACES);
		this.#isFull = isFull;
		const known = this.#list().find(({ author }) => author === this.#self)?.value ?? [];
		if (!equalBytes(encoded(kept), encoded(known))) this.#values.publish(LOST_FILES, this.#subject, kept);
	}

	#list(): SharedValue<readonly Loss[]>[] {
		return this.#values.list(LOST_FILES).filter(({ subject }) => subject === this.#subject);
	}
}
