/** Limits of the embedded chain and the demo. */

export const devnetLimits = {
	// Embedded chain.
	/** Tipsets that one control call may mine or revert. This equals mainnet's finality. */
	devnetEpochsPerCall: 900,
	/** Pending messages per sender (Lotus `maxActorPendingMessages`) and in total. */
	devnetPendingPerSender: 1000,
	devnetPending: 10_000,
	/** Full nodes per embedded chain. A test mesh uses one per chain node. */
	devnetFullNodes: 16,

	// Demo cluster.
	/** Polling interval for node status and the chain head. */
	demoPollMs: 100,
} as const;
