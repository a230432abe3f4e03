/**
 * What the mesh does for a miner:
 *
 *     watch      it proves only what the miner software requests
 *     shadow     it proves every deadline, and sends nothing
 *     standby    it proves every deadline, and sends what the miner software has not sent
 *     active     it proves and sends everything
 */
export const MODES = ['watch', 'shadow', 'standby', 'active'] as const;

export type MinerMode = (
	| { readonly mode: 'watch' | 'shadow' | 'active' }
	| { readonly mode: 'standby'; readonly beforeCloseEpochs: number }
) & {
	/** The sender's address, if the mesh signs with a key that the miner software uses too. */
	readonly borrowed?: string | undefined;
	/** The mesh's own sender, if a borrowed key has replaced it because it could not send. It is restored afterwards. */
	readonly ownSender?: string | undefined;
	/** The mode to return to, if the mesh only stands in for miner software that has failed (rescue.ts). */
	readonly rescuedFrom?: 'watch' | 'shadow' | 'standby' | undefined;
	/** In active mode: the `beforeCloseEpochs` that standby had, unless it was the default. */
	readonly earlierEpochs?: number | undefined;
};

/**
 * Whether the miner software may still send a miner's WindowPoSt. It is `unrecorded` if the miner has no
 * [[miner_software]] entry, and the mesh has not seen another program land its proofs.
 */
export interface OldWindowPost {
	readonly state: 'may-send' | 'off' | 'unrecorded';
	/** With `may-send`: why it does not count as off, and what to do about that. */
	readonly missing?: string;
	/** Set if the mesh has landed the latest proofs, and nothing shows that the software would send the next. */
	readonly isUnseen?: true;
	/** Set if it has landed nothing since a rescue. It may have its WindowPoSt on, answer the probes, and still hang. */
	readonly awaitsLanding?: true;
}

/** True if the miner software may land proofs, and with them its skips. The core, the verdict and the plans all ask this. */
export function softwareMaySend(mode: MinerMode['mode'], old: OldWindowPost['state'] | undefined): boolean {
	return mode !== 'active' || old === 'may-send';
}

/** True for the modes in which only another system submits. They need no sender. */
export function sendsNothing(mode: string | undefined): boolean {
	return mode === 'watch' || mode === 'shadow';
}

/** True for the modes in which the miner software still proves and declares recoveries. False if the mode is unknown. */
export function softwareProves(mode: string | undefined): boolean {
	return sendsNothing(mode) || mode === 'standby';
}
