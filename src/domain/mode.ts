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
};

/** True for the modes in which only another system submits. They need no sender. */
export function sendsNothing(mode: string | undefined): boolean {
	return mode === 'watch' || mode === 'shadow';
}

/** True for the modes in which the miner software still proves and declares recoveries. False if the mode is unknown. */
export function softwareProves(mode: string | undefined): boolean {
	return sendsNothing(mode) || mode === 'standby';
}

/** What the mesh has for a deadline that the miner software will miss. */
export interface RescueState {
	readonly hasSender: boolean;
	/** The proofs of the open deadline. Absent if no open deadline lacks a proof, and before release 0.10. */
	readonly proofs?: { readonly ready: number; readonly due: number };
}

/** Says whether the mesh's proofs are ready, and gives the command that sends them. `miners` is a list such as "f01000,f01001". */
export function rescueAdvice(miners: string, { hasSender, proofs }: RescueState): string {
	const borrowing = hasSender ? '' : ' The mesh then signs with a key that the miner already uses.';
	const run = `run \`poster-node mode ${miners} active${hasSender ? '' : ' --borrow'}\` on the operator's machine.${borrowing}`;
	if (proofs === undefined) return `To let the mesh send the next proofs, ${run}`;
	const { ready, due } = proofs;
	const all = due === 1 ? 'the proof' : `the ${due} proofs`;
	const them = due === 1 ? 'it' : 'them';
	if (ready === due) return `The mesh has ${all} ready. To send ${them}, ${run}`;
	if (ready > 0) return `The mesh has ${ready} of ${all} ready. To finish and send them, ${run}`;
	return `The mesh has not made ${all} yet. To make and send ${them}, ${run}`;
}

/** Standby mode covers the deadline that is open when the other system returns. */
export function wayBackAdvice(miners: string, flags: string): string {
	const set = (mode: string): string => `\`poster-node mode ${miners} ${mode}${flags}\``;
	return `The way back: when your miner software proves again, run ${set('standby')}, or both may pay for a proof. Once its log shows that it sends them, run ${set('watch')}.`;
}
