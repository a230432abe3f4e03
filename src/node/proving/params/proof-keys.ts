/**
 * Finds out at a node's start which proof types it can handle. To verify a type, the parameter folder must have a
 * verifying key (`.vk`) that the worker accepts. To prove it in a built-in slot, it must also have the parameters
 * (`.params`). `readProofKeys` does this for WindowPoSt, and `readWinningTypes` for WinningPoSt.
 */

import { join } from 'node:path';
import { sha256Hex } from '../../../codec/mesh/work-id.ts';
import type { SlotFilter } from '../../../core/api.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { Hex32 } from '../../../domain/ids.ts';
import { circuitName } from '../../../domain/proofs/parameters.ts';
import { isWindowProofType, type PoStProofType } from '../../../domain/proofs/proof.ts';
import { checkParameterLayout } from '../../../io/params/inspect.ts';
import { mounts } from '../../../mounts/index.ts';
import type { Log } from '../../../ports/log.ts';
import type { Verifier, VerifyingKey } from '../../../ports/verifier.ts';
import { type Config, impliesWinning, isWinningOnly, provesBlocks } from '../../base/config/config.ts';
import { planSlots } from '../prover/slot-filters.ts';

export interface ProofKeys {
	/** SHA-256 over the sorted digests of the WindowPoSt verifying keys. Null if there are none. */
	readonly keysHash: Hex32 | null;
	/** WindowPoSt types that at least one slot can prove. Empty without the prover role. */
	readonly proofTypes: readonly PoStProofType[];
	readonly slotFilters: readonly SlotFilter[];
}

export const NO_KEYS: ProofKeys = { keysHash: null, proofTypes: [], slotFilters: [] };

/**
 * Rejects with `config-params` if the folder is unreadable, and with `prover-no-params` or `prover-no-key` if a slot
 * lacks its files.
 */
export async function readProofKeys({ proofs, prover }: Config, verifier: Verifier, log: Log): Promise<ProofKeys> {
	const [folder, option] =
		proofs.testParameters === undefined ? [proofs.params, 'params'] : [proofs.testParameters, 'test_parameters'];
	await requireFolder(folder, option);
	const keys = await verifier.keys();
	// Members compare this hash. It excludes WinningPoSt keys, which only some members have.
	const windowKeys = keys.filter(({ proofType }) => isWindowProofType(proofType));
	const digests = windowKeys.map(({ sha256 }) => sha256).sort();
	const keysHash = windowKeys.length === 0 ? null : sha256Hex(Buffer.from(digests.join(''), 'hex'));
	const hasSlots = prover !== undefined && prover.slots.length > 0;
	const provable = hasSlots ? await provableTypes(folder, option, windowKeys, log) : [];
	const verifiable = windowKeys.map(({ proofType }) => proofType);
	return { keysHash, ...planSlots({ prover }, { own: provable, verifiable }) };
}

/** The WinningPoSt types that a node supports. */
export interface WinningTypes {
	/** Configured types whose parameters are present. Empty without a WinningPoSt slot. */
	readonly provable: readonly PoStProofType[];
	/** Types with an accepted verifying key. */
	readonly verifiable: readonly PoStProofType[];
}

/**
 * Rejects with `winning-no-key` if there is no verifying key, and with `winning-no-params` if a configured type lacks
 * parameters. An adapter that implies [winning] raises an alarm for a missing key instead.
 */
export async function readWinningTypes(config: Config, verifier: Verifier, log: Log): Promise<WinningTypes> {
	const { proofs, prover, winning } = config;
	const folder = proofs.testParameters ?? proofs.params;
	const keys = (await verifier.keys()).filter(({ proofType }) => !isWindowProofType(proofType));
	if (keys.length === 0 && !impliesWinning(config)) {
		throw new PosterError('winning-no-key', `${folder} has no accepted WinningPoSt verifying key`, {
			advice: 'Run `poster-node params fetch --kind winning`, or remove [winning] on this machine.',
			meta: { folder },
		});
	}
	const present = provesBlocks(config) ? await withParameters(folder, keys, log) : [];
	const wanted = winning?.proofTypes ?? present;
	const missing = prover === undefined ? undefined : wanted.find((type) => !present.includes(type));
	if (missing !== undefined) {
		throw new PosterError('winning-no-params', `${folder} has no parameters for ${circuitName(missing)}`, {
			advice: 'Run `poster-node params fetch --kind winning`, or remove the type from [winning] proof_types.',
			meta: { folder, proofType: missing },
		});
	}
	if (present.length === 0 && isWinningOnly({ prover })) {
		throw new PosterError(
			'winning-no-params',
			`${folder} has no WinningPoSt parameters, and this prover has no slots`,
			{
				advice: 'Run `poster-node params fetch --kind winning`, or remove [prover] on this machine.',
				meta: { folder },
			},
		);
	}
	return {
		provable: present.filter((type) => wanted.includes(type)),
		verifiable: keys.map(({ proofType }) => proofType).sort((a, b) => a - b),
	};
}

/** The worker would also fail on this folder, but its error cannot name the config key. */
async function requireFolder(folder: string, option: string): Promise<void> {
	try {
		await mounts.readdir(folder);
	} catch (error) {
		const { code } = error as NodeJS.ErrnoException;
		const what = code === 'ENOENT' ? 'does not exist' : `cannot be read (${code})`;
		throw new PosterError('config-params', `the proof parameter folder ${folder} ${what}`, {
			cause: error,
			advice: `Set [proofs] ${option} to the right folder. \`poster-node params fetch\` downloads the published files.`,
			meta: { folder },
		});
	}
}

async function provableTypes(
	folder: string,
	option: string,
	keys: readonly VerifyingKey[],
	log: Log,
): Promise<readonly PoStProofType[]> {
	const types = await withParameters(folder, keys, log);
	if (types.length > 0) return types;
	throw new PosterError(
		'prover-no-params',
		`${folder} has no complete WindowPoSt parameters with an accepted verifying key`,
		{
			advice: `Set [proofs] ${option} to the right folder, or remove [prover] on this machine.`,
			meta: { folder },
		},
	);
}

/**
 * Returns the proof types that have usable parameters, in ascending order. A truncated or mismatched file is logged at
 * startup, before a deadline needs it, and disables only its own type.
 */
async function withParameters(
	folder: string,
	keys: readonly VerifyingKey[],
	log: Log,
): Promise<readonly PoStProofType[]> {
	const types: PoStProofType[] = [];
	for (const { name, proofType } of keys) {
		try {
			await checkParameterLayout(join(folder, name.replace(/\.vk$/, '.params')), join(folder, name));
			types.push(proofType);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			if (error.code === 'params-missing') continue;
			// A failing disk or mount may recover before the first deadline opens.
			const isTransient = error.code === 'params-io';
			if (isTransient) types.push(proofType);
			const problem = isTransient ? 'cannot be read now' : 'is invalid, so this node will not prove its sector size';
			log.error({ error, code: error.code, proofType }, `a parameter file ${problem}`);
		}
	}
	return types.sort((a, b) => a - b);
}
