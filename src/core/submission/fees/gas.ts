/**
 * The gas limit that a partition's proof will need, for decisions that are made before its message is prepared. It is
 * the full node's estimate if there is one. Otherwise it comes from the model in domain/chain/gas.ts, which errs upwards.
 *
 * Invariant: an estimate is used only for a proof with the same skipped sectors, because skips change the gas.
 *
 * Example: the model expects about 26 million gas for a proof without skips. The full node then estimates 24 million,
 * and that figure counts from now on. For a proof of the same partition that skips a sector, the model applies again.
 */

import { Bitfield } from '../../../domain/bitfield.ts';
import { proofGas } from '../../../domain/chain/gas.ts';
import type { ChainView, ChallengeView } from '../../api.ts';
import { manifestOf, type Partition } from '../../deadlines/index.ts';
import { isAccepted, messagesFor } from '../messages.ts';
import { progressOf, type Uses } from '../state.ts';

export function expectedGas(
	state: Uses<'manifests' | 'submissions' | 'messages'>,
	view: ChainView,
	partition: Partition,
	skipped: Bitfield,
): number {
	const estimated = estimatedGas(state, partition, skipped);
	if (estimated !== undefined) return estimated;
	const { item } = partition;
	const { due = [], shapes = [] } = challengeOf(view, partition) ?? {};
	const shape = shapes[due.findIndex((other) => other.partition === item.partition)];
	const recovering = recoveringIn(state, view, partition);
	return proofGas(manifestOf(state, partition) ?? Bitfield.empty, shape ?? { size: item.sectorCount, expiryDays: 1 }, {
		faults: skipped.subtract(recovering),
		retracted: skipped.intersect(recovering),
		recovered: recovering.subtract(skipped),
	});
}

/** What a full node estimated for a proof with these skips, when this node or another submitter asked. */
export function estimatedGas(
	state: Uses<'submissions' | 'messages'>,
	partition: Partition,
	skipped: Bitfield,
): number | undefined {
	const own = state.submissions.get(partition.item.id)?.estimates.find((other) => other.skipped.equals(skipped));
	if (own !== undefined) return own.gasLimit;
	return messagesFor(state, partition).find((message) => {
		const { call } = message.submission;
		return isAccepted(message) && call.kind === 'submit-post' && call.params.skipped.equals(skipped);
	})?.submission.signed.message.gasLimit;
}

/** Keeps two estimates, for the best result and for its fallback. */
export function noteEstimate(
	state: Uses<'submissions'>,
	partition: Partition,
	skipped: Bitfield,
	gasLimit: number,
): void {
	const progress = progressOf(state, partition);
	const others = progress.estimates.filter((other) => !other.skipped.equals(skipped));
	progress.estimates = [{ skipped, gasLimit }, ...others].slice(0, 2);
}

export function recoveringIn(state: Uses<'manifests'>, view: ChainView, partition: Partition): Bitfield {
	const recovering = challengeOf(view, partition)?.recovering;
	return recovering?.intersect(manifestOf(state, partition) ?? Bitfield.empty) ?? Bitfield.empty;
}

function challengeOf({ challenges }: ChainView, { item }: Partition): ChallengeView | undefined {
	return challenges.find(({ challenge }) => challenge.close === item.close);
}
