/** Limits of the adapters for lotus-miner, Curio and Damocles. */
import { KIB } from './units.ts';

export const compatLimits = {
	/** Maximum size of a request, response or ext-prover line. A full partition takes 0.6 MB from Lotus and 0.7 MB from Damocles. */
	compatMessageBytes: 16 * KIB * KIB,
	/** Timeout of a call to the other system, and the time that a caller has to send its request. */
	compatCallMs: 30_000,
	/** Interval between polls of a lotus-miner's session or a Damocles manager's jobs. */
	compatPollMs: 1_000,
	/** Pause after a failed poll. */
	compatRetryMs: 3_000,
	/**
	 * The WindowPoSt worker leaves for this long if it cannot reach the miner's storage, so that Lotus proves the
	 * deadline itself. A miner without its own prover then has as long again for a proof that skips the sectors.
	 */
	lotusYieldMs: 1_200_000,
	/** Concurrent sector reads for one partition that the Lotus worker fetches itself, and for `/remote/vanilla/single`. */
	remoteReads: 32,
	/** Maximum size of a `StorageList` response. A million sectors take 55 MB. */
	proxyListBytes: 256 * KIB * KIB,
	/** A Damocles job is dropped after this long, which exceeds a deadline and its challenge lookback. */
	damoclesJobMs: 3_600_000,
	/** Unanswered requests of one ext-prover. Each takes a connection to the control API. */
	extProverRequests: 32,
	/** Interval at which an ext-prover announces itself to its node, and the silence after which it counts as stopped. */
	extProverAnnounceMs: 5_000,
	extProverSilenceMs: 30_000,
	/** WindowPoSt calls from Curio that the mesh works on at once. That many full partitions fit in `requestVanillaBytes`. */
	curioPartitions: 36,
	/** Running and waiting WindowPoSt calls from Curio. A connection has `winningRequests` more streams, for blocks. */
	curioWindowCalls: 72,
} as const;
