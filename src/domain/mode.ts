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

/** How to make the mesh land a deadline that the other system will miss. `miners` is a list such as "f01000,f01001". */
export function rescueAdvice(miners: string, hasSender: boolean): string {
	const send = `\`poster-node mode ${miners} active\``;
	return hasSender
		? `To let the mesh send the proofs, run ${send}.`
		: `To let the mesh send the proofs with a key of the full node, run \`poster-node roster miner senders --miner ${miners} --borrow\` on a chain node, and then ${send}.`;
}
