import type { ProofEstimate } from '../../codec/mesh/record.ts';
import type { WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { PoStProofType } from '../../domain/proofs/proof.ts';
import type { CoreConfig, SlotOut, SlotState } from '../api.ts';
import type { DeadlinesState } from '../deadlines/index.ts';
import type { ExtensionsState } from '../extensions/index.ts';
import type { MembershipState } from '../membership/index.ts';
import { type Runtime, SortedMap } from '../runtime/index.ts';
import type { SectorsState } from '../sectors/index.ts';

/** The times of this node's proofs in any ordinary slot, oldest first. They stand in while no slot is timed. */
export interface Durations {
	readonly known: readonly number[];
	readonly estimate: ProofEstimate;
}

export interface Slots {
	/** The slots in service, in order of preference, without the reserve slots. */
	names: readonly string[];
	/** The reserve slots in service. */
	reserves: readonly string[];
	/** The slots out of service, where the reason is known. */
	out: readonly SlotOut[];
	/** No slot returns to service. Running proofs continue. */
	draining: boolean;
	readonly busy: SortedMap<string, WorkId>;
	/** What the supervisors have reported, by main slot. The core reads these states and never changes them. */
	readonly states: SortedMap<string, { readonly state: SlotState; readonly failures: number }>;
	/** A slot has been failing, so some proof type may never be timed. */
	measureFailed: boolean;
	/** Proof times by `slot/proof type`. */
	readonly times: SortedMap<string, ProofEstimate>;
	/** How long the latest proof had run, if it was overdue and never finished. It has the same keys. */
	readonly unfinished: SortedMap<string, number>;
}

export interface SlotsState {
	readonly slots: Slots;
	readonly durations: SortedMap<PoStProofType, Durations>;
}

/** Everything that this module can see. It changes a lower module's state only through that module's functions. */
type SlotsContext = Runtime &
	Pick<MembershipState, 'roster' | 'peers'> &
	Pick<ExtensionsState, 'extensions'> &
	Pick<DeadlinesState, 'manifests'> &
	Pick<SectorsState, 'holdings'> &
	SlotsState;

/** The part of the context that one function needs. */
export type Uses<K extends keyof SlotsContext> = Runtime & Pick<SlotsContext, K>;

export function isReserve({ reserveSlots = [] }: CoreConfig, slot: string): boolean {
	return reserveSlots.includes(slot);
}

export function splitReserves(config: CoreConfig, slots: readonly string[]): Pick<Slots, 'names' | 'reserves'> {
	return {
		names: slots.filter((slot) => !isReserve(config, slot)).slice(0, limits.slots),
		reserves: slots.filter((slot) => isReserve(config, slot)).slice(0, limits.slots),
	};
}

export function createSlotsState(config: CoreConfig): SlotsState {
	return {
		slots: {
			...splitReserves(config, config.slots),
			out: [],
			draining: false,
			busy: new SortedMap(),
			states: new SortedMap(),
			measureFailed: false,
			times: new SortedMap(),
			unfinished: new SortedMap(),
		},
		durations: new SortedMap(),
	};
}
