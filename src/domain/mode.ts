/**
 * What the mesh does for a miner. In watch mode it proves only what another system requests. In the other modes it proves
 * every deadline, and sends nothing, only what another system has not sent, or everything.
 */
export const MODES = ['watch', 'shadow', 'standby', 'active'] as const;

export type MinerMode =
	| { readonly mode: 'watch' | 'shadow' | 'active' }
	| { readonly mode: 'standby'; readonly beforeCloseEpochs: number };

/** True for the modes in which only another system submits. They need no sender. */
export function sendsNothing(mode: string | undefined): boolean {
	return mode === 'watch' || mode === 'shadow';
}
