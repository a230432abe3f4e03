/** The meshes that the drill breaks. */
import type { CallerKind, Layout, MachineLayout } from '../layout.ts';

export const MINER = 'f01100';
/** It is on the chain and its sectors are on a disk, but most rosters do not list it. */
export const SECOND_MINER = 'f01101';
export const DISK = '/mnt/disk';
/** The member that runs the caller's adapter. */
export const ADAPTER = 'storage-1';

const PERIOD_START = 2880;
const receivers = ['ops'];
const chain: MachineLayout = { name: 'chain-1', roles: ['chain', 'submitter'], receivers };
const prover: MachineLayout = { name: 'prover-1', roles: ['prover'], receivers };
const storage: MachineLayout = {
	name: 'storage-1',
	roles: ['storage'],
	disks: { [DISK]: { 1100: [0, 1, 2, 3], 1101: [0, 1] }, '/mnt/nas': { 1100: [4, 5, 6, 7] } },
};
const first = { id: 1100, partitionSectors: 2, deadlines: { 8: [0, 1], 9: [2, 3], 10: [4, 5], 11: [6, 7] } };
const second = { id: 1101, deadlines: { 8: [0, 1] }, isUnlisted: true };

/** One node per role, so that most faults put power at risk. The first challenge is 460 epochs away. */
export const LEAN: Layout = {
	machines: [chain, storage, prover],
	miners: [first, second],
	startEpoch: PERIOD_START,
	epochMs: 4_000,
};

/** For causes that the node finds after a wall-clock timeout of over a minute, which is 3 epochs on mainnet. */
export const LONG_EPOCHS: Layout = { ...LEAN, epochMs: 10_000 };

export const TWO_MINERS: Layout = { ...LEAN, miners: [first, { ...second, isUnlisted: false }] };

export const KEY_FILES: Layout = { ...LEAN, machines: [{ ...chain, hasKeyFiles: true }, storage, prover] };

export const REDUNDANT: Layout = {
	...LEAN,
	machines: [...LEAN.machines, { name: 'chain-2', roles: chain.roles }, { name: 'prover-2', roles: prover.roles }],
};

/** Deadline 1 has one partition. A case skips to it. */
export const DUE_SOON: Layout = {
	...LEAN,
	miners: [{ ...first, deadlines: { 1: [0, 1], 9: [2, 3], 10: [4, 5], 11: [6, 7] } }],
	startEpoch: PERIOD_START - 300,
};

/** A proving period of 120 epochs. Its last deadline is empty, because the mesh starts shortly before that one closes. */
export const SHORT_PERIOD: Layout = {
	...REDUNDANT,
	miners: [{ ...first, deadlines: { 0: [0, 1, 2, 3], 1: [4, 5, 6, 7] } }],
	policy: { periodDeadlines: 3, challengeWindow: 40, faultDeclarationCutoff: 30, disputeWindow: 60 },
	startEpoch: PERIOD_START - 24,
	epochMs: 3_000,
};

/** The caller requests the proofs and submits them. The chain node only watches. */
export function watching(caller: CallerKind, layout = LEAN): Layout {
	const machines = [{ ...chain, roles: ['chain'] as const }, { ...storage, hasAdapter: true }, prover];
	return { ...layout, caller, machines, miners: [{ ...layout.miners[0], mode: 'watch' }] };
}

export function withoutChain(caller: CallerKind): Layout {
	const machines = [{ ...storage, hasAdapter: true, receivers }, prover];
	return { ...LEAN, caller, machines, miners: [{ ...first, mode: 'shadow' }] };
}

/** A tunnel carries all traffic of the storage node. */
export const REMOTE_STORAGE: Layout = { ...LEAN, machines: [chain, { ...storage, site: 'far' }, prover] };

export const REMOTE_PROVER: Layout = { ...LEAN, machines: [chain, storage, { ...prover, site: 'far', receivers: [] }] };

/** Each site has a prover and half of the sectors, so the tunnel carries four links that are tested. */
export const TWO_SITES: Layout = {
	...LEAN,
	machines: [
		chain,
		prover,
		{ ...storage, disks: { [DISK]: { 1100: [0, 2, 4, 6] } } },
		{ ...storage, name: 'storage-2', site: 'far', disks: { '/mnt/far': { 1100: [1, 3, 5, 7] } } },
		{ name: 'prover-2', roles: prover.roles, site: 'far' },
	],
	epochMs: 30_000,
};
