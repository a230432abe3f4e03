/** Limits for the home, store, control API, event loop and recorder. */
import { KIB } from './units.ts';

export const nodeLimits = {
	// Identity and store.
	/** Length of an Ed25519 peer id: 38 bytes in base58. */
	peerIdChars: 52,
	/** Maximum store value size. A manifest of 2,349 sectors takes 94 KB. */
	storeValueBytes: 16 * 1024 * KIB,

	// Home, configuration, control API.
	/** Maximum size of a key or token file. A Lotus KeyInfo or a JWT takes a few hundred bytes. */
	keyFileBytes: 4 * KIB,
	/** Maximum roster size: 4,096 peers of about 200 bytes each. */
	rosterBytes: 1024 * KIB,
	/** Maximum invitation size: a base64 roster plus addresses. */
	inviteBytes: 2 * 1024 * KIB,
	/** Maximum addresses in an invitation. One reachable address is enough. */
	inviteAddresses: 64,
	/** Maximum body size of a control request. The longest list, `sectorsListed` ranges, takes 360 KB. */
	controlBodyBytes: 1024 * KIB,
	/** Refresh interval of `claims --watch` and `compute`. */
	watchMs: 500,

	// Node services.
	/** Time allowed to start a dry run, which makes about six full node calls. `fetch` itself gives up at 300 s. */
	computeStartMs: 290_000,
	/** Maximum length of an error text sent over the wire. */
	errorChars: 1_000,
	/** Timeout of a DHT lookup of a member's address, which delays a dial. */
	directoryFindMs: 2_000,

	// Flight recorder.
	/** Maximum frame size. The largest event, a view of 3,000 partitions and 1,000 mpool messages, takes 2 MB. */
	recorderFrameBytes: 16 * KIB * KIB,
	/** Snapshots are written in slices of this duration and size, yielding to the event loop between them. */
	recorderSliceMs: 4,
	recorderSliceBytes: 256 * KIB,
} as const;
