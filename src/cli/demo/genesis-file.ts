/** Parses a devnet's genesis file: miners, their sectors and policy overrides. */
import { z } from 'zod';
import type { GenesisMiner } from '../../devnet/genesis.ts';
import type { Policy } from '../../devnet/policy.ts';
import { PosterError } from '../../domain/errors.ts';
import { hex32 } from '../../domain/ids.ts';
import { parseEditedJson } from '../../input/json.ts';
import { readSmallFile } from '../../node/entry/home.ts';

/** Size of a genesis file: half a million entries of about 120 bytes. */
const DEVNET_GENESIS_BYTES = 64 * 1024 * 1024;

const SectorShape = z.strictObject({
	number: z.int().min(0),
	count: z.int().min(1).exactOptional(),
	commR: z
		.string()
		.regex(/^[0-9a-f]{64}$/, 'expected 64 hex digits')
		.transform(hex32),
	sealProof: z.int(),
	updated: z.boolean().exactOptional(),
	replicaEpoch: z.int().min(0).exactOptional(),
	deadline: z.int().min(0).exactOptional(),
	faulty: z.boolean().exactOptional(),
	expiration: z.int().min(0).exactOptional(),
});

const MinerShape = z.strictObject({
	id: z.int(),
	/** The RegisteredPoStProof for WindowPoSt. */
	proofType: z.int().min(10).max(14),
	partitionSectors: z.int().min(1).exactOptional(),
	periodOffset: z.int().min(0).exactOptional(),
	workerKeyType: z.enum(['secp256k1', 'bls']).default('secp256k1'),
	sectors: z.array(SectorShape),
});

const count = z.int().min(0).exactOptional();
const GenesisShape = z.strictObject({
	miners: z.array(MinerShape).min(1),
	policy: z
		.strictObject({
			periodDeadlines: count,
			challengeWindow: count,
			challengeLookback: count,
			faultDeclarationCutoff: count,
			disputeWindow: count,
		})
		.prefault({}),
});

export type GenesisFile = z.input<typeof GenesisShape>;

export interface GenesisContent {
	readonly miners: readonly GenesisMiner[];
	readonly policy: Partial<Policy>;
}

/** Rejects `devnet-genesis`. */
export async function readGenesis(file: string): Promise<GenesisContent> {
	let content: unknown;
	try {
		const bytes = await readSmallFile(file, DEVNET_GENESIS_BYTES);
		if (bytes === undefined) throw new Error(`${file} does not exist`);
		content = parseEditedJson(bytes.toString('utf8'));
	} catch (error) {
		throw new PosterError('devnet-genesis', `${file} cannot be read: ${(error as Error).message}`, {
			cause: error,
			advice: 'See docs/development/embedded-chain.md for the JSON format.',
		});
	}
	return parseGenesis(content, file);
}

export function parseGenesis(content: unknown, name: string): GenesisContent {
	const parsed = GenesisShape.safeParse(content);
	if (!parsed.success) {
		throw new PosterError('devnet-genesis', `${name} is not a valid genesis file:\n${z.prettifyError(parsed.error)}`, {
			advice: 'See docs/development/embedded-chain.md for the JSON format.',
		});
	}
	const { miners, policy } = parsed.data;
	return { miners: miners.map(({ workerKeyType: type, ...miner }) => ({ ...miner, workerKey: { type } })), policy };
}
