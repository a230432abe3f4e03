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
	/** A starting node has this long to find provers before their absence raises an alarm. */
	compatStartMs: 30_000,
	/** Connections per listener. A Lotus worker reads 32 sectors at once by default. */
	compatConnections: 1024,
	/** Go closes idle connections after 90 s. Closing one earlier could race with a request, which Go does not repeat. */
	compatIdleMs: 120_000,
	/** A closing listener or worker has this long to deliver its last answers. */
	compatCloseMs: 3_000,
	/** The Lotus WindowPoSt worker disconnects after this long without a prover. A prover's worker restarts faster. */
	lotusNoProverMs: 5_000,
	/**
	 * The WindowPoSt worker leaves for this long if it cannot reach the miner's storage, so that Lotus proves the
	 * deadline itself. A miner without its own prover then has as long again for a proof that skips the sectors.
	 */
	lotusYieldMs: 1_200_000,
	/** lotus-miner checks a worker every 10 s and waits 5 s for the answer. A gap this long means that a check failed. */
	lotusLateMs: 14_000,
	/** lotus-miner checks a worker every 10 s. After three missed checks, the worker registers again. */
	lotusSilenceMs: 35_000,
	/** Concurrent sector reads for one partition that the Lotus worker fetches itself, and for `/remote/vanilla/single`. */
	remoteReads: 32,
	/** Maximum size of a `/remote/vanilla/single` request. A WinningPoSt request takes 1 kB. */
	remoteRequestBytes: 16 * KIB,
	/** Interval between `StorageList` calls. Lotus locks its whole index to answer one. */
	proxyListMs: 60_000,
	/** Maximum size of a `StorageList` response. A million sectors take 55 MB. */
	proxyListBytes: 256 * KIB * KIB,
	/** Storage machines whose last failure is remembered, and for how long. They are tried last. */
	proxyMachines: 1024,
	proxyFailureMs: 600_000,
	/** Interval between heartbeats of a Damocles job. The manager gives up after 15 s by default. */
	damoclesHeartbeatMs: 3_000,
	/** A Damocles job is dropped after this long, which exceeds a deadline and its challenge lookback. */
	damoclesJobMs: 3_600_000,
	/** Failed Damocles jobs that a node remembers, so that their further tries count. */
	damoclesFailedJobs: 1024,
	/** Partitions in one Damocles request. The chain allows three per message, and allowed ten before network version 21. */
	damoclesPartitions: 16,
	/** Unanswered requests of one ext-prover. Each takes a connection to the control API. */
	extProverRequests: 32,
	/** Interval at which an ext-prover announces itself to its node, and the silence after which it counts as stopped. */
	extProverAnnounceMs: 5_000,
	extProverSilenceMs: 30_000,
	/** An ext-prover that never announces itself stays listed for this long after a request, which exceeds a proving period. */
	extProverForgetMs: 90_000_000,
	/** A miner without a sender has no adapter for this long before that raises an alarm. */
	adapterMissingMs: 15_000,
	/** Precision of the time of an adapter's last request. */
	adapterRequestMs: 60_000,
	/** WindowPoSt calls from Curio that the mesh works on at once. That many full partitions fit in `requestVanillaBytes`. */
	curioPartitions: 36,
	/** Running and waiting WindowPoSt calls from Curio. A connection has `winningRequests` more streams, for blocks. */
	curioWindowCalls: 72,
} as const;
