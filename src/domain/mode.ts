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

/** How to make the mesh land a deadline that the other system will miss. `miners` is a list such as "f01000,f01001". */
export function rescueAdvice(miners: string, hasSender: boolean): string {
	const send = `\`poster-node mode ${miners} active\``;
	return hasSender
		? `To let the mesh send the proofs, run ${send} on the operator's machine.`
		: `To let the mesh send the proofs with a key of the full node, run \`poster-node roster miner senders --miner ${miners} --borrow\` and then ${send} on the operator's machine. If the chain node's machine has no token that can sign, add --token-file FILE to the first.`;
}

/** Standby mode covers the deadline that is open when the other system returns. */
export function wayBackAdvice(miners: string, flags: string): string {
	const set = (mode: string): string => `\`poster-node mode ${miners} ${mode}${flags}\``;
	return `The way back: when your miner software proves again, run ${set('standby')}, or both may pay for a proof. Once its log shows that it sends them, run ${set('watch')}.`;
}
