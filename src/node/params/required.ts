/** Which of the published parameter files a node needs: what its config makes it prove, and the keys of what it verifies. */
import {
	FIRST_WINDOW_TYPE,
	type ParameterFile,
	parameterFiles,
	SECTOR_SIZES,
	type SectorSizeName,
} from '../../domain/parameters.ts';
import type { PoStProofType } from '../../domain/proof.ts';
import type { Config } from '../config/config.ts';

/** What the caller names counts before what the config says. */
export interface NamedParameters {
	readonly sizes?: readonly SectorSizeName[] | undefined;
	/** Of both kinds if there are both. */
	readonly kinds?: readonly ('window' | 'winning')[] | undefined;
	readonly proves?: boolean | undefined;
}

/** Where nothing says which sectors a miner has. */
const USUAL_SIZE: SectorSizeName = '32GiB';

export function wantedParameters(
	{ prover, winning }: Pick<Config, 'prover' | 'winning'>,
	{ sizes, kinds = winning === undefined ? ['window'] : ['window', 'winning'], proves }: NamedParameters,
): readonly ParameterFile[] {
	const { slots = [], external = [] } = prover ?? {};
	/** Own slots read parameters; a prover of others has its own, and only its proofs are verified here. */
	const own = new Set(slots.flatMap(({ proofTypes }) => proofTypes ?? typesOf('window', sizes ?? [USUAL_SIZE])));
	const others = external.flatMap(({ proofTypes }) => proofTypes ?? []);
	const configured = own.size + others.length > 0 ? [...own, ...others] : typesOf('window', [USUAL_SIZE]);
	const windows = sizes === undefined ? configured : typesOf('window', sizes);
	const blocks = sizes === undefined ? (winning?.proofTypes ?? windows.map(blockOf)) : typesOf('winning', sizes);
	/** Whoever names a size that the config does not tell of is about to prove it. */
	const isProven = (type: PoStProofType): boolean => own.has(type) || (slots.length > 0 && !others.includes(type));
	return [
		...(kinds.includes('window') ? windows.map((type) => ({ type, isProven: isProven(type) })) : []),
		...(kinds.includes('winning') ? blocks.map((type) => ({ type, isProven: prover !== undefined })) : []),
	]
		.filter(({ type }, index, all) => all.findIndex((other) => other.type === type) === index)
		.flatMap(({ type, isProven: isNeeded }) => parameterFiles([type], proves ?? isNeeded));
}

function typesOf(kind: 'window' | 'winning', sizes: readonly SectorSizeName[]): readonly PoStProofType[] {
	return sizes.map((size) => SECTOR_SIZES.indexOf(size) + (kind === 'window' ? FIRST_WINDOW_TYPE : 0));
}

/** The winning type of the same sector size. */
function blockOf(windowType: PoStProofType): PoStProofType {
	return windowType - FIRST_WINDOW_TYPE;
}
