/** The meshes that the drill breaks. */
import type { Role } from '../../../src/domain/roster.ts';
import type { CallerName } from './callers.ts';

export const MINER = 1100;
/** It is on the chain and its sectors are on a disk, but the roster lists it only with `hasSecondMiner`. */
export const SECOND_MINER = 1101;

export interface Layout {
	/** The first member holds the operator key. */
	readonly members: Readonly<Record<string, Role>>;
	/** The members that have the webhook. */
	readonly notifiers: readonly string[];
	readonly epochMs: number;
	/** Sector numbers by deadline. */
	readonly deadlines: Readonly<Record<number, readonly number[]>>;
	/** The prover makes real proofs from real parameters, and the submitter signs with a key file. */
	readonly builtIn?: boolean;
	readonly hasSecondMiner?: boolean;
	/** The nodes use only the first one. */
	readonly fullNodes?: number;
	/** The miner has no sender, and this system requests its proofs from `storage-1`. A chain node only watches. */
	readonly caller?: CallerName;
	readonly policy?: Readonly<Record<string, number>>;
	/** From the start of a proving period. */
	readonly startOffset?: number;
}

/** One node per role, so that most faults put power at risk. The first challenge is 460 epochs away. */
export const LEAN: Layout = {
	members: { 'chain-1': 'chain', 'storage-1': 'storage', 'prover-1': 'prover' },
	notifiers: ['chain-1', 'prover-1'],
	epochMs: 4_000,
	deadlines: { 8: [0, 1], 9: [2, 3], 10: [4, 5], 11: [6, 7] },
};

export const BUILT_IN: Layout = { ...LEAN, builtIn: true };

/** For causes that the node finds after a wall-clock timeout of over a minute, which is 3 epochs on mainnet. */
export const LONG_EPOCHS: Layout = { ...LEAN, epochMs: 10_000 };

export const REDUNDANT: Layout = { ...LEAN, members: { ...LEAN.members, 'chain-2': 'chain', 'prover-2': 'prover' } };

/** Deadline 1 has one partition. A case mines up to it. */
export const DUE_SOON: Layout = {
	...LEAN,
	deadlines: { 1: [0, 1], 9: [2, 3], 10: [4, 5], 11: [6, 7] },
	startOffset: -300,
};

export const watching = (caller: CallerName, layout = LEAN): Layout => ({ ...layout, caller });

export function withoutChain(caller: CallerName): Layout {
	const members = { 'storage-1': 'storage', 'prover-1': 'prover' } as const;
	return { ...LEAN, members, notifiers: Object.keys(members), caller };
}

/** A proving period of 120 epochs. Its last deadline is empty, because the mesh starts shortly before that one closes. */
export const SHORT_PERIOD: Layout = {
	...REDUNDANT,
	epochMs: 3_000,
	deadlines: { 0: [0, 1, 2, 3], 1: [4, 5, 6, 7] },
	policy: { periodDeadlines: 3, challengeWindow: 40, faultDeclarationCutoff: 30, disputeWindow: 60 },
	startOffset: -24,
};
