/**
 * Most members have no full node, but all need to know the epoch. Every signed statement carries its author's epoch, so
 * this file derives it from the statements of chain nodes, and sets the clock (runtime/epoch-clock.ts). It takes the
 * median, so that one wrong full node cannot move the clock. It learns the duration of an epoch in the same way.
 *
 * A mark is an epoch with the local time at which it was seen. A record (`rec`) is a member's heartbeat.
 *
 * Example: three chain nodes report the epochs 100, 100 and 40, because the third is catching up. The mesh epoch is
 * 100.
 */

import { limits } from '../../domain/limits.ts';
import type { EventOf } from '../api.ts';
import {
	type EpochMark,
	intervalMs,
	learnFromPeers,
	longEpochMs,
	reference,
	wakeAtNextTick,
} from '../runtime/index.ts';
import { isPeerPresent } from './failure-detector.ts';
import { isNewer } from './identity.ts';
import { hasRole } from './roster.ts';
import { type Peer, peerOf, type Uses } from './state.ts';

/** Statements arrive at any point within an epoch, so a duration sample must span several epochs. */
const SAMPLE_EPOCHS = 8;

/** Called for every statement of a peer. */
export function observePeerEpoch(state: Uses<'roster' | 'peers'>, event: EventOf<'statement'>): void {
	const { envelope, relay, ageMs } = event;
	const { from, epoch } = envelope;
	// A relay could move the epoch by overstating a record's age. A live chain node always has a recent record, so ignore
	// old ones.
	if (epoch < 0 || ageMs > limits.rankMs || !hasRole(state, from, 'chain')) return;
	const peer = peerOf(state, from);
	if (!carriesCurrentEpoch(peer, event)) return;
	const mark = { epoch, at: state.now - ageMs };
	if (envelope.kind === 'rec' && relay === from) sampleEpochDuration(state, peer, mark);
	// The latest record wins even if its epoch is lower, because the previous report may have been wrong.
	const previousEpoch = peer.mark?.epoch ?? -1;
	if (mark.epoch === previousEpoch || (mark.epoch < previousEpoch && envelope.kind !== 'rec')) return;
	peer.mark = mark;
	const epochMs = longEpochMs(state.clock);
	// Reports arrive at different times. To compare them, each is converted to the time at which epoch 0 would have
	// begun.
	const genesisAt = (report: EpochMark): number => report.at - report.epoch * epochMs;
	const reports = state.peers.values().flatMap((other) => other.mark ?? []);
	// Sort by the epoch extrapolated to now, lowest first.
	const fresh = reports.filter(({ at }) => state.now - at <= limits.rankMs).sort((a, b) => genesisAt(b) - genesisAt(a));
	// The lower and the upper median, which differ only for an even number of reports.
	state.clock.others = fresh[Math.floor((fresh.length - 1) / 2)] ?? mark;
	state.clock.latest = fresh[Math.floor(fresh.length / 2)] ?? mark;
	if (reference(state.clock, state.now) !== state.clock.own) wakeAtNextTick(state);
}

/**
 * Only records are relayed with their age. Any other statement may be days old unless it comes directly from its
 * author's current run. A chain node whose full node has stalled only repeats the mesh epoch, so it does not count.
 */
function carriesCurrentEpoch({ record }: Peer, { envelope, relay }: EventOf<'statement'>): boolean {
	const lastRecord = record?.envelope;
	if (envelope.kind === 'rec')
		return envelope.body.chain && (lastRecord === undefined || isNewer(envelope, lastRecord));
	const isOfCurrentRun = envelope.incarnation >= (lastRecord?.incarnation ?? 0);
	return relay === envelope.from && isOfCurrentRun && lastRecord?.body.chain !== false;
}

/** Pass only records received directly from their author, because a relay can misreport their age. */
function sampleEpochDuration(state: Uses<'roster' | 'peers'>, peer: Peer, mark: EpochMark): void {
	peer.intervalStart ??= mark;
	if (mark.epoch - peer.intervalStart.epoch < SAMPLE_EPOCHS) return;
	peer.epochMs = intervalMs(peer.intervalStart, mark);
	peer.intervalStart = mark;
	if (state.clock.own !== null) return;
	const chainNodes = [...state.peers].filter(
		([id, other]) => other.intervalStart !== null && isPeerPresent(state, other) && hasRole(state, id, 'chain'),
	);
	// Take one sample per chain node and wait for a majority: a node whose epochs run too fast has a sample first.
	const durations = chainNodes.flatMap(([, { epochMs }]) => epochMs ?? []);
	if (durations.length * 2 > chainNodes.length) learnFromPeers(state.clock, durations);
}
