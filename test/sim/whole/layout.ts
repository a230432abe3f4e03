/** What a provider has: miners, machines, disks, full nodes and perhaps another proving system. */
import type { ConfigChanges } from '../../../src/cli/demo/example-config.ts';
import type { Policy } from '../../../src/devnet/policy.ts';
import type { Role } from '../../../src/domain/roster.ts';

export const CALLER_KINDS = ['lotus', 'curio', 'damocles', 'ext-prover'] as const;
export type CallerKind = (typeof CALLER_KINDS)[number];
export type Mode = 'active' | 'standby' | 'shadow' | 'watch';

export type Hosted = 'miner-software' | 'full-node';

export interface MinerLayout {
	readonly id: number;
	/** A miner has a sender in the roster if the mesh may submit for it. Default: active. */
	readonly mode?: Mode;
	/** It is active, but its miner software still has WindowPoSt on. */
	readonly isChangingOver?: boolean;
	/** Sector numbers by deadline. */
	readonly deadlines: Readonly<Record<number, readonly number[]>>;
	/** Default 0. */
	readonly periodOffset?: number;
	/** Default 2,349. */
	readonly partitionSectors?: number;
	/** The activation epochs of young sectors, by sector number. */
	readonly activations?: Readonly<Record<number, number>>;
	/** It is on the chain, but not in the roster. */
	readonly isUnlisted?: boolean;
}

export interface MachineLayout {
	readonly name: string;
	readonly roles: readonly Role[];
	readonly site?: string;
	/** Default: all. */
	readonly miners?: readonly number[];
	/** Its weight in the roster, which decides how often it ranks first. Default 1. */
	readonly weight?: number;
	/** Default 1 for a prover. */
	readonly slots?: number;
	/** Sector numbers by path and miner. */
	readonly disks?: Readonly<Record<string, Readonly<Record<number, readonly number[]>>>>;
	/** The paths of other machines' disks that it mounts over the network. */
	readonly mounts?: readonly string[];
	/** It also reads every sector through lotus-miner, with `storage.proxy`. */
	readonly hasProxy?: boolean;
	/** What else runs on it: the miner software, and that software's full node. Its own config names them as 127.0.0.1. */
	readonly runs?: readonly Hosted[];
	/** The time of one WindowPoSt in its slots. Default: that of the layout. */
	readonly proveMs?: number;
	/** The full nodes of a chain node by index, in order of preference. -1 is the miner software's. Default: the first. */
	readonly fullNodes?: readonly number[];
	/** A submitter signs with key files instead of its full node's wallet. */
	readonly hasKeyFiles?: boolean;
	/** The webhooks that it notifies, by name. */
	readonly receivers?: readonly string[];
	/** It runs the caller's adapter. If no machine does, the caller proves by itself. */
	readonly hasAdapter?: boolean;
	/** Its config has the caller in [[miner_software]], as after `init`. */
	readonly hasRecord?: boolean;
	/** Applied to the config that follows from the other fields. */
	readonly config?: ConfigChanges;
}

/** A machine of a Curio cluster, or a lotus-worker. Each lotus-miner has its own process there. */
export interface SoftwareMachine {
	/** Its host is NAME.invalid. With a member's name, it runs on that member's machine. */
	readonly name: string;
	/** The paths of the disks that it serves to the others. */
	readonly stores?: readonly string[];
	/** A Curio machine with either value makes both kinds of proofs. */
	readonly proves?: 'window' | 'winning';
	/** From a start until it listens and works. Default 1,000. */
	readonly startMs?: number;
	/** A lotus-worker has `--no-local-storage`. Without stores, its URL is then not in the index. */
	readonly hasNoLocalStorage?: boolean;
}

export interface Layout {
	/** The first machine holds the operator key. */
	readonly machines: readonly MachineLayout[];
	readonly miners: readonly MinerLayout[];
	/** The system that makes the blocks. It starts with WindowPoSt on unless the mesh has taken the miner over. */
	readonly caller?: CallerKind;
	/** All machines of Curio, or the workers of lotus-miner, which itself has the remaining disks. */
	readonly softwareMachines?: readonly SoftwareMachine[];
	/** lotus-miner has `DisableBuiltinWindowPoSt`. Its repo must be on the adapter's machine, which then has disks. */
	readonly hasNoBuiltin?: boolean;
	/** The mesh makes WinningPoSt. */
	readonly hasWinning?: boolean;
	readonly startEpoch: number;
	/** Default 30,000. */
	readonly epochMs?: number;
	/** The time of one WindowPoSt. Default: two epochs. */
	readonly proveMs?: number;
	/** The longest time that passes when a command repeats a request. Default 30,000. */
	readonly pollMs?: number;
	/** Each epoch has several heads. Only the last has messages. */
	readonly hasManyHeads?: boolean;
	/** Epochs without a block. */
	readonly nullRounds?: readonly number[];
	readonly policy?: Partial<Policy>;
}

export const submits = ({ mode = 'active' }: MinerLayout): boolean => mode === 'active' || mode === 'standby';

export const isTakenOver = ({ mode = 'active', isChangingOver }: MinerLayout): boolean =>
	mode === 'active' && !isChangingOver;

/** Whether the miner software starts with WindowPoSt on for this miner. Curio's setting covers all its miners. */
export const provesToo = ({ caller, miners }: Layout, miner: MinerLayout): boolean =>
	caller !== undefined && (caller === 'curio' ? miners : [miner]).some((one) => !isTakenOver(one));

export const serves = ({ miners }: MachineLayout, miner: number): boolean => miners?.includes(miner) ?? true;

/** Undefined if the program runs on no member's machine. */
export function hostOf({ machines }: Layout, program: Hosted): string | undefined {
	const machine = machines.find(({ runs }) => runs?.includes(program));
	return machine && `${machine.name}.invalid`;
}

export const sectorsOf = ({ deadlines }: MinerLayout): number[] => Object.values(deadlines).flat();

/** A number that is far above the miner's sectors. */
export const unusedNumber = (miner: MinerLayout): number => Math.max(...sectorsOf(miner)) + 1_000;

export const range = (count: number, first = 0): number[] => Array.from({ length: count }, (_, index) => first + index);

/** What the token of a chain node must allow. */
export function permissionFor({ roles, hasKeyFiles }: MachineLayout): 'read' | 'write' | 'sign' {
	if (!roles.includes('submitter')) return 'read';
	return hasKeyFiles ? 'write' : 'sign';
}
