/** Limits for calls to a full node. */
import { KIB } from './units.ts';

export const fullNodeLimits = {
	/** Timeout of one call. A loaded full node needs seconds to list the sectors of a full partition. */
	chainCallMs: 30_000,
	/** Timeout of a read of the market premium, for which every view waits. */
	marketCallMs: 3_000,
	/** After one full node answers a check or refuses a message, the others have this long to answer. */
	chainOthersMs: 5_000,
	/** Concurrent and queued calls per full node. A chain node follows at most a few hundred miners. */
	chainCalls: 16,
	chainCallQueue: 4096,
	/** Concurrent calls of monitoring, and how long each waits for the calls of proving to end. */
	monitoringCalls: 4,
	monitoringYieldMs: 5_000,
	/** The first and the longest pause before a rate-limited call is repeated. It fails after `chainCallMs`. */
	rateLimitRetryMs: 100,
	rateLimitRetryMaxMs: 2_000,
	/** Recent heads at which state is read through the cache, and answers in it: about 70 per miner. */
	cachedHeads: 32,
	cachedAnswers: 65_536,
	/** Senders with nothing to send whose balance is read at one head. They take turns. */
	idleSendersPerHead: 4,
	/** Pushed messages for which the node remembers which full nodes have accepted them. */
	pushedMessages: 4096,
	/** Interval between checks of each full node's API token. Two epochs if that is less. */
	tokenCheckMs: 30_000,
	/** Keys that such a check looks up again in the wallet of each full node, if there are several. */
	keysPerCheck: 2,
	/** Interval at which a full node is asked for each method that a deadline needs. Lotus logs an error for each probe. */
	methodCheckMs: 6 * 3_600_000,
	/** Maximum size of an ordinary response. Parsing it blocks the event loop for at most 20 ms. */
	chainAnswerBytes: 4 * KIB * KIB,
	/** Maximum size of a bulk response: 2,349 sectors take 2.2 MB, and an mpool of 50,000 messages takes 60 MB. */
	chainBulkBytes: 128 * KIB * KIB,
	/** Larger bulk responses are decoded in a worker thread. Smaller ones parse in under 5 ms. */
	chainInlineBytes: 256 * KIB,
	/** Maximum size of a ChainNotify frame. A reorg of 900 tipsets with 5 blocks each takes 9 MB. */
	headFrameBytes: 16 * KIB * KIB,
	/** Maximum unread ChainNotify frames. Beyond that, resubscribing is cheaper than catching up. */
	headFrames: 1024,
	/** A WebSocket is dead after this long without a frame, ping or pong. Lotus pings every 5 s. */
	headConnectionSilenceMs: 20_000,
	/** Resubscribe after this many epochs without a head change, including null rounds. */
	headSilenceEpochs: 10,
	/** Replaces `headSilenceEpochs` when there is a fallback full node. */
	headStallEpochs: 4,
	/** Lower bound on both head timeouts, for chains with short epochs. */
	headSilenceMinMs: 30_000,
	/** Initial delay before resubscribing. It doubles after each failure. */
	headRetryMs: 100,
	/** Maximum delay before resubscribing: a sixth of an epoch. */
	headRetryMaxMs: 5_000,
	/** Bounds on the ChainHead polling interval for servers without WebSocket. */
	headPollMinMs: 100,
	headPollMaxMs: 1_000,
	/** Time spent polling before WebSocket is tried again. */
	headPollPhaseMs: 60_000,
	/** Heads are compared twice per epoch to detect forks, but not more often than this. */
	headCheckMinMs: 1_000,
	/** Interval at which the subscription returns to the preferred full node if it has recovered. */
	headCompareMs: 300_000,
	/** Timeout of each call in a head comparison. */
	headCompareWaitMs: 5_000,
	/** A full node that lags by more than this is syncing or stalled. Healthy heads differ by an epoch or two. */
	headBehindEpochs: 2,
	/** Two full nodes are on different forks if their chains differ this far below the lower head. */
	headForkEpochs: 3,
	/** A new sender waits for the old one's proof until this many epochs before the close, 8 before `deadline-at-risk`. */
	oldSenderEpochs: 28,
	/** Key files that are read from one directory. */
	walletFolderKeys: 1024,
	/** Timeout of each call with which a reload tests a full node. */
	trialCallMs: 5_000,
	/** A member has this long to receive a roster, and to find the sectors and the key of a new miner. */
	roleCheckWaitMs: 3_000,
	/** Interval at which it looks meanwhile. */
	roleCheckPollMs: 50,
	/** Timeout of a member's answer to `roster miner`. */
	roleCheckMs: 10_000,
} as const;
