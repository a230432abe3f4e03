/**
 * The pre-check (precheck.ts) reads a deadline's sectors in batches ahead of its challenge, to find damage early. A
 * "pass" is one round through the deadline's live sectors, and a cursor says how far it has come. The cursors are
 * shared with the other members, so they survive a restart, and another chain node can continue from them.
 *
 * Invariant: a shared cursor replaces the known one only if its last batch is from a later epoch.
 *
 * Example: chain node a checks 600 of the 2,000 sectors in deadline 5, publishes its cursor and dies. Chain node b
 * takes over at position 600, and the pass is complete after 1,400 more sectors.
 */
import { z } from 'zod';
import type { ActorId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import { count, list } from '../../../../base/messaging/bounds.ts';
import { expiringValue, type SharedValues } from '../../../../base/messaging/shared-values.ts';
import type { DeadlineSectors, MinerState, PrecheckCoverage } from '../api.ts';

/** The cursors are shared at most this often, which is the progress that a restart can lose. */
const PRECHECK_PUBLISH_EPOCHS = 2;
/** Lifetime of the shared cursors: two days, so that they outlast a day without a chain node. */
const PRECHECK_CURSOR_EPOCHS = 5760;

const Pass = z.object({
	/** The epoch of its last batch. */
	at: z.int32(),
	/** The number of sectors that it has checked so far, whether they were good or bad. */
	checked: count,
	/** It has reached every sector. */
	whole: z.boolean(),
});
type Pass = z.infer<typeof Pass>;

const Cursor = z.object({
	deadline: count,
	/** The position of the next sector among the deadline's live sectors. It wraps around. */
	next: count,
	/** The current pass, or the last one if none is under way. Each batch updates it. */
	pass: Pass,
	/** The pass before `pass`, or null if there was none. */
	before: Pass.nullable(),
	/** How many passes in a row before `pass` were interrupted by the challenge. */
	cuts: count,
});
export type Cursor = z.infer<typeof Cursor>;

/** The subject is the miner's actor id. */
const CURSORS = expiringValue(
	'precheck',
	PRECHECK_CURSOR_EPOCHS,
	list(Cursor, limits.queryItems) as z.ZodType<Cursor[]>,
);

export class PrecheckCursors {
	readonly #values: Pick<SharedValues, 'list' | 'publish'>;
	/** The newest cursors by miner and deadline. `set` adds this node's, and `of` merges the shared ones. */
	readonly #cursors = new Map<ActorId, Map<number, Cursor>>();
	/** The miners whose cursors this node has advanced since it last published them. */
	readonly #unpublished = new Set<ActorId>();
	/** The epoch at which this node last published each miner's cursors. */
	readonly #publishedAt = new Map<ActorId, number>();

	constructor(values: Pick<SharedValues, 'list' | 'publish'>) {
		this.#values = values;
	}

	/** The newest cursors of all chain nodes, by deadline. */
	of(miner: ActorId): ReadonlyMap<number, Cursor> {
		const byDeadline = this.#cursors.getOrInsert(miner, new Map());
		for (const { subject, value } of this.#values.list(CURSORS)) {
			for (const cursor of subject === String(miner) ? value : []) {
				if (cursor.pass.at > (byDeadline.get(cursor.deadline)?.pass.at ?? -1)) byDeadline.set(cursor.deadline, cursor);
			}
		}
		return byDeadline;
	}

	set(miner: ActorId, cursor: Cursor): void {
		this.#cursors.getOrInsert(miner, new Map()).set(cursor.deadline, cursor);
		this.#unpublished.add(miner);
	}

	/** Sends this node's progress, unless it has just done so. */
	publish({ miner, head }: MinerState): void {
		const epochs = head.height - (this.#publishedAt.get(miner) ?? Number.NEGATIVE_INFINITY);
		if (epochs < PRECHECK_PUBLISH_EPOCHS) return;
		const hasProgress = this.#unpublished.delete(miner);
		if (!hasProgress) return;
		this.#publishedAt.set(miner, head.height);
		this.#values.publish(CURSORS, String(miner), [...this.of(miner).values()]);
	}

	/** How many sectors the recent passes have reached. Undefined if there were none, as when pre-checks are off. */
	coverage(state: MinerState): PrecheckCoverage | undefined {
		const cursors = this.of(state.miner);
		// A pass may fall anywhere in the `precheckLeadEpochs` before a challenge, so two passes can be this far apart.
		const epochs = state.current.provingPeriod + limits.precheckLeadEpochs;
		const isRecent = (pass: Pass | null): pass is Pass => pass !== null && state.head.height - pass.at <= epochs;
		if (!cursors.values().some(({ pass }) => isRecent(pass))) return undefined;
		let checked = 0;
		let behind = 0;
		for (const deadline of state.deadlines) {
			const cursor = cursors.get(deadline.index);
			if (cursor === undefined) continue;
			const { pass, before, cuts } = cursor;
			const live = liveSectors(deadline);
			// A pass starts where the last one ended, so they overlap only after reaching every sector.
			const reached = [pass, before].filter(isRecent).reduce((sum, one) => sum + one.checked, 0);
			checked += Math.min(live, reached);
			if (pass.whole) continue;
			// One interrupted pass is normal after a start or an outage, so a deadline is behind only after two in a row.
			const interruptions = cuts + Number(isInterrupted(pass, deadline, state));
			if (interruptions < 2) continue;
			behind += Math.max(0, live - Math.max(pass.checked, before?.checked ?? 0));
		}
		return { checked, behind, epochs };
	}
}

export function liveSectors({ partitions }: DeadlineSectors): number {
	return partitions.reduce((sum, { live }) => sum + live.size, 0);
}

/** Whether the deadline's challenge came before the pass had reached every sector. */
export function isInterrupted(
	{ at, whole }: Pass,
	{ challenge }: DeadlineSectors,
	{ head, current }: MinerState,
): boolean {
	if (whole) return false;
	const lastChallenge = head.height >= challenge ? challenge : challenge - current.provingPeriod;
	return at < lastChallenge;
}
