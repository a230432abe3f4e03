/** What this node has found out about each miner, and must still know after a restart. */
import { isDeepStrictEqual } from 'node:util';
import type { z } from 'zod';
import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { ValueType } from '../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../base/node-base.ts';

/** Each note is stored as a shared value whose subject is the miner's actor id. Only its author reads it. */
export class MinerNotes<T> {
	readonly #node: Needs<'core' | 'values'>;
	readonly #type: ValueType<T>;
	/** Null for a deleted note. The stored values follow a step later. */
	readonly #known = new Map<ActorId, T | null>();

	constructor(node: Needs<'core' | 'values'>, name: string, schema: z.ZodType<T>) {
		this.#node = node;
		this.#type = { name, schema, epochs: limits.incidentEpochs, renew: true };
	}

	list(): ReadonlyMap<ActorId, T> {
		const { core, values } = this.#node;
		for (const { author, subject, value } of values.list(this.#type)) {
			const miner = author === core.self ? actorId(Number(subject)) : undefined;
			if (miner !== undefined && !this.#known.has(miner)) this.set(miner, value);
		}
		return new Map(this.#known.entries().flatMap(([miner, one]) => (one ? [[miner, one] as const] : [])));
	}

	set(miner: ActorId, note: T | null): void {
		if (isDeepStrictEqual(note, this.#known.get(miner) ?? null)) return;
		this.#known.set(miner, note);
		if (note === null) this.#node.values.retract(this.#type, `${miner}`);
		else this.#node.values.publish(this.#type, `${miner}`, note);
	}
}
