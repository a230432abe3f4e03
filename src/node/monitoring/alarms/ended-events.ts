/**
 * Records which one-time alarms, such as `deadline-missed`, have ended. The core raises a miss again after each restart
 * for as long as it keeps the partition, and so does a chain node that was down at the close. The members therefore
 * share, for each code and miner, the last close whose alarm has ended. Misses are found in the order of their closes,
 * so that also covers the earlier ones.
 *
 * Invariant: a member with a receiver does not rely on one without, because nobody may have announced the miss.
 *
 * Example: a deadline closes at epoch 100 while b is down. On a, its miss ends at 166. When b returns, it shows no miss,
 * unless it has a receiver and a has none.
 */
import { z } from 'zod';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { fitStatement } from '../../base/messaging/bounds.ts';
import { expiringValue, type SharedValues } from '../../base/messaging/shared-values.ts';

const schema = z.object({ notifies: z.boolean(), closes: z.array(z.tuple([z.string(), z.int()])) });

const ENDED = expiringValue('ended-events', limits.retentionEpochs, schema);

export class EndedEvents {
	/** True while this node has a receiver. */
	notifies = false;
	readonly #values: Pick<SharedValues, 'publish' | 'list'>;
	readonly #self: NodeId;
	/** What this run has added. `list` shows it only after the core's next step. */
	readonly #added = new Map<string, number>();

	constructor(values: Pick<SharedValues, 'publish' | 'list'>, self: NodeId) {
		this.#values = values;
		this.#self = self;
	}

	/** `kind` names the code and the miner. */
	has(kind: string, close: number): boolean {
		return this.#values
			.list(ENDED)
			.filter(({ author, value }) => author === this.#self || value.notifies || !this.notifies)
			.some(({ value }) => value.closes.some(([other, last]) => other === kind && last >= close));
	}

	add(kind: string, close: number): void {
		if (close <= (this.#added.get(kind) ?? -1)) return;
		this.#added.set(kind, close);
		const stored = this.#values.list(ENDED).find(({ author }) => author === this.#self)?.value.closes ?? [];
		const closes = fitStatement([...new Map([...stored, ...this.#added])]);
		this.#values.publish(ENDED, 'all', { notifies: this.notifies, closes });
	}
}
