/**
 * Reads the core between steps. A read changes no decision and sets no timer, so the node's features can call it at any
 * time. Nothing else outside the core looks into its state, apart from the recorder.
 */

import type { Extension } from '../codec/mesh/extension.ts';
import type { NodeRecord } from '../codec/mesh/record.ts';
import { Bitfield } from '../domain/bitfield.ts';
import type { RecoveryItem } from '../domain/chain/recovery.ts';
import type { ActorId, CidText, Epoch, Hex32, NodeId, WorkId } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import type { Facts } from '../domain/monitoring/alarms.ts';
import type { PoStProofType } from '../domain/proofs/proof.ts';
import { isGranted, type Role, type RosterPeer } from '../domain/roster.ts';
import type { WorkItem } from '../domain/work.ts';
import type { ChainView, CoreConfig, ItemFilter, SlotFilter, StoredResult, View } from './api.ts';
import { isClosed, manifestOf, type Partition, recentPartitions } from './deadlines/index.ts';
import { currentExtension, extensionsWith } from './extensions/index.ts';
import {
	type CallerDeadline,
	currentRandomness,
	type NeededProof,
	type RequestedDeadline,
	type RequestOutcome,
	requestedDeadline,
	requestOutcome,
	requestProgress,
	timelyProofs,
} from './leases/index.ts';
import * as membership from './membership/index.ts';
import type { State } from './poster.ts';
import { awaitedSkips, bestResult, isReopened, replicasOf } from './proofs/index.ts';
import { alarmFacts, currentEpoch, type EpochMark, inspect, longEpochMs, shortEpochMs } from './runtime/index.ts';
import {
	giveUpsOf,
	holdersOf,
	holdingsOf,
	isLikelyHolder,
	type MemberGiveUp,
	mayGiveUp,
	sourcesOf,
} from './sectors/index.ts';
import { filterOf, measuredMs, ownEstimates } from './slots/index.ts';
import { includedAt, isDead, messagesFor, pendingMessages, sendsFirst, standbyEpoch } from './submission/index.ts';
import { liveHoldOf, type Outcome, outcomeOf, storedResults, view } from './views/index.ts';

export { type Demand, estimateOf, type Fit, fitProofs, planningMs, publishedTimes, type Slot } from './slots/index.ts';
export type { MemberGiveUp, NeededProof, Outcome, RequestOutcome };

interface ExtensionStatement {
	readonly from: NodeId;
	readonly epoch: Epoch;
	readonly body: Extension;
}

export interface HeldProof {
	readonly item: WorkItem;
	readonly sectors: Bitfield;
	readonly until: Epoch;
	/** A holder can read some of the sectors again. */
	readonly isReopened: boolean;
	/** It waits only for a few sectors whose files are still arriving. */
	readonly isArriving: boolean;
}

export interface MemberView extends RosterPeer {
	readonly self: boolean;
	/** Heartbeats arrive or a probe was answered, and no later probe or closed connection contradicts that. */
	readonly isUp: boolean;
	/** A stream can be opened to the member. */
	readonly isReachable: boolean;
	readonly isConnected: boolean;
	/** The age of `record`, the last heartbeat. Both are null if none has arrived since this node started. */
	readonly silentMs: number | null;
	readonly record: NodeRecord | null;
	/** Grows with each start of the member. Null without a record. */
	readonly incarnation: number | null;
	/** The last epoch that the member reported, or -1. */
	readonly epoch: number;
}

/** The object keeps its identity for as long as the core holds the partition. */
export interface PartitionView extends Readonly<Pick<Partition, 'item' | 'posted' | 'localView'>> {
	readonly announcers: { has(id: NodeId): boolean };
}

export interface ReserveSlotView extends SlotView {
	/** Empty until the slot is timed. */
	readonly times: readonly { readonly proofType: PoStProofType; readonly p95Ms: number }[];
}

/** A proving slot of this node that is in service. */
export interface SlotView extends Pick<SlotFilter, 'miners'> {
	readonly name: string;
	readonly proofTypes: CoreConfig['proofTypes'];
}

export class CoreReader {
	readonly self: NodeId;
	readonly #state: State;
	readonly #now: () => number;
	/**
	 * Cache of `members`, which features call once per miner. It lasts for one step, and at most one tick. `step` is the
	 * state's `out`, which is a new object in every step.
	 */
	#members: { readonly step?: object; readonly at: number; readonly all: readonly MemberView[] } = { at: 0, all: [] };

	constructor(state: State, now: () => number) {
		this.self = state.config.self;
		this.#state = state;
		this.#now = now;
	}

