/** Runs the trials of engines and the self-tests of withdrawn slots in the idle time of the configured slots. */
import { limits } from '../../../domain/limits.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import type { Needs } from '../../base/node-base.ts';
import { slotName } from '../workers/builtin-provers.ts';
import { externalSlotNames } from '../workers/external-provers.ts';
import type { Workers } from '../workers/workers.ts';
import { IdleSlot, type IdleSlotParts } from './idle-slot.ts';

interface TrialParts extends IdleSlotParts, Needs<'config' | 'tasks'> {
	readonly workers: Pick<Workers, 'sample' | 'slots'>;
	readonly proofTypes: readonly PoStProofType[];
	readonly needsTest: (slot: string, proofType: PoStProofType) => boolean;
}

/** Returns the slots, which the rehearsal also uses. These proofs run even if the rehearsal is turned off. */
export function startEngineTrials(parts: TrialParts): readonly IdleSlot[] {
	const slots = idleSlots(parts);
	const pauseMs = (): number => Math.min(parts.core.shortEpochMs(), limits.rehearsalPatienceMs);
	parts.tasks.every('engine-trials', pauseMs, async (signal) => {
		for (const idle of slots) {
			await idle.tryEngine(signal);
			await idle.testItself(parts.needsTest(idle.slot.name, idle.proofType), signal);
		}
	});
	return slots;
}

/** A GPU's spare slot is left out, because it shares the worker and the device of the main slot. */
function idleSlots(parts: TrialParts): readonly IdleSlot[] {
	const {
		config: { prover },
		slotFilters,
		proofTypes,
		workers,
	} = parts;
	const own = (prover?.slots ?? []).map((slot, index) => ({
		name: slotName(slot, index),
		program: slot.worker?.[0],
		sharesGpu: slot.lockDir !== undefined,
		isReserve: slot.reserve,
	}));
	const external = (prover?.external ?? []).flatMap((entry, index) =>
		externalSlotNames(entry, index).map((name) => ({ name, program: entry.bin, sharesGpu: false })),
	);
	const started = own.filter(({ name, isReserve }) => !isReserve || workers.slots.some((slot) => slot.name === name));
	return [...started, ...external].flatMap((slot) => {
		const types = slotFilters.find((filter) => filter.slot === slot.name)?.proofTypes ?? proofTypes;
		return types.map((type) => new IdleSlot(parts, slot, type));
	});
}
