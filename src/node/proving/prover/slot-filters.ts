/** Decides which jobs each slot accepts, from the config and the installed keys and parameters. */
import type { SlotFilter } from '../../../core/api.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { circuitName } from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import type { Config } from '../../base/config/config.ts';
import { slotName } from '../workers/builtin-provers.ts';
import { externalSlotNames } from '../workers/external-provers.ts';

type ProofTypes = readonly PoStProofType[];

export interface ProvableTypes {
	/** WindowPoSt types with installed parameters. */
	readonly own: ProofTypes;
	/** WindowPoSt types with an accepted verifying key. External provers need only these. */
	readonly verifiable: ProofTypes;
}

export interface SlotPlan {
	readonly slotFilters: readonly SlotFilter[];
	/** Everything that some slot proves, ascending. */
	readonly proofTypes: ProofTypes;
}

/** What the config restricts a slot to. An absent list allows everything. */
interface SlotEntry {
	readonly proofTypes?: ProofTypes | undefined;
	readonly miners?: readonly ActorId[] | undefined;
}

/** Throws `prover-no-key` if a slot is configured for a type whose files are missing. */
export function planSlots({ prover }: Pick<Config, 'prover'>, { own, verifiable }: ProvableTypes): SlotPlan {
	const filters: SlotFilter[] = [];
	const add = (slots: readonly string[], entry: SlotEntry, installed: ProofTypes, readsOwnStorage: boolean): void => {
		for (const type of entry.proofTypes ?? []) if (!installed.includes(type)) throw missingFiles(slots, type);
		const proofTypes = entry.proofTypes ?? installed;
		for (const slot of slots) filters.push({ slot, proofTypes, miners: entry.miners ?? null, readsOwnStorage });
	};
	for (const [index, entry] of (prover?.slots ?? []).entries()) add([slotName(entry, index)], entry, own, false);
	for (const [index, entry] of (prover?.external ?? []).entries()) {
		add(externalSlotNames(entry, index), entry, verifiable, entry.protocol === 'damocles');
	}
	const proofTypes = [...new Set(filters.flatMap((filter) => filter.proofTypes ?? []))].sort((a, b) => a - b);
	return { slotFilters: filters.filter((filter) => restricts(filter, proofTypes)), proofTypes };
}

/** A slot that takes everything needs no filter. */
function restricts({ proofTypes, miners, readsOwnStorage }: SlotFilter, all: ProofTypes): boolean {
	return miners !== null || readsOwnStorage || (proofTypes?.length ?? all.length) < all.length;
}

/** Whether a slot can prove a synthetic sector of this type. A slot that reads sector files cannot. */
export function takesSamples(filters: readonly SlotFilter[], slot: string, proofType: PoStProofType): boolean {
	const filter = filters.find((known) => known.slot === slot);
	if (filter === undefined) return true;
	return !filter.readsOwnStorage && (filter.proofTypes?.includes(proofType) ?? true);
}

function missingFiles([slot = '']: readonly string[], type: PoStProofType): PosterError {
	return new PosterError(
		'prover-no-key',
		`the slot ${slot} is configured for ${circuitName(type)}, but the parameter files are missing`,
		{
			advice:
				'Run `poster-node params fetch`. A built-in slot needs the parameters and the verifying key. An external prover needs only the key.',
			meta: { slot, proofType: type },
		},
	);
}
