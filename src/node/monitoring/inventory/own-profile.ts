/** Describes this node for its profile. */
import { availableParallelism, cpus } from 'node:os';
import type { State } from '../../../core/poster.ts';
import { filterOf } from '../../../core/slots/index.ts';
import { limits } from '../../../domain/limits.ts';
import type { ProverSlot } from '../../../ports/prover.ts';
import type { StartOptions } from '../../base/config/start-options.ts';
import { slotName } from '../../proving/workers/builtin-provers.ts';
import { thisMachine } from '../../proving/workers/resources.ts';
import type { Profile } from './profile.ts';

/** Reads the hardware once, and returns a function that builds the current profile. */
export async function ownProfile(
	{ config, version }: Pick<StartOptions, 'config' | 'version'>,
	state: State,
	slots: readonly ProverSlot[],
	startedWallMs: number,
): Promise<() => Profile> {
	const { memoryBytes } = await thisMachine();
	const cpu = { model: cpus()[0]?.model.trim().slice(0, limits.deviceChars) ?? '', cores: availableParallelism() };
	const submits = (config.submitter?.miners ?? []).map(({ miner }) => miner);
	const gpuSlots = new Map(
		(config.prover?.slots ?? []).flatMap((slot, index) =>
			slot.kind === 'gpu' ? [[slot.device ?? 0, slotName(slot, index)] as const] : [],
		),
	);
	const deviceOf = (slot: string): string | null =>
		state.slots.times.entries().find(([key]) => key.startsWith(`${slot}/`))?.[1].device || null;
	const describe = ({ name }: ProverSlot): Profile['slots'][number] => {
		const { miners = null, proofTypes = null } = filterOf(state, name) ?? {};
		return {
			device: deviceOf(name),
			miners: miners && [...miners],
			proofTypes: [...(proofTypes ?? state.config.proofTypes)],
		};
	};
	return () => ({
		version,
		startedWallMs,
		roles: [...state.config.roles],
		submits,
		cpu,
		memoryBytes,
		gpus: [...gpuSlots].map(([index, slot]) => deviceOf(slot) ?? `GPU ${index}`),
		slots: slots.filter(({ name, spareOf }) => spareOf === undefined && state.slots.names.includes(name)).map(describe),
		draining: state.slots.draining,
	});
}