	view(shows: ItemFilter): View {
		return view(this.#state, this.#now(), shows);
	}

	/** When the rules last ran. They run after every change of the state, apart from the renewal of a heartbeat. */
	decidedAt(): number {
		return this.#state.decidedAt;
	}

	/** -1 while it is unknown. */
	epoch(): Epoch {
		return currentEpoch(this.#state.clock, this.#now());
	}

	/** The last head of the local full node, and the epoch that the other chain nodes report. */
	epochMarks(): { readonly own: EpochMark | null; readonly others: EpochMark | null } {
		return { own: this.#state.clock.own, others: this.#state.clock.others };
	}

	longEpochMs(): number {
		return longEpochMs(this.#state.clock);
	}

	get config(): CoreConfig {
		return this.#state.config;
	}

	/** `maxGuessMs` caps the result until an epoch has been measured or configured. */
	shortEpochMs(maxGuessMs: number = Number.MAX_SAFE_INTEGER): number {
		const { clock } = this.#state;
		return shortEpochMs({ ...clock, guessMs: Math.min(clock.guessMs, maxGuessMs) });
	}

	nameOf(id: NodeId): string {
		return membership.nameOf(this.#state, id);
	}

	/** True once a sync with a peer has completed, or if there is no peer. With `orTimedOut`, also after `FIRST_SYNC_MS`. */
	hasSynced(orTimedOut: boolean): boolean {
		const isAlone = this.#state.roster.roster.peers.length === 1;
		return isAlone || this.#state.catchUp.completed > 0 || (orTimedOut && this.#read(membership.isSynced));
	}

	/** True if this node is configured for the role and the roster grants it. */
	hasRole(role: Role, miner?: ActorId): boolean {
		return membership.selfHasRole(this.#state, role, miner);
	}

	/** 0 while the event loop keeps up. Each late tick adds one, up to `limits.healthMost`. */
	overload(): number {
		return this.#state.liveness.health;
	}

	/** True if this node only stores sectors or relays, in a large mesh. */
	hasQuietRoles(): boolean {
		return membership.hasQuietRoles(this.#state, this.self);
	}

	/** The members by id, including this node. With a role, only those to which the roster grants it. */
	members(role?: Role, miner?: ActorId): readonly MemberView[] {
		return this.#read((state) => {
			if (this.#members.step !== state.out || state.now - this.#members.at >= limits.tickMs) {
				const all = state.roster.roster.peers.map((entry) => memberView(state, entry));
				this.#members = { step: state.out, at: state.now, all };
			}
			const { all } = this.#members;
			if (role === undefined) return all;
			if (miner === undefined) return all.filter(({ roles }) => roles.includes(role));
			return all.filter(
				(member) => isGranted(member, role, miner) && membership.hasRole(state, member.id, role, miner),
			);
		});
	}

	/** The object keeps its identity until the member publishes other holdings. */
	holdingsOf(id: NodeId, miner: ActorId): Pick<Bitfield, 'intersect'> | null {
		return this.#read((state) => holdingsOf(state, id, miner));
	}

	/** True if the member has published that it has no sector of the miner. */
	listsNoSector(id: NodeId, miner: ActorId): boolean {
		const held = this.holdingsOf(id, miner);
		return held instanceof Bitfield && held.size === 0;
	}

	holdersOf(miner: ActorId, sectors: Bitfield): readonly NodeId[] {
		return this.#read((state) => holdersOf(state, miner, sectors));
	}

	/** The members that are likely to hold any of the sectors, in the order in which to ask them. */
	likelyHolders(miner: ActorId, sectors: Bitfield): readonly NodeId[] {
		const sources = this.#read((state) => sourcesOf(state, miner, sectors));
		return sources.filter(isLikelyHolder).map(({ id }) => id);
	}

	/** The number of sectors in this node's storage paths. Null before the first scan. */
	ownSectorCount(): number | null {
		const { own } = this.#state.holdings;
		return own.size === 0 ? null : own.values().reduce((sum, { size }) => sum + size, 0);
	}

	/** The extension statements of all members. The list and each body keep their identity until they change. */
	extensions(keyPrefix: string): readonly ExtensionStatement[] {
		return extensionsWith(this.#state, keyPrefix);
	}

	currentExtension(author: NodeId, key: string): Extension | undefined {
		return currentExtension(this.#state, author, key);
	}

	partitions(): readonly PartitionView[] {
		return this.#state.partitions.values();
	}

	partition(work: WorkId): PartitionView | undefined {
		return this.#state.partitions.get(work);
	}

	itemOf(work: WorkId): WorkItem | RecoveryItem | undefined {
		return (this.#state.partitions.get(work) ?? this.#state.recoveries.get(work))?.item;
	}

	outcomeOf(partition: PartitionView): Outcome {
		return outcomeOf(this.#state, this.#now(), partition as Partition);
	}

	/** Null until the partition's manifest has arrived. */
	sectorsOf(partition: PartitionView): Bitfield | null {
		return manifestOf(this.#state, partition as Partition);
	}

	/** True if this node holds a verified proof of the partition, even one that skips sectors. */
	hasResult(work: WorkId): boolean {
		const partition = this.#state.partitions.get(work);
		return partition !== undefined && bestResult(this.#state, partition) !== null;
	}

	requestOutcome(work: WorkId): RequestOutcome | null {
		return this.#read((state) => requestOutcome(state, work));
	}

	requestProgress(work: WorkId): 'gathered' | 'stalled' | null {
		return this.#read((state) => requestProgress(state, work));
	}

	/** Identifies the deadline that the miner's software works on, or is about to start. */
	currentRandomness(miner: ActorId): Hex32 | undefined {
		return this.#read((state) => currentRandomness(state, miner));
	}

	requestedDeadline(deadline: CallerDeadline, others: readonly CallerDeadline[] = []): RequestedDeadline {
		return this.#read((state) => requestedDeadline(state, deadline, others));
	}

	/** The partitions that close by `lastClose` and lack a proof, but will get it before the safety margin. */
	timelyProofs(lastClose: number): readonly WorkId[] {
		return this.#read((state) => timelyProofs(state, lastClose));
	}

	/** The epoch from which standby mode sends the partition's proof. -Infinity in the other modes. */
	standbyEpoch(work: WorkId): number {
		return this.#read((state) => {
			const partition = state.partitions.get(work);
			if (partition === undefined) return -Infinity;
			return standbyEpoch(state, partition, state.chain.views.get(partition.item.miner));
		});
	}

	/** True if standby mode sends a proof of this deadline before the miner software can. */
	sendsFirst({ miner, close }: Pick<WorkItem, 'miner' | 'close'>): boolean {
		return this.#read((state) => sendsFirst(state, state.chain.views.get(miner), close));
	}

	/** The verified proofs that wait for a better one, with the skipped sectors that they wait for. */
	heldProofs(): readonly HeldProof[] {
		return this.#read((state) =>
			recentPartitions(state).flatMap((partition) => {
				const hold = liveHoldOf(state, partition);
				if (hold === null) return [];
				return {
					item: partition.item,
					sectors: awaitedSkips(state, partition),
					until: hold.until,
					isArriving: hold.reason === 'sectors-arriving',
					isReopened: isReopened(state, partition),
				};
			}),
		);
	}

	/** The operator's decisions about the miner's unreadable sectors, oldest first. */
	giveUps(miner: ActorId): readonly MemberGiveUp[] {
		return giveUpsOf(this.#state, miner);
	}

	/** True if the other members accept this node's decisions about the miner's sectors. */
	mayGiveUp(miner: ActorId): boolean {
		return mayGiveUp(this.#state, this.self, miner);
	}

	storedResults(): readonly StoredResult[] {
		return storedResults(this.#state);
	}

	/** True if a proof of this node is still needed, and no other member has stored it. */
	holdsOnlyCopy(): boolean {
		return this.#read((state) =>
			state.partitions.values().some((partition) => {
				const isOwn = bestResult(state, partition)?.statement.envelope.from === this.self;
				return isOwn && !partition.posted && !isClosed(state, partition) && replicasOf(state, partition).length < 2;
			}),
		);
	}

	/** The partitions that this node gathers or proves, and the number of slots that are proving. */
	load(): { readonly jobs: readonly WorkId[]; readonly busySlots: number; readonly isDraining: boolean } {
		const { jobs, slots } = this.#state;
		return { jobs: jobs.keys(), busySlots: slots.busy.size, isDraining: slots.draining };
	}

	/** The slots in service, without the reserve slots. */
	slots(): readonly SlotView[] {
		return this.#state.slots.names.map((name) => this.#slotView(name));
	}

	reserveSlots(): readonly ReserveSlotView[] {
		return this.#state.slots.reserves.map((name) => {
			const slot = this.#slotView(name);
			const times = slot.proofTypes.flatMap((proofType) => {
				const p95Ms = measuredMs(this.#state, proofType, name);
				return p95Ms === undefined ? [] : { proofType, p95Ms };
			});
			return { ...slot, times };
		});
	}

	#slotView(name: string): SlotView {
		const filter = filterOf(this.#state, name);
		return { name, miners: filter?.miners ?? null, proofTypes: filter?.proofTypes ?? this.config.proofTypes };
	}

	/** Null until the slot is timed. */
	deviceOf(slot: string): string | null {
		return this.#state.slots.times.entries().find(([key]) => key.startsWith(`${slot}/`))?.[1].device || null;
	}

	timedProofTypes(): CoreConfig['proofTypes'] {
		return ownEstimates(this.#state).map(({ proofType }) => proofType);
	}

	chainView(miner: ActorId): ChainView | undefined {
		return this.#state.chain.views.get(miner);
	}

	/** True while the miner's sender has a message that the chain has not executed. */
	hasPendingMessages(miner: ActorId): boolean {
		const seen = this.chainView(miner);
		return seen !== undefined && pendingMessages(this.#state, seen).length > 0;
	}

	/** When the miner software last landed a proof from a key that we have borrowed, or -1. The history calls it ours. */
	foreignLandingEpoch(miner: ActorId): number {
		const partitions = this.partitions().filter(({ item }) => item.miner === miner);
		const messages = partitions.flatMap((partition) => messagesFor(this.#state, partition as Partition));
		return Math.max(-1, ...messages.flatMap((message) => (message.isForeign ? (includedAt(message) ?? []) : [])));
	}

	/** The miners in watch mode. */
	watchedMiners(): readonly ActorId[] {
		return this.#state.watchedMiners;
	}

	isChainReachable(): boolean {
		return this.#state.chain.reachable;
	}

	/** True if this node's full node has shown the partition as due. */
	wasSeenDue(work: WorkId): boolean {
		return this.#state.submissions.get(work)?.watched === true;
	}

	/** The sectors that the core has been asked to declare. */
	recoverable(work: WorkId): Bitfield {
		return this.#state.recoveries.get(work)?.sectors ?? Bitfield.empty;
	}

	/** The messages of a recovery that landed, the facts of an alarm about it, and the reason why it waits. */
	declaration(work: WorkId): {
		readonly landed: readonly CidText[];
		readonly refusal: Partial<Facts<'submission-refused'>> | undefined;
		readonly reason: string | null;
	} {
		const { messages, submissions } = this.#state;
		return {
			landed: messages
				.values()
				.filter((message) => message.submission.work === work && !isDead(message) && message.passedEpoch !== null)
				.map(({ submission }) => submission.cid),
			refusal: alarmFacts(this.#state, 'submission-refused', work) ?? alarmFacts(this.#state, 'submission-fails', work),
			reason: submissions.get(work)?.reason ?? null,
		};
	}

	#read<T>(read: (state: State) => T): T {
		return inspect(this.#state, this.#now(), () => read(this.#state));
	}
}

/** Nodes that know the same members compute the same order for a key. */
export function rendezvousOrder(key: string, ids: readonly NodeId[]): readonly NodeId[] {
	const nodes = ids.map((id) => ({ id, weight: 1 }));
	return membership.preference(key, nodes).map(({ id }) => id);
}

function memberView(state: State, entry: RosterPeer): MemberView {
	const self = entry.id === state.config.self;
	const peer = state.peers.get(entry.id);
	const heartbeat = (self ? state.heartbeat.own : peer?.record)?.envelope;
	const record = heartbeat?.body ?? null;
	const incarnation = heartbeat?.incarnation ?? null;
	const silentMs = record && (peer === undefined || self ? 0 : state.now - peer.recordAt);
	const isReachable = membership.isReachable(state, entry.id);
	const isUp = self || (peer === undefined ? isReachable : isPeerUp(state, peer, isReachable));
	const epoch = peer?.mark?.epoch ?? -1;
	const isConnected = peer?.connected ?? false;
	return { ...entry, self, isUp, isReachable, isConnected, silentMs, record, incarnation, epoch };
}

function isPeerUp({ now }: State, peer: membership.Peer, isReachable: boolean): boolean {
	// A bad link can lose every heartbeat and probe, but only a running process completes a handshake.
	const hasReconnected = peer.connected && now < peer.disconnectedAt + limits.beaconMs;
	if (hasReconnected) return true;
	// An older connection proves nothing, because a frozen process keeps its connections.
	const isGone = peer.dead || (peer.record !== null && now > membership.recordExpiresAt(peer));
	if (isGone) return false;
	// A member without a connection to this node is up if others still relay its heartbeats.
	const isRelayed = peer.recordAt > peer.disconnectedAt + limits.lastHeartbeatMs;
	// An idle member's next heartbeat is far off, but the probe that follows a reset reaches it through others at once.
	const hasAnswered = peer.aliveAt >= Math.max(0, peer.disconnectedAt);
	return isReachable || isRelayed || hasAnswered;
}
