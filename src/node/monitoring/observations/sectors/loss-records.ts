/** What the chain nodes know about a miner's past losses. The records are shared values, so they survive a restart. */
import { z } from 'zod';
import { encodeCbor, equalBytes } from '../../../../codec/cbor.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { list, text } from '../../../base/messaging/bounds.ts';
import { bitfield, optional } from '../../../base/messaging/fields.ts';
import type { SharedValue, SharedValues, ValueType } from '../../../base/messaging/shared-values.ts';
import type { Place } from './copies.ts';

export type Loss = Place & { readonly sectors: Bitfield };

/** Sectors per place whose loss is recorded. */
export const LOSS_SECTORS = 4096;
/** Far more than the largest miner has. */
const MINER_SECTORS = 2 ** 26;
/** A record must outlast any outage. Otherwise the losses of that outage would count as faults from before the import. */
const LASTING = { epochs: 2 ** 30, renew: false };

/** The subject of both is the miner's actor id. Neither can quiet an alarm, so the author's role does not matter. */
const OLD_FAULTS: ValueType<Bitfield> = { name: 'old-faults', schema: bitfield(MINER_SECTORS), ...LASTING };
const LOST_FILES: ValueType<readonly Loss[]> = {
	name: 'lost-files',
	schema: list(z.object({ node: text, path: optional, sectors: bitfield(LOSS_SECTORS) }), limits.riskAlarms),
	...LASTING,
};

const encoded = <T>({ schema }: ValueType<T>, value: T): Uint8Array => encodeCbor(schema.encode(value));
const fits = <T>(type: ValueType<T>, value: T): boolean => encoded(type, value).length <= limits.extensionBytes;

export class LossRecords {
	readonly #values: Pick<SharedValues, 'list' | 'publish'>;
	readonly #self: NodeId;
	readonly #subject: string;
	#oldFaults: Bitfield | undefined;

	constructor(values: Pick<SharedValues, 'list' | 'publish'>, self: NodeId, miner: ActorId) {
		this.#values = values;
		this.#self = self;
		this.#subject = String(miner);
	}

	/** Records a reading, and returns the sectors that were faulty in every reading of every chain node. */
	oldFaults(faulty: Bitfield): Bitfield {
		const records = [this.#oldFaults ?? faulty, ...this.#list(OLD_FAULTS).map(({ value }) => value)];
		const old = records.reduce((rest, record) => rest.intersect(record), faulty);
		if (this.#oldFaults?.equals(old)) return old;
		this.#oldFaults = fits(OLD_FAULTS, old) ? old : Bitfield.empty;
		this.#values.publish(OLD_FAULTS, this.#subject, this.#oldFaults);
		return this.#oldFaults;
	}

	/** The newest record comes last. */
	lostFiles(): readonly Loss[] {
		return this.#list(LOST_FILES)
			.sort((a, b) => a.epoch - b.epoch)
			.flatMap(({ value }) => value);
	}

	setLostFiles(losses: readonly Loss[]): void {
		const kept = losses.slice(0, limits.riskAlarms);
		while (!fits(LOST_FILES, kept)) kept.pop();
		const known = this.#list(LOST_FILES).find(({ author }) => author === this.#self)?.value ?? [];
		if (!equalBytes(encoded(LOST_FILES, kept), encoded(LOST_FILES, known)))
			this.#values.publish(LOST_FILES, this.#subject, kept);
	}

	#list<T>(type: ValueType<T>): SharedValue<T>[] {
		return this.#values.list(type).filter(({ subject }) => subject === this.#subject);
	}
}
