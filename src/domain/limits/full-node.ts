/** Limits for calls to a full node. */
import { KIB } from './units.ts';

export const fullNodeLimits = {
	/** Timeout of one call. A loaded full node needs seconds to list the sectors of a full partition. */
	chainCallMs: 30_000,
	/** After one full node answers a check or refuses a message, the others have this long to answer. */
	chainOthersMs: 5_000,
	/** Concurrent and queued calls per full node. A chain node follows at most a few hundred miners. */
	chainCalls: 16,
	chainCallQueue: 4096,
	/** Maximum size of an ordinary response. Parsing it blocks the event loop for at most 20 ms. */
	chainAnswerBytes: 4 * KIB * KIB,
	/** Maximum size of a bulk response: 2,349 sectors take 2.2 MB, and an mpool of 50,000 messages takes 60 MB. */
	chainBulkBytes: 128 * KIB * KIB,
	/** Interval at which the subscription returns to the preferred full node if it has recovered. */
	headCompareMs: 300_000,
	/** A full node that lags by more than this is syncing or stalled. Healthy heads differ by an epoch or two. */
	headBehindEpochs: 2,
	/** A new sender waits for the old one's proof until this many epochs before the close, 8 before `deadline-at-risk`. */
	oldSenderEpochs: 28,
	/** Key files that are read from one directory. */
	walletFolderKeys: 1024,
	/** A member has this long to receive a roster, and to find the sectors and the key of a new miner. */
	roleCheckWaitMs: 3_000,
	/** Timeout of a member's answer to `roster miner`. */
	roleCheckMs: 10_000,
} as const;
