/** The meshes of the matrix. Each has two miners. With spares, every role has a second member and every sector a copy. */
import type { Role } from '../../../src/domain/roster.ts';

export const MINERS = [1000, 1001];
export const address = (miner: number): string => `f0${miner}`;
export const senderOf = (miner: number): string => `f3sender${miner}`;
/** Every storage node has one path for each miner. */
export const pathOf = (node: string, miner: number): string => `/mnt/${node}/${miner}`;

/** It relays gossip and has the receiver, and it never fails. */
export const OBSERVER = 'observer';

export type Caller = 'lotus' | 'curio' | 'damocles';

export interface Mesh {
	readonly name: string;
	readonly mode: 'active' | 'standby' | 'shadow' | 'watch';
	/** The system that requests the proofs. The storage nodes run its adapters. */
	readonly caller?: Caller;
	readonly hasSpares: boolean;
	readonly chains: readonly string[];
	readonly submitters: readonly string[];
	readonly stores: readonly string[];
	readonly provers: readonly string[];
	readonly members: readonly { readonly name: string; readonly roles: readonly Role[] }[];
}

export function meshOf(kind: Mesh['mode'] | 'no chain', hasSpares: boolean, caller?: Caller): Mesh {
	const named = (prefix) => (hasSpares ? [`${prefix}-1`, `${prefix}-2`] : [`${prefix}-1`]);
	const mode = kind === 'no chain' ? 'shadow' : kind;
	const [chains, stores, provers] = [kind === 'no chain' ? [] : named('chain'), named('store'), named('prover')];
	const submitters = kind === 'watch' ? [] : chains;
	const members = [
		...chains.map((name) => ({ name, roles: submitters.includes(name) ? ['chain', 'submitter'] : ['chain'] })),
		...stores.map((name) => ({ name, roles: ['storage'] })),
		...provers.map((name) => ({ name, roles: ['prover'] })),
		{ name: OBSERVER, roles: ['bootstrap'] },
	];
	const name = [kind, ...(caller ? [caller] : []), hasSpares ? 'spares' : 'no spares'].join(', ');
	return { name, mode, caller, hasSpares, chains, submitters, stores, provers, members };
}

/** A Lotus worker registers with each lotus-miner. The other callers use one adapter for all miners. */
export function adaptersOf({ caller, stores }: Mesh, node: string) {
	if (caller === undefined || !stores.includes(node)) return [];
	if (caller === 'lotus') return MINERS.map((miner) => ({ name: `lotus-window/miner-${miner}:2345`, miners: [miner] }));
	return [{ name: caller === 'curio' ? 'curio' : 'damocles/manager:1789', miners: null }];
}
