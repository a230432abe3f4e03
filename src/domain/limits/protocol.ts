/**
 * Sizes of protocol messages and of replicated state.
 *
 * A statement is a signed message of one member to the mesh. docs/development/protocol.md describes each kind:
 *
 *     REC     a heartbeat record, with the member's leases
 *     ANN     an announcement of due partitions
 *     TOMB    the retraction of an announcement
 *     HOLD    the sectors that the member stores
 *     REF     a refusal: the sectors that it cannot read
 *     RES     a result: the proof of a partition
 *     SUB     a signed chain message
 */
import { KIB } from './units.ts';

export const protocolLimits = {
	// Statements and chain.
	/** Size of a gossip message. */
	gossipBytes: 64 * KIB,
	/** Partitions per ANN. At about 150 bytes each, they fit `gossipBytes`. */
	announcementItems: 256,
	/**
	 * Payload of a bulk frame. With the frame header (4 bytes) and the yamux header (12), it fits the 65,519 bytes of one
	 * Noise message. Spilling into a second message costs a sixth of the throughput.
	 */
	bulkFrameBytes: 65_500,
	/** The yamux window of a new stream. It is not negotiated, so every member must use the same. */
	firstStreamWindowBytes: 256 * KIB,
	/**
	 * On a slow link, a receive window grows to this size. yamux renews a window only when half of it is used, so half of
	 * it is what a round trip carries. libp2p aborts a paused stream above 4 MiB of unread data.
	 */
	streamWindowBytes: 512 * KIB,
	/** Encoded bitfield: `MAX_ENCODED_SIZE` of the chain. */
	bitfieldBytes: 32 * KIB,
	/** Runs of ones in a bitfield: a worst case of 64 Ki scattered faults. */
	bitfieldRuns: 64 * KIB,
	/** Set bits in a decoded bitfield, so that iterating over it takes milliseconds. */
	bitfieldMembers: KIB * KIB,
	/** A signed message: the chain's own bound (Lotus `MaxMessageSize`). */
	messageBytes: 64 * KIB,
	/** Declarations or partitions of one actor call (builtin-actors `ADDRESSED_PARTITIONS_MAX`). */
	addressedPartitions: 3000,

	// Mesh protocol.
	/** Length of `StateNetworkName`. The longest known name has 16 characters. */
	networkNameChars: 64,
	/** Sectors in the largest partition. */
	manifestSectors: 2349,
	/** 2,349 entries of [u53, 32 bytes, flag] take at most 46 bytes each. */
	manifestBytes: 112 * KIB,
	/**
	 * Leases and timing estimates per REC. There is one lease per slot, one prefetch, and as many again for stalled
	 * gathers.
	 */
	recordLeases: 130,
	recordEstimates: 8,
	/** Length of a device name. The longest known driver name has 40 characters. */
	deviceChars: 64,
	/** Recently released leases per REC. They show peers why a lease ended. */
	recordEnded: 32,
	/** Challenges whose results a REC acknowledges, newest first. Anti-entropy covers older ones. */
	recordHave: 96,
	/** Size of one acknowledgement. The worst case for 3,000 partitions is 1,126 bytes. */
	recordHaveBytes: 1152,
	/** Acknowledged SUBs, objections and suspected peers per REC. Signing waits only for the newest SUB. */
	recordSubmissions: 64,
	recordObjections: 32,
	recordSuspects: 8,
	/** Refusals per RES, and the size of each with its envelope. */
	resultRefusals: 8,
	refusalBytes: 4 * KIB,
	/** Size of the signed message in a SUB. Most are under 600 bytes. */
	submissionBytes: 32 * KIB,
	/** ANN pages and TOMBs of one challenge from all announcers. */
	challengeStatements: 256,
	/** SUBs per challenge: one per partition, plus replacements. */
	challengeSubmissions: 4096,
	/** REFs per challenge: one per holder and partition. */
	challengeRefusals: 4096,
	/** Digest: 4,096 records of 60 B and 1,024 challenges of 150 B. */
	digestBytes: 512 * KIB,
	/** Size of a pull request, enough for two deadlines of 3,000 partitions. */
	pullBytes: 1024 * KIB,
	/** Size of a pull response. The requester pulls again for the rest. */
	pullAnswerBytes: 2 * 1024 * KIB,
	pullAnswerStatements: 4096,
	/** HOLD statements that one pull lists. A node that knows more lists a different range of them each time. */
	pullHoldings: 8192,
	/** Runs in all HOLD statements of one member, enough for eight miners in the worst case. */
	holdingsRuns: 512 * KIB,
	/** Key and data of an extension statement. With the envelope they fit `gossipBytes`. */
	extensionKeyChars: 128,
	extensionBytes: 60 * KIB,
	/** Extension statements stored per author, and their total data. Includes types that this release does not know. */
	authorExtensions: 2048,
	authorExtensionBytes: 16 * 1024 * KIB,
} as const;
