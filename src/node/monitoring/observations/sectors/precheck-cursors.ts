/**
 * Remembers how far the pre-check of each deadline has come. The cursors are shared values, so they survive a restart,
 * and another chain node continues from them.
 */
import { z } from 'zod';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { count, list } from '../../../base/messaging/bounds.ts';
import type { SharedValues, ValueType } from '../../../base/messaging/shared-values.ts';
import type { DeadlineSectors, MinerState, PrecheckCoverage } from './api.ts';

/** The cursors are shared at most this often, which is the progress that a restart can lose. */
const PRECHECK_PUBLISH_EPOCHS = 2;
/** Lifetime of the shared cursors: two days, so that they outlast a day without a chain node. */
const PRECHECK_CURSOR_EPOCHS = 5760;

const Pass = z.object({
	/** The epoch of its last batch. */
	at: z.int32(),
	checked: count,
	/** It has reached every sector. */
	whole: z.boolean(),
});
type Pass = z.infer<typeof Pass>;

const Cursor = z.object({
	deadline: count,
	/** The position of the next sector among the deadline's live sectors. It wraps around. */
	next: count,
	pass: Pass,
	before: Pass.nullable(),
	/** The passes before this one that were cut short, since the last whole one. */
	cuts: count,
});
export type Cursor = z.infer<typeof Cursor>;

/** The subject is the miner's actor id. */
const CURSORS: ValueType<Cursor[]> = {
	name: 'precheck',
	schema: list(Cursor, limits.queryItems) as z.ZodType<Cursor[]>,
	epochs: PRECHECK_CURSOR_EPOCHS,
	renew: false,
};

export class PrecheckCursors {
	readonly #values: Pick<SharedValues, 'list' | 'publish'>;
	readonly #known = new Map<ActorId, Map<number, Cursor>>();
	readonly #unpublished = new Set<ActorId>();
	readonly #publishedAt = new Map<ActorId, number>();

	constructor(values: Pick<SharedValues, 'list' | 'publish'>) {
		this.#values = values;
	}

	/** The newest cursors of all chain nodes, by deadline. */
	of(miner: ActorId): ReadonlyMap<number, Cursor> {
		const known = this.#known.get(miner) ?? new Map<number, Cursor>();
		this.#known.set(miner, known);
		for (const { subject, value } of this.#values.list(CURSORS)) {
			for (const cursor of subject === String(miner) ? value : []) {
				if (cursor.pass.at > (known.get(cursor.deadline)?.pass.at ?? -1)) known.set(cursor.deadline, cursor);
			}
		}
		return known;
	}

	set(miner: ActorId, cursor: Cursor): void {
		this.#known.set(miner, (this.#known.get(miner) ?? new Map<number, Cursor>()).set(cursor.deadline, cursor));
		this.#unpublished.add(miner);
	}

	/** Sends this node's progress, unless it has just done so. */
	publish({ miner, head }: MinerState): void {
		const epochs = head.height - (this.#publishedAt.get(miner) ?? Number.NEGATIVE_INFINITY);
		if (epochs < PRECHECK_PUBLISH_EPOCHS || !this.#unpublished.delete(miner)) return;
		this.#publishedAt.set(miner, head.height);
		this.#values.publish(CURSORS, String(miner), [...this.of(miner).values()]);
	}

	/** Undefined if nothing was checked lately, as with pre-checks off. */
	coverage(state: MinerState): PrecheckCoverage | undefined {
		const cursors = this.of(state.miner);
		// Two passes of a deadline can be this far apart, because a pass may fall anywhere in the lead time.
		const epochs = state.current.provingPeriod + limits.precheckLeadEpochs;
		const isRecent = (pass: Pass | null): pass is Pass => pass !== null && state.head.height - pass.at <= epochs;
		if (!cursors.values().some(({ pass }) => isRecent(pass))) return undefined;
		let [checked, behind] = [0, 0];
		for (const deadline of state.deadlines) {
			const cursor = cursors.get(deadline.index);
			if (cursor === undefined) continue;
			const { pass, before, cuts } = cursor;
			const live = liveSectors(deadline);
			// A pass starts where the last one ended, so they overlap only after reaching every sector.
			const reached = [pass, before].filter(isRecent).reduce((sum, one) => sum + one.checked, 0);
			checked += Math.min(live, reached);
			// One unfinished pass is normal after a start or an outage.
			if (pass.whole || cuts + Number(isCut(pass, deadline, state)) < 2) continue;
			behind += Math.max(0, live - Math.max(pass.checked, before?.checked ?? 0));
		}
		return { checked, behind, epochs };
	}
}

export function liveSectors({ partitions }: DeadlineSectors): number {
	return partitions.reduce((sum, { live }) => sum + live.size, 0);
}

/** Whether the deadline's challenge came before the pass was whole. */
export function isCut({ at, whole }: Pass, { challenge }: DeadlineSectors, { head, current }: MinerState): boolean {
	return !whole && at < (head.height >= challenge ? challenge : challenge - current.provingPeriod);
}
