/** Checks the parameters and the memory of a node whose workers have started. */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { circuitName, sectorSizeOf } from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import type { VerifyingKey } from '../../../ports/verifier.ts';
import { minersText } from '../../../text/lists.ts';
import type { Config } from '../../base/config/config.ts';
import type { ProofKeys, WinningTypes } from '../../proving/params/proof-keys.ts';
import { reserveSlotNames } from '../../proving/workers/builtin-provers.ts';
import { verifies } from '../../proving/workers/native-command.ts';
import type { Workers } from '../../proving/workers/workers.ts';
import { type Findings, fail, ok, warn } from './finding.ts';

export interface StartedWorkers extends Pick<ProofKeys, 'proofTypes'> {
	readonly workers: Pick<Workers, 'slots' | 'builtIn' | 'probes' | 'cardOf'>;
	readonly keys: readonly VerifyingKey[];
	readonly winningTypes: WinningTypes | undefined;
}

/** `needed` has the WindowPoSt type of each miner that this node serves. */
export function* checkParameters(
	config: Config,
	{ keys, proofTypes, winningTypes }: StartedWorkers,
	needed: ReadonlyMap<ActorId, PoStProofType>,
): Findings {
	if (!verifies(config)) return;
	const folder = config.proofs.testParameters ?? config.proofs.params;
	const verifiable = keys.map(({ proofType }) => proofType);
	const names = (types: readonly PoStProofType[]): string => types.map(circuitName).join(', ');
	const provable = [...(config.prover === undefined ? [] : proofTypes), ...(winningTypes?.provable ?? [])];
	const proves = provable.length > 0 ? `proves ${names(provable)}; ` : '';
	yield verifiable.length > 0
		? ok(`${proves}verifies ${names(verifiable)}`)
		: fail(`${folder} has no accepted verifying key`, 'Run `poster-node params fetch`.');
	// A slot without filters is meant to prove for every miner.
	const provesAll = config.prover?.slots.some(({ proofTypes, miners }) => !proofTypes && !miners?.length);
	for (const [type, entries] of Map.groupBy(needed, ([, type]) => type)) {
		const lacksParameters = provesAll && !proofTypes.includes(type);
		if (verifiable.includes(type) && !lacksParameters) continue;
		const miners = minersText(entries.map(([miner]) => minerAddress(miner)));
		yield fail(
			`${folder} lacks valid files for ${circuitName(type)}, the proof type of ${miners}`,
			`Run \`poster-node params fetch --size ${sectorSizeOf(type)}\`.`,
		);
	}
}

export function* checkMemory(config: Config, { workers }: StartedWorkers): Findings {
	if (config.prover === undefined) return;
	yield reserveSlotNames(config).every((reserve) => workers.slots.some(({ name }) => name === reserve))
		? ok('the slots fit in memory')
		: warn(
				'the reserve slot does not fit in memory, so a failed GPU has no stand-in here',
				'Add memory, raise [prover] memory_bytes, or remove the slot with reserve = true.',
			);
}
