/** Limits of the adapters for lotus-miner, Curio and Damocles. */
import { KIB } from './units.ts';

export const adapterLimits = {
	/** Maximum size of a request, response or ext-prover line. A full partition takes 0.6 MB from Lotus and 0.7 MB from Damocles. */
	adapterMessageBytes: 16 * KIB * KIB,
	/** Timeout of a call to the other system, and the time that a caller has to send its request. */
	adapterCallMs: 30_000,
	/** Interval between polls of a lotus-miner's session or a Damocles manager's jobs. */
	adapterPollMs: 1_000,
	/** Pause after a failed poll. */
	adapterRetryMs: 3_000,
	/** Concurrent sector reads for one partition that the Lotus worker fetches itself, and for `/remote/vanilla/single`. */
	remoteReads: 32,
	/** A Damocles job is dropped after this long, which exceeds a deadline and its challenge lookback. */
	damoclesJobMs: 3_600_000,
	/** Interval at which an ext-prover announces itself to its node, and the silence after which it counts as stopped. */
	extProverAnnounceMs: 5_000,
	extProverSilenceMs: 30_000,
} as const;
