/** What the mesh sends for a miner: nothing, only what another system has not sent, or everything. */
export const MODES = ['shadow', 'standby', 'active'] as const;

export type MinerMode =
	| { readonly mode: 'shadow' | 'active' }
	| { readonly mode: 'standby'; readonly beforeCloseEpochs: number };
