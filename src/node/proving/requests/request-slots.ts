/**
 * Counts the mesh's slots that take requests. Provers advertise theirs, because a heartbeat record shows neither the
 * WinningPoSt slot, nor slot filters, nor whether its author is newer than release 0.1.
 */
import { z } from 'zod';
import type { CoreReader } from '../../../core/reader.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';

/** The longest proof time at which a reserve slot is offered to callers: Lotus's 79 epochs, less 8 and the wait. */
const RESERVE_REQUEST_MS = 2_100_000;

/** `miners` is null for every miner. */
const slot = z.object({ proofTypes: z.array(z.int()).readonly(), miners: z.array(z.int()).readonly().nullable() });
export type AdvertisedSlot = z.infer<typeof slot>;

const SLOTS: ValueType<AdvertisedSlot[]> = {
	name: 'request-slots',
	schema: z.array(slot).max(limits.slots),
	epochs: limits.retentionEpochs,
	renew: true,
};

export class RequestSlots {
	readonly #core: CoreReader;
	readonly #values: SharedValues;

	constructor(core: CoreReader, values: SharedValues) {
		this.#core = core;
		this.#values = values;
	}

	/** Publishes this node's slots in service if they have changed. */
	advertise(winning: AdvertisedSlot | undefined): void {
		this.#values.publish(SLOTS, 'window', this.#windowSlots().slice(0, limits.slots));
		this.#values.publish(SLOTS, 'winning', winning === undefined ? [] : [winning]);
	}

	/**
	 * Reserve slots stand in while no other slot of this node is in service, for the types that they can prove within
	 * the time of a request. Otherwise the caller is better off with its own prover.
	 */
	#windowSlots(): readonly AdvertisedSlot[] {
		const slots = this.#core.slots();
		if (slots.length > 0) return slots;
		return this.#core.reserveSlots().flatMap(({ miners, times }) => {
			const proofTypes = times.filter(({ p95Ms }) => p95Ms <= RESERVE_REQUEST_MS).map(({ proofType }) => proofType);
			return proofTypes.length === 0 ? [] : { miners, proofTypes };
		});
	}

	/** Counts the slots that accept the miner and any of the proof types. */
	count(kind: 'window' | 'winning', types: readonly PoStProofType[], miner?: ActorId): number {
		const accepts = ({ proofTypes, miners }: AdvertisedSlot): boolean =>
			proofTypes.some((type) => types.includes(type)) && (miner === undefined || (miners?.includes(miner) ?? true));
		const provers = this.#core.members('prover', miner).filter(({ isUp, isReachable }) => isUp && isReachable);
		const allowed = new Map(provers.map(({ id, slots }) => [id, slots]));
		return this.#values
			.list(SLOTS)
			.filter(({ subject }) => subject === kind)
			.reduce((sum, { author, value }) => sum + Math.min(value.filter(accepts).length, allowed.get(author) ?? 0), 0);
	}
}
