/**
 * The components through which a miner is proven, and what each depends on. Every alarm belongs to one of them. The
 * verdict, the plans and the grouping of alarms derive from this table (docs/development/adr/0024).
 *
 * `uses` and `follows` say which fault can explain which. For example, `slot` uses `params`, so a damaged parameter
 * file explains a failing slot on the same member. `deadline` follows `slot`, so a failing slot on any of the miner's
 * provers can explain a missed deadline.
 *
 * In the names of components, "caller" means the miner software.
 */
import type { Role } from '../roster.ts';

export type Component =
	| (typeof CHAIN)[number]
	| (typeof PROVER)[number]
	| (typeof SOFTWARE)[number]
	| 'member'
	| 'clock'
	| 'token-file'
	| 'reader'
	| 'path'
	| 'read'
	| 'connection'
	| 'adapter'
	| 'winning-adapter'
	| 'roles'
	| 'signers'
	| 'sender'
	| 'debt'
	| 'sectors'
	| 'caller'
	| 'caller-spare'
	| 'caller-sender'
	| 'standby'
	| 'rescue'
	| 'plan'
	| 'capacity'
	| 'proof'
	| 'message'
	| 'deadline'
	| 'power'
	| 'block'
	| 'evidence';

export interface Dependencies {
	/**
	 * The components whose faults explain its own only if both concern the same member. A stage of a miner concerns the
	 * members that its alarm names: unreadable `sectors` on store-1 are explained by a dead `path` on store-1, but not by
	 * one on store-2.
	 */
	readonly uses?: readonly Component[];
	/** The components that come before it on the miner's path. Their faults explain its own on any member. */
	readonly follows?: readonly Component[];
	/**
	 * The roles that the member cannot perform while this component is broken. It is set only for a part of a member,
	 * whose fault a redundant member can make up for. It is empty if the role goes on, as with one slot of several.
	 */
	readonly stops?: readonly Role[];
	/** It needs no repair of its own. It shows what an earlier fault costs, and may do so much later. */
	readonly isOutcome?: true;
	/** A miner depends on it only while the mesh sends its messages. */
	readonly isForSender?: true;
	/** Its faults are read from the chain, so they are true on both sides of a network split. */
	readonly isOnChain?: true;
}

const CHAIN = ['token', 'full-node', 'head', 'submitter'] as const;
const PROVER = ['params', 'verifier', 'slot', 'spool', 'link'] as const;
/** The parts of the miner software that a node probes. */
export const SOFTWARE = ['caller-process', 'caller-full-node'] as const;
/** What a proof needs, apart from its sectors. */
const PROVING = ['member', 'roles', 'reader', 'connection', ...PROVER] as const;

// biome-ignore format: one row per component
export const COMPONENTS: Readonly<Record<Component, Dependencies>> = {
	// The parts of a member
	/** Its process, store, keys and network. */
	member: { stops: ['chain', 'submitter', 'prover'] },
	clock: {},
	/** The node keeps the token that it has read, until it restarts. */
	'token-file': {},
	token: { stops: ['chain', 'submitter'] },
	/**
	 * The mesh often shares its full node with the miner software. If both lose it, the outage of the miner software is
	 * reported as the cause, because it does more harm.
	 */
	'full-node': { uses: ['member', 'token', 'caller-full-node'], stops: ['chain', 'submitter'] },
	/** The chain state that the full node delivers. */
	head: { uses: ['token', 'full-node', 'caller-full-node', 'clock'], stops: ['chain', 'submitter'] },
	submitter: { uses: ['token', 'full-node', 'head'], stops: ['submitter'], isForSender: true },
	params: { stops: ['prover'] },
	verifier: { uses: ['params'], stops: ['prover', 'submitter'] },
	slot: { uses: ['params', 'verifier'], stops: [] },
	spool: { stops: ['prover'] },
	/** The worker through which a storage node reads all its paths. */
	reader: { stops: ['storage'] },
	path: { uses: ['reader'], stops: [] },
	/** The stream from a storage node to a prover. */
	link: { uses: ['member'], stops: [] },
	/** The sectors that a prover samples over that link. */
	read: { uses: ['member', 'reader', 'path', 'sectors'], stops: [] },
	/** A chain node's connection to another member. */
	connection: { uses: ['member', 'link'] },
	adapter: { stops: [] },
	'winning-adapter': { uses: ['adapter'], stops: [] },

	// The stages of a miner
	/** The roster gives the miner a member for each role that it needs. */
	roles: {},
	/** The submitters that can sign for the miner. One without the sender's key does not count. */
	signers: { follows: ['submitter'], isForSender: true },
	sender: { isForSender: true, isOnChain: true },
	debt: { isOnChain: true },
	sectors: { uses: ['member', 'reader', 'path', 'connection'], follows: ['roles'] },
	/**
	 * The machines of the miner software, and Curio's database. An adapter notices their failure before a probe does, so
	 * the adapter's alarm is reported as the cause.
	 */
	'caller-process': { uses: ['member', 'adapter', 'winning-adapter'] },
	/** The full nodes that the miner software uses. Those of the mesh do not replace them. */
	'caller-full-node': { uses: ['member'] },
	/** One of those machines or full nodes, while another may still work. */
	'caller-spare': { uses: ['member'], follows: SOFTWARE },
	/** The system that requests the proofs. */
	caller: { follows: [...PROVING, ...SOFTWARE, 'adapter', 'capacity'] },
	/** The addresses from which that system sends. */
	'caller-sender': { isOnChain: true },
	/** The proofs that the mesh sends in that system's place. */
	standby: { follows: SOFTWARE, isOutcome: true },
	/** The result of a rescue follows no fault, so that it gets a message of its own. */
	rescue: {},
	/** The forecast of the coming deadlines. */
	plan: { follows: [...PROVING, ...CHAIN, 'adapter', 'signers', 'sender', 'path', 'read', 'sectors'], isOutcome: true },
	/** The slots in service. Without any, the adapters withdraw. */
	capacity: { follows: [...PROVING, 'plan'], isOutcome: true },
	/** The sectors that the proof of one partition lacks. A dead disk or storage node explains it only through them. */
	proof: { uses: ['connection'], follows: ['sectors', 'link', 'read', 'connection'], isForSender: true, isOutcome: true },
	message: { uses: CHAIN, follows: ['submitter', 'sender'], isOnChain: true },
	/** A whole deadline, which can be late or missed. If it has a message, its proof exists, so that fault comes first. */
	deadline: { follows: ['message', ...PROVING, ...CHAIN, ...SOFTWARE, 'adapter', 'caller', 'caller-sender', 'signers', 'sender', 'path', 'sectors', 'plan', 'capacity', 'proof'], isOnChain: true, isOutcome: true },
	/** The miner's faulty sectors. */
	power: { uses: ['member', 'reader', 'path', 'sectors'], follows: ['proof', 'deadline'], isOnChain: true },
	/** WinningPoSt. */
	block: { follows: [...SOFTWARE, 'member', 'roles', 'params', 'verifier', 'slot', 'link', 'connection'] },
	/** What the mesh knows about the miner. */
	evidence: { follows: [...PROVING, ...CHAIN, ...SOFTWARE, 'clock', 'adapter', 'signers', 'sender'] },
};
