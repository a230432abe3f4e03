/**
 * What the mesh does for a miner. In watch mode it proves only what another system requests. In the other modes it proves
 * every deadline, and sends nothing, only what another system has not sent, or everything.
 */
export const MODES = ['watch', 'shadow', 'standby', 'active'] as const;

export type MinerMode = (
	| { readonly mode: 'watch' | 'shadow' | 'active' }
	| { readonly mode: 'standby'; readonly beforeCloseEpochs: number }
) & {
	/** The sender, if it is a key that the other system uses too. Release 0.6 ignores this. */
	readonly borrowed?: string | undefined;
	/** The sender that the borrowed key has replaced, because it could not send. It returns when the key goes back. */
	readonly ownSender?: string | undefined;
	/** The earlier mode of a miner whose present mode is only for a rescue. */
	readonly rescuedFrom?: 'watch' | 'shadow' | 'standby' | undefined;
};

/** True for the modes in which only another system submits. They need no sender. */
export function sendsNothing(mode: string | undefined): boolean {
	return mode === 'watch' || mode === 'shadow';
}

/** True for the modes in which the miner software still proves and declares recoveries. False if the mode is unknown. */
export function softwareProves(mode: string | undefined): boolean {
	return sendsNothing(mode) || mode === 'standby';
}
