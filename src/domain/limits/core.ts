/** Timeouts and bounds of the core's rules. */
import { PROVING_PERIOD_EPOCHS } from '../chain/chain-timing.ts';
import { KIB, RENEW_MS } from './units.ts';

const BEACON_MS = 30_000;

export const coreLimits = {
	/** Minimum lease age before it can count as slow. The time of a very short proof can more than double by chance. */
	hedgeLeastMs: 10_000,
	/** Interval between ticks. */
	tickMs: 250,
	/** Heartbeat interval of a node with leases. It has 10% jitter, so that nodes do not synchronize. */
	renewMs: RENEW_MS,
	/** Heartbeat interval of an idle node. A chain node sends one at least every `beaconEpochs`. */
	beaconMs: BEACON_MS,
	beaconEpochs: 4,
	/** Minimum interval between a node's records, which batches a burst of changes. */
	recordPauseMs: 50,
	/** Probe timeout. A silent holder is probed this long before its lease would expire. */
	probeMs: 1_200,
	/** A node stays in the ranking this long after its last record: three idle heartbeats plus 5 s. */
	rankMs: 3 * BEACON_MS + 5_000,
	/** Delay between the claims of successive ranks. Ranks beyond `rankSteps` add up to five steps of jitter instead. */
	rankStepMs: 1_000,
	rankSteps: 10,
	/** A longer gap between ticks raises the local health score, up to `healthMost`. The score lengthens timeouts. */
	lateTickMs: 500,
	healthMost: 8,
	/** Interval between digest exchanges with a random peer. */
	syncMs: 10_000,
	/** For this long after a deadline's close, its statements are still synced and its messages searched for. */
	announcementGraceEpochs: 20,
	/** An announcement is ignored if its challenge is further ahead than this. */
	announcementAheadEpochs: 120,
	/** A partition's data is kept for one proving period after its close, which covers the dispute window. */
	retentionEpochs: PROVING_PERIOD_EPOCHS,
	/** Holdings expire after 7 days of 30 s epochs. */
	holdingsEpochs: 7 * PROVING_PERIOD_EPOCHS,
	/** Unverified results per partition, concurrent verifications, and the retry delay for an unavailable verifier. */
	candidates: 4,
	verifications: 8,
	verifyRetryMs: 2_000,
	/** A peer's results are ignored for about a day after it sends an invalid one. */
	distrustEpochs: PROVING_PERIOD_EPOCHS,
	/** Concurrent streams per gather, and attempts per holder and sector. */
	gatherPeers: 8,
	gatherTries: 2,
	/**
	 * Backoff from a holder that failed all attempts. The partition is then claimed again, and only missing sectors are
	 * requested.
	 */
	gatherPauseMs: 20_000,
	/** Runs of sector numbers in one extension, such as a give-up. A run takes at most 15 bytes, so they fit. */
	giveUpRuns: 4_000,
	/** A shortage of slots must last this long before a reserve slot starts, so that a restart does not start it. */
	reserveWaitEpochs: 1,
	/** A stream without progress for this long is stalled, and other holders are asked too. */
	gatherStallMs: 10_000,
	/**
	 * After this long, other holders are asked even if the stream is moving. A partition's 58.6 MB take 5 s at 100
	 * Mbit/s.
	 */
	gatherShareMs: 30_000,
	/**
	 * Concurrent requests in which a submitter asks a holder for skipped sectors
	 * (core/submission/schedule/skip-checks.ts), and the timeout of each. The holder may have other requests queued.
	 */
	questions: 4,
	questionMs: 30_000,
	/** Backoff after a local failure. It doubles up to one epoch, because the cause may pass at any moment. */
	failedMs: 2_000,
	failedDoublings: 8,
	/**
	 * How long a manifest without a partition is kept. Manifests arrive while a view is being read, which takes 38 calls
	 * of 10 MB for 300 partitions, plus retries.
	 */
	namelessManifestMs: 900_000,
	/**
	 * This close to the deadline's end, turns last one epoch. Within `lastEpochs`, submitters stop waiting for each
	 * other.
	 */
	hurryEpochs: 8,
	lastEpochs: 3,
	/** Through a full node that takes 10 s for each answer, one message takes up to this long. */
	slowMessageEpochs: 2,
	/** Retry delay after the chain rejects a message, and the number of rejections that raises an alarm. */
	refusedRetryEpochs: 2,
	refusalsAlarming: 2,
	/** The same number for failures that may be random. If half of all calls fail, one message in 1,000 reaches it. */
	randomFailuresAlarming: 10,
	/** Pending messages per sender. The mpool refuses more. */
	pendingMessages: 1_000,
	/**
	 * A message counts as displaced if it is not found this long after its nonce was used. This allows for small reorgs.
	 */
	displacedEpochs: 2,
	/** Size of a state snapshot. With 50 members, 3,000 partitions take about 1.5 MB and a full table about 8 MB. */
	snapshotBytes: 32 * KIB * KIB,
	/** An alarm about a past action clears after one proving period without a repeat. */
	alarmMs: 86_400_000,
	/** Crashes and failures remembered per partition. */
	crashesKept: 8,
	/** The number of recent proof times that a node keeps for each proof type. */
	durations: 64,
} as const;
