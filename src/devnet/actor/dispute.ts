/**
 * DisputeWindowedPoSt (method 24). Any account may dispute an optimistically accepted proof. The dispute fails if the
 * proof verifies. Source: builtin-actors `actors/miner/src/lib.rs`.
 */
import type { DisputeWindowedPoStParams } from '../../codec/chain/miner-params.ts';
import { unionOf } from '../../domain/bitfield.ts';
import { min } from '../../domain/chain/fees.ts';
import { deadlineInfo, disputable } from '../deadlines.ts';
import { invalidPostFee, provingPeriod } from '../policy.ts';
import { Abort, ensure, ensureArgument, exitCode } from './abort.ts';
import type { CallContext } from './context.ts';
import { applyPenalty } from './monies.ts';
import { addFaults, partitionAt, withPartition } from './partition.ts';
import { activeSectors, type Deadline, type Miner, type RecordedPost, withDeadline } from './state.ts';
import { verifyWindowPost } from './verify-post.ts';

/** Text of a dispute that failed because the proof is valid. */
export const VALID_POST = 'failed to dispute valid post';

export interface Disputed {
	readonly miner: Miner;
	/** The disputer's reward in attoFIL, paid from the miner's penalty. */
	readonly reward: bigint;
	readonly burnt: bigint;
}

export async function disputeWindowedPost(
	context: CallContext,
	miner: Miner,
	params: DisputeWindowedPoStParams,
): Promise<Disputed> {
	const { policy, epoch } = context;
	ensureArgument(
		params.deadline < policy.periodDeadlines,
		`invalid deadline ${params.deadline} of ${policy.periodDeadlines}`,
	);
	ensure(
		disputable(policy, miner.periodStart, params.deadline, epoch),
		exitCode.forbidden,
		`can only dispute window posts during the dispute window (${policy.disputeWindow} epochs after the challenge window closes)`,
	);
	const deadline = miner.deadlines[params.deadline] as Deadline;
	const post = takePost(deadline, params.postIndex);
	const partitions = [...post.partitions].map((index) => partitionAt(deadline.closed, index));
	const good = unionOf(partitions.map(activeSectors));
	const proven = provenPeriodStart(context, miner, params.deadline);
	const { challenge } = deadlineInfo(policy, proven, params.deadline, epoch);
	const verification = await verifyWindowPost(context, miner, challenge, good, post.proof);
	if (verification.ok) throw new Abort(exitCode.illegalArgument, VALID_POST);
	return punish(context, withDeadline(miner, params.deadline, fault(deadline, params.postIndex, post)), good.size);
}

/** Period in which the deadline's last proofs were made. */
function provenPeriodStart({ policy }: CallContext, miner: Miner, deadline: number): number {
	return miner.currentDeadline < deadline ? miner.periodStart - provingPeriod(policy) : miner.periodStart;
}

function takePost(deadline: Deadline, index: number): RecordedPost {
	const post = deadline.closed.proofs[index];
	if (post === undefined) {
		throw new Abort(exitCode.illegalArgument, `failed to load proof for dispute: proof ${index} not found`);
	}
	return post;
}

/** Faults the sectors that were active at the close, and removes the proof so that it cannot be disputed twice. */
function fault(deadline: Deadline, postIndex: number, post: RecordedPost): Deadline {
	const { closed } = deadline;
	let next: Deadline = { ...deadline, closed: { ...closed, proofs: closed.proofs.with(postIndex, undefined) } };
	for (const index of post.partitions) {
		const disputed = activeSectors(partitionAt(closed, index));
		next = withPartition(next, index, addFaults(partitionAt(next, index), disputed));
	}
	return next;
}

function punish({ policy }: CallContext, miner: Miner, sectors: number): Disputed {
	const paid = applyPenalty(miner, invalidPostFee(policy, sectors) + policy.disputeReward);
	const reward = min(paid.burnt, policy.disputeReward);
	return { miner: paid.miner, reward, burnt: paid.burnt - reward };
}
