/**
 * Counts the mesh's slots that take requests. Provers advertise theirs, because a heartbeat record shows neither the
 * WinningPoSt slot, nor slot filters, nor whether its author is newer than release 0.1.
 */
import { z } from 'zod';
import { hasRole, isReachable } from '../../../core/membership/index.ts';
import type { State } from '../../../core/poster.ts';
import { inspect } from '../../../core/runtime/index.ts';
import type { ActorId, NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';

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
	readonly #state: State;
	readonly #values: SharedValues;
	readonly #clock: Clock;

	constructor(state: State, values: SharedValues, clock: Clock) {
		this.#state = state;
		this.#values = values;
		this.#clock = clock;
	}

	/** Publishes this node's slots in service if they have changed. */
	advertise(winning: AdvertisedSlot | undefined): void {
		const { config, slots } = this.#state;
		const window = slots.names.map((name) => {
			const filter = config.slotFilters.find((each) => each.slot === name);
			return { proofTypes: filter?.proofTypes ?? config.proofTypes, miners: filter?.miners ?? null };
		});
		this.#values.publish(SLOTS, 'window', window.slice(0, limits.slots));
		this.#values.publish(SLOTS, 'winning', winning === undefined ? [] : [winning]);
	}

	/** Counts the slots that accept the miner and any of the proof types. */
	count(kind: 'window' | 'winning', types: readonly PoStProofType[], miner?: ActorId): number {
		const accepts = ({ proofTypes, miners }: AdvertisedSlot): boolean =>
			proofTypes.some((type) => types.includes(type)) && (miner === undefined || (miners?.includes(miner) ?? true));
		return this.#values
			.list(SLOTS)
			.filter(({ author, subject }) => subject === kind && this.#isInService(author, miner))
			.reduce(
				(sum, { author, value }) =>
					sum + Math.min(value.filter(accepts).length, this.#state.roster.byId.get(author)?.slots ?? 0),
				0,
			);
	}

	#isInService(id: NodeId, miner: ActorId | undefined): boolean {
		const state = this.#state;
		const isUp = inspect(state, this.#clock.now(), () => isReachable(state, id)) && state.peers.get(id)?.dead !== true;
		return isUp && hasRole(state, id, 'prover', miner);
	}
}
