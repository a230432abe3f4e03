/**
 * Keeps one note per miner across restarts, for alarms that the node could not find again at once.
 *
 * Invariant: `list` shows every earlier `set` of this run, although the store applies a write only a step later.
 *
 * Example: a note says that Curio requested nothing for deadline 7 of f01000. The node restarts after that deadline
 * has closed. `list` loads the note from the store, so the alarm is raised again.
 */
import { isDeepStrictEqual } from 'node:util';
import type { z } from 'zod';
import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { renewedValue, type ValueType } from '../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../base/node-base.ts';

/** Each note is stored as a shared value whose subject is the miner's actor id. */
export function noteType<T>(name: string, schema: z.ZodType<T>): ValueType<T> {
	return renewedValue(name, limits.incidentEpochs, schema);
}

/** This node's own notes. */
export class MinerNotes<T> {
	readonly #node: Needs<'core' | 'values'>;
	readonly #type: ValueType<T>;
	/**
	 * The notes that this run has set or loaded. A deleted note stays as null, so that `list` does not load its stored
	 * value again before the deletion is applied.
	 */
	readonly #known = new Map<ActorId, T | null>();

	constructor(node: Needs<'core' | 'values'>, type: ValueType<T>) {
		this.#node = node;
		this.#type = type;
	}

	list(): ReadonlyMap<ActorId, T> {
		const { core, values } = this.#node;
		for (const { author, subject, value } of values.list(this.#type)) {
			if (author !== core.self) continue;
			const miner = actorId(Number(subject));
			if (!this.#known.has(miner)) this.set(miner, value);
		}
		return new Map(this.#known.entries().flatMap(([miner, one]) => (one ? [[miner, one] as const] : [])));
	}

	keepOnly(miners: readonly ActorId[]): void {
		for (const miner of this.list().keys()) if (!miners.includes(miner)) this.set(miner, null);
	}

	/** Null deletes the note. */
	set(miner: ActorId, note: T | null): void {
		if (isDeepStrictEqual(note, this.#known.get(miner) ?? null)) return;
		this.#known.set(miner, note);
		if (note === null) this.#node.values.retract(this.#type, `${miner}`);
		else this.#node.values.publish(this.#type, `${miner}`, note);
	}
}
