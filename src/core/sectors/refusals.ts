/**
 * A refusal is a storage node's signed statement that it failed to read sectors in two different epochs.
 *
 * It is the evidence that lets a prover skip those sectors without further waiting (proofs/skips.ts). A skipped sector
 * becomes faulty, so a single failed read is not enough.
 *
 * Example: sector 7 fails in epoch 80, and again in 81. The node publishes a refusal with `first` set to 80. In epoch
 * 90 the read succeeds, and an empty refusal replaces the earlier one.
 */

import { Bitfield } from '../../domain/bitfield.ts';
import { type NodeId, epoch as toEpoch, type WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { EventOf } from '../api.ts';
import type { Partition } from '../deadlines/index.ts';
import { hasRole, isNewer, publish, selfHasRole } from '../membership/index.ts';
import {
	currentEpoch,
	del,
	ignore,
	keys,
	longEpochMs,
	put,
	SortedMap,
	type StatementOf,
	writeStatement,
} from '../runtime/index.ts';
import type { LocalReads, Uses } from './state.ts';

/** The latest refusal of each storage node for the partition. */
export function refusalsOf(state: Uses<'refusals'>, { item }: Partition): readonly StatementOf<'ref'>[] {
	return state.refusals.get(item.id)?.values() ?? [];
}

export function refusalBy(
	state: Uses<'refusals'>,
	{ item }: Partition,
	holder: NodeId,
): StatementOf<'ref'> | undefined {
	return state.refusals.get(item.id)?.get(holder);
}

/** Peers' signed refusals to attach to a result. This node's own refusal is published separately. */
export function refusalsToAttach(
	state: Uses<'refusals'>,
	partition: Partition,
	skipped: Bitfield,
): readonly Uint8Array[] {
	const raws = refusalsOf(state, partition).flatMap(({ envelope, raw }) =>
		raw !== null && raw.length <= limits.refusalBytes && envelope.body.sectors.intersect(skipped).size > 0 ? [raw] : [],
	);
	return raws.slice(0, limits.resultRefusals);
}

export function onRefusal(state: Uses<'roster' | 'partitions' | 'refusals'>, statement: StatementOf<'ref'>): void {
	const { envelope } = statement;
	const { work: id, sectors, first } = envelope.body;
	const partition = state.partitions.get(id);
	if (partition === undefined) {
		ignore(state, 'refusal-of-unknown-work');
		return;
	}
	if (!hasRole(state, envelope.from, 'storage', partition.item.miner)) {
		ignore(state, 'refusal-without-role');
		return;
	}
	// The first failure must lie between the challenge and the epoch of the statement. That is not checked for an empty
	// refusal, which retracts an earlier one, nor for a request, which works without epochs.
	const isDated = sectors.size > 0 && partition.item.kind !== 'request';
	if (isDated && (envelope.epoch <= first || first < partition.item.challenge)) {
		ignore(state, 'refusal-too-quick');
		return;
	}
	const previous = refusalBy(state, partition, envelope.from);
	if (previous !== undefined && !isNewer(envelope, previous.envelope)) {
		ignore(state, 'stale-refusal');
		return;
	}
	state.refusals.obtain(id, () => new SortedMap()).set(envelope.from, statement);
	put(state, keys.refusal(id, envelope.from), writeStatement(statement));
	state.dirty = true;
}

/**
 * Records the outcome of generating local vanilla proofs, and publishes a refusal when the set of refused sectors
 * changes.
 */
export function onSectorsRead(
	state: Uses<'identity' | 'roster' | 'partitions' | 'localReads' | 'refusals'>,
	{ work: id, ok, failed }: EventOf<'opened'>,
): void {
	const partition = state.partitions.get(id);
	if (partition === undefined) return;
	const chainEpoch = currentEpoch(state.clock, state.now);
	// A mesh that knows no epoch still serves requests. The holder then counts epochs of local time.
	const usesLocalTime = chainEpoch < 0 && partition.item.kind === 'request';
	const epoch = usesLocalTime ? Math.floor(state.now / longEpochMs(state.clock)) : chainEpoch;
	const reads = state.localReads.obtain(id, () => initialReads(state, partition));
	const bad = Bitfield.of(failed.map(({ sector }) => sector)).subtract(ok);
	const failedAgain = noteFailures(reads, ok, bad, epoch);
	reads.ok = reads.ok.union(ok).subtract(bad);
	const refused = reads.failedTwice.union(failedAgain).subtract(ok);
	const changed = !refused.equals(reads.failedTwice);
	reads.failedTwice = refused;
	state.dirty = true;
	if (!changed || !selfHasRole(state, 'storage', partition.item.miner)) return;
	// A refusal carries one epoch for all its sectors: the latest of their first failures.
	const firstFailures = [...reads.failedFirst].filter(([, sectors]) => sectors.intersect(refused).size > 0);
	const body = { work: id, sectors: refused, first: toEpoch(firstFailures.at(-1)?.[0] ?? epoch) };
	onRefusal(state, { envelope: publish(state, { kind: 'ref', body }), raw: null });
}

/** A refusal from a previous run stands until the sector is read successfully. */
function initialReads(state: Uses<'refusals'>, partition: Partition): LocalReads {
	const refused = refusalBy(state, partition, state.config.self)?.envelope.body;
	const failedFirst = new SortedMap<number, Bitfield>();
	if (refused !== undefined && refused.sectors.size > 0) failedFirst.set(refused.first, refused.sectors);
	return { ok: Bitfield.empty, failedFirst, failedTwice: refused?.sectors ?? Bitfield.empty };
}

/** Records the epoch of each sector's first failure. Returns the sectors that also failed in an earlier epoch. */
function noteFailures({ failedFirst }: LocalReads, ok: Bitfield, bad: Bitfield, epoch: number): Bitfield {
	let newlyFailed = bad;
	let failedAgain = Bitfield.empty;
	for (const [first, sectors] of [...failedFirst]) {
		newlyFailed = newlyFailed.subtract(sectors);
		if (first < epoch) failedAgain = failedAgain.union(sectors.intersect(bad));
		const stillFailing = sectors.subtract(ok);
		if (stillFailing.size > 0) failedFirst.set(first, stillFailing);
		else failedFirst.delete(first);
	}
	if (newlyFailed.size > 0) failedFirst.set(epoch, (failedFirst.get(epoch) ?? Bitfield.empty).union(newlyFailed));
	return failedAgain;
}

/** Deletes this module's data about a retired partition. */
export function forgetRefusals(state: Uses<'localReads' | 'refusals'>, id: WorkId): void {
	for (const peer of state.refusals.get(id)?.keys() ?? []) del(state, keys.refusal(id, peer));
	state.refusals.delete(id);
	state.localReads.delete(id);
}
