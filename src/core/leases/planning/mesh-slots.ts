/**
 * The core's one description of the mesh's slots: whose they are, what they accept, how fast they are and what they
 * are proving. The latest start, the overload alarm and the reserve slots all plan with it.
 *
 * These are the slots that can work now, as far as the heartbeats show them. The operator's forecast also needs broken
 * and absent ones, and lists those from the members' profiles, which the core does not read (`ForecastSlot`).
 *
 * Invariant: each slot counts with the planning time of its own prover, as it does in the operator's forecast.
 *
 * Example: p1 needs 4 minutes per proof, and p2 needs 10. Both find that the mesh needs 10 minutes for three proofs.
 * If each took the other to be like itself, p1 would find 8 and start too late, and p2 would find 20 and skip too early.
 */

import type { NodeRecord } from '../../../codec/mesh/record.ts';
import type { NodeId } from '../../../domain/ids.ts';
import type { Partition } from '../../deadlines/index.ts';
import { hasRole, isPeerPresent, type Peer } from '../../membership/index.ts';
import {
	filterOf,
	hasFailedLast,
	hasFailedRetry,
	ownCapacity,
	publishedTimes,
	slotProofMs,
	slowestProofMs,
	supportsProofType,
	whyFiltered,
} from '../../slots/index.ts';
import { isSlowProof } from '../peers/expiry.ts';
import { servesMiner } from '../peers/peer-leases.ts';
import type { LeasesContext } from '../state.ts';
import { isSlotStalled, type RunningProof, runningIn, runningOn } from './running-proofs.ts';
import { needsProof } from './unproven.ts';

/**
 * A slot is unreliable if its latest proof failed or is slow, or if its node is still syncing. `hopeful` counts on it, so
 * that a retry or a restart causes no skips. `wary` does not.
 */
export type Outlook = 'hopeful' | 'wary';

export interface MeshSlot {
	readonly holder: NodeId;
	readonly accepts: (partition: Partition) => boolean;
	readonly proofMs: (partition: Partition) => number;
	readonly running?: RunningProof | undefined;
}

/** The ordinary slots of this node and of its peers, up to the number that the roster grants each. */
export function meshSlots(state: LeasesContext, outlook: Outlook): readonly MeshSlot[] {
	const peers = state.peers.entries().flatMap(([id, peer]) => peerSlots(state, id, peer, outlook));
	return [...localSlots(state, outlook), ...peers];
}

/** Only this node's, because heartbeat records leave reserve slots out. */
export function reserveSlots(state: LeasesContext): readonly MeshSlot[] {
	return state.slots.reserves.map((name) => localSlot(state, name));
}

/** How long the slot's running proof still needs, or 0. */
export function busyMs({ running, proofMs }: MeshSlot): number {
	return running === undefined ? 0 : Math.max(0, proofMs(running.partition) - running.elapsedMs);
}

/** True if the local slot may prove the partition, once it is free. */
export function slotAccepts(state: LeasesContext, name: string, partition: Partition): boolean {
	const { self, proofTypes } = state.config;
	const { miner, proofType } = partition.item;
	const isProver = hasRole(state, self, 'prover', miner) && proofTypes.includes(proofType);
	return isProver && whyFiltered(state, filterOf(state, name), partition) === null;
}

function localSlots(state: LeasesContext, outlook: Outlook): readonly MeshSlot[] {
	const { names, busy } = state.slots;
	const isUnreliable = (slot: string): boolean => hasFailedLast(state, slot) || isSlotStalled(state, slot);
	// The roster may grant this node fewer slots than it has. The busy ones are then kept.
	return names
		.filter((slot) => (outlook === 'hopeful' ? !hasFailedRetry(state, slot) : !isUnreliable(slot)))
		.sort((a, b) => Number(busy.has(b)) - Number(busy.has(a)))
		.slice(0, ownCapacity(state))
		.map((slot) => localSlot(state, slot));
}

function localSlot(state: LeasesContext, name: string): MeshSlot {
	return {
		holder: state.config.self,
		accepts: (partition) => slotAccepts(state, name, partition),
		proofMs: (partition) => slotProofMs(state, partition, name),
		running: runningIn(state, name),
	};
}

/**
 * A record lists a peer's device models, but not how many slots each has. `hopeful` gives each slower model one slot,
 * and the fastest all others. `wary` takes every slot to be the slowest. The fastest slot comes first.
 */
function peerSlots(state: LeasesContext, id: NodeId, peer: Peer, outlook: Outlook): readonly MeshSlot[] {
	const record = peer.record?.envelope.body;
	if (record === undefined || record.slots === 0 || !isPeerPresent(state, peer)) return [];
	const count = Math.min(record.slots, state.roster.byId.get(id)?.slots ?? 0);
	const running = runningOn(state, id);
	const accepts = (partition: Partition): boolean =>
		hasRole(state, id, 'prover', partition.item.miner) &&
		supportsProofType(record, partition.item.proofType) &&
		servesMiner(state, id, peer, partition);
	const slots = Array.from({ length: count }, (_, index): MeshSlot => {
		const proofMs = (partition: Partition): number => {
			const times = publishedTimes(record.estimates, partition.item.proofType);
			const ms = outlook === 'wary' ? times.at(-1) : hopefulMs(times, count, index);
			return ms ?? slowestProofMs(state, partition);
		};
		return { holder: id, accepts, proofMs, running: running[index] };
	});
	return outlook === 'wary' && isPeerUnreliable(state, record, slots) ? [] : slots;
}

/** `times` has one entry per device model, fastest first. With 4 and 10 minutes, three slots get 4, 4 and 10. */
function hopefulMs(times: readonly number[], slotCount: number, slotIndex: number): number | undefined {
	const extraFastSlots = Math.max(0, slotCount - times.length);
	return times[Math.max(0, slotIndex - extraFastSlots)];
}

/** A record does not say which device runs which lease, so one slow or failed proof counts against all its slots. */
function isPeerUnreliable(state: LeasesContext, record: NodeRecord, slots: readonly MeshSlot[]): boolean {
	const hasFailed = record.ended.some(({ work, reason }) => {
		const partition = state.partitions.get(work);
		return (reason === 'failed' || reason === 'unverified') && partition !== undefined && needsProof(state, partition);
	});
	const isSlow = slots.some(
		({ running, proofMs }) => running && isSlowProof(running.elapsedMs, proofMs(running.partition)),
	);
	return !record.synced || hasFailed || isSlow;
}
