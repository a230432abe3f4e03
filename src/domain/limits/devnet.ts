/** Limits of the embedded chain and the demo. */
import { KIB } from './units.ts';

export const devnetLimits = {
	// Embedded chain.
	/** Size of a genesis file: half a million entries of about 120 bytes. */
	devnetGenesisBytes: 64 * 1024 * KIB,
	/**
	 * Tipset count that triggers pruning, and the count that remains. 3,600 epochs cover the dispute window, proving
	 * period and finality.
	 */
	devnetTipSets: 4400,
	devnetTipSetsKept: 4000,
	/** Tipsets that one control call may mine or revert. This equals mainnet's finality. */
	devnetEpochsPerCall: 900,
	/** Pending messages per sender (Lotus `maxActorPendingMessages`) and in total. */
	devnetPendingPerSender: 1000,
	devnetPending: 10_000,
	/** Messages remembered by CID, included or not. */
	devnetSeenMessages: 20_000,
	/** Request ids of MpoolPushMessage remembered to make it idempotent. */
	devnetRequestIds: 10_000,
	/** Size of a request body or WebSocket frame. The largest requests are sector bitfields, which are far smaller. */
	devnetRequestBytes: 1024 * KIB,
	/** Calls per JSON-RPC batch. */
	devnetBatchCalls: 64,
	/** Open HTTP and WebSocket connections per full node. The demo uses a few dozen. */
	devnetSockets: 512,
	/** Full nodes per embedded chain. A test mesh uses one per chain node. */
	devnetFullNodes: 16,
	/** Head subscriptions per WebSocket. */
	devnetChannels: 16,
	/** Unsent bytes per WebSocket before a slow client is disconnected: several thousand head changes. */
	devnetSocketBufferBytes: 16 * 1024 * KIB,
	/** Calls that may wait while the API is frozen. */
	devnetWaiting: 1024,
	/** Sectors per genesis miner. */
	devnetSectors: 5_000_000,
	/** Sectors listed in one response: about 100 MB of JSON. */
	devnetSectorsPerCall: 256 * KIB,

	// Demo cluster.
	/** Time from SIGTERM to SIGKILL, in which a node releases its leases and closes its store. */
	processStopMs: 10_000,
	/** Time for seven nodes to connect when they start together on two busy cores. */
	demoConnectMs: 300_000,
	/** Polling interval for node status and the chain head. */
	demoPollMs: 100,
	/** Timeout of a call to the embedded chain. Waiting for a message takes several epochs. */
	demoCallMs: 120_000,
	/** How long `demo --keep` leaves its mesh running. */
	demoKeepMs: 3_600_000,
	/** Downtime of a killed storage node, similar to a restart by a service manager. */
	demoRestartMs: 10_000,
} as const;
