/** Selects the published files that a node needs: parameters to prove, and verifying keys to verify. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
	FIRST_WINDOW_TYPE,
	type ParameterFile,
	parameterFiles,
	SECTOR_SIZES,
	type SectorSizeName,
} from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import { type Config, provesBlocks } from '../../base/config/config.ts';

/** Command-line choices, which override the config. */
export interface NamedParameters {
	readonly sizes?: readonly SectorSizeName[] | undefined;
	readonly kinds?: readonly ('window' | 'winning')[] | undefined;
	/** True for parameters and verifying keys, false for the keys alone. */
	readonly proves?: boolean | undefined;
}

/** Used when neither the config nor the caller gives a sector size. */
const DEFAULT_SIZE: SectorSizeName = '32GiB';

/**
 * The sector sizes come from the command line, or else from the slots' `proof_types`, or else from
 * `proofs.sector_sizes`. WinningPoSt has the same sizes, unless [winning] lists its own types.
 *
 * Example: a built-in slot proves 32 GiB and an external prover 64 GiB. The node needs both verifying keys, but only
 * the parameters for 32 GiB.
 */
export function wantedParameters(
	config: Partial<Config>,
	{ sizes, kinds = config.winning === undefined ? ['window'] : ['window', 'winning'], proves }: NamedParameters,
): readonly ParameterFile[] {
	const { prover, winning, proofs } = config;
	const { slots = [], external = [] } = prover ?? {};
	const defaultSizes = proofs?.sectorSizes ?? [DEFAULT_SIZE];
	/** Only built-in slots need parameters. An external prover has its own, so the node needs only the verifying key. */
	const builtInTypes = new Set(
		slots.flatMap(({ proofTypes }) => proofTypes ?? typesOf('window', sizes ?? defaultSizes)),
	);
	const externalTypes = external.flatMap(({ proofTypes }) => proofTypes ?? []);
	const slotTypes = [...builtInTypes, ...externalTypes];
	const configured = slotTypes.length > 0 ? slotTypes : typesOf('window', defaultSizes);
	const windowTypes = sizes === undefined ? configured : typesOf('window', sizes);
	const winningTypes =
		sizes === undefined ? (winning?.proofTypes ?? windowTypes.map(winningTypeOf)) : typesOf('winning', sizes);

	const windows = kinds.includes('window') ? windowTypes : [];
	const winnings = kinds.includes('winning') ? winningTypes : [];
	const isProvenHere = (type: PoStProofType): boolean => {
		if (!windows.includes(type)) return prover !== undefined || provesBlocks(config);
		// A requested size that the config does not mention is assumed to be for the built-in slots.
		return builtInTypes.has(type) || (slots.length > 0 && !externalTypes.includes(type));
	};
	return [...new Set([...windows, ...winnings])].flatMap((type) =>
		parameterFiles([type], proves ?? isProvenHere(type)),
	);
}

/** It does not hash the existing files, which would delay every start by minutes. */
export function missingParameters(config: Config): readonly ParameterFile[] {
	const { params, testParameters: folder = params } = config.proofs;
	return wantedParameters(config, {}).filter(({ name }) => !existsSync(join(folder, name)));
}

/** Filecoin numbers its proof types by sector size: 0 to 4 for WinningPoSt, and 10 to 14 for WindowPoSt. */
function typesOf(kind: 'window' | 'winning', sizes: readonly SectorSizeName[]): readonly PoStProofType[] {
	return sizes.map((size) => SECTOR_SIZES.indexOf(size) + (kind === 'window' ? FIRST_WINDOW_TYPE : 0));
}

/** The WinningPoSt type for the same sector size. */
function winningTypeOf(windowType: PoStProofType): PoStProofType {
	return windowType - FIRST_WINDOW_TYPE;
}
