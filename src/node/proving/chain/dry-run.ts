/** Builds the jobs of a dry run. It uses a past challenge, so any deadline can be proven at any time. */
import { Bitfield } from '../../../domain/bitfield.ts';
import { type DeadlineInfo, sectorsToProve, type TipSetKey } from '../../../domain/chain/chain.ts';
import { PosterError } from '../../../domain/errors.ts';
import { type ActorId, type DeadlineIndex, type Epoch, epoch, type PartitionIndex } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Challenge, DuePartition } from '../../../domain/work.ts';
import type { Chain } from '../../../ports/chain.ts';
import type { DuePartitions } from './due-partitions.ts';

export interface DryRunRequest {
	/** Identifies the run. */
	readonly nonce: number;
	readonly miner: ActorId;
	readonly deadline: DeadlineIndex;
	readonly partition: PartitionIndex | null;
	readonly includeFaulty?: boolean;
	readonly excluded?: Bitfield;
}

export interface DryRun {
	readonly challenge: Challenge;
	readonly due: readonly DuePartition[];
}

/** A dry run belongs to no real challenge window. */
const NO_OPEN_EPOCH = -1;

/** Rejects `compute-unknown-miner`, `compute-no-deadline`, `compute-faulty`, `compute-no-partition` and the chain's errors. */
export async function makeDryRun(
	chain: Chain,
	partitions: DuePartitions,
	miners: readonly ActorId[],
	{ nonce, miner, deadline, partition, includeFaulty, excluded = Bitfield.empty }: DryRunRequest,
): Promise<DryRun> {
	if (!miners.includes(miner)) {
		throw new PosterError('compute-unknown-miner', `the roster does not assign miner f0${miner} to this chain node`, {
			advice: `It follows: ${miners.map((id) => `f0${id}`).join(', ')}`,
		});
	}
	const head = await chain.head();
	const info = await chain.provingDeadline(miner, head.key);
	if (deadline >= info.periodDeadlines) {
		throw new PosterError('compute-no-deadline', `deadline ${deadline} does not exist`, {
			advice: `Deadlines are numbered 0 to ${info.periodDeadlines - 1}.`,
		});
	}
	const { windowPoStProofType } = await chain.minerInfo(miner, head.key);
	const all = await partitions.read({
		miner,
		deadline,
		openEpoch: NO_OPEN_EPOCH,
		posted: Bitfield.empty,
		at: head.key,
		select: (sets) => (includeFaulty ? sets.live : sectorsToProve(sets)).subtract(excluded),
	});
	const due = partition === null ? all : all.filter((item) => item.partition === partition);
	if (all.length === 0 && excluded.size === 0) await refuseFaulty(chain, miner, deadline, head.key);
	if (partition !== null && due.length === 0 && all.length > 0 && excluded.size === 0) {
		const message = `deadline ${deadline} has nothing to prove in partition ${partition}`;
		const advice = `Partitions with sectors to prove: ${all.map((item) => item.partition).join(', ')}`;
		throw new PosterError('compute-no-partition', message, { advice });
	}
	const challengeEpoch = lastChallenge(info, deadline, head.height);
	const challenge: Challenge = {
		kind: 'dry',
		nonce,
		miner,
		periodStart: info.periodStart,
		deadline,
		challenge: challengeEpoch,
		open: head.height,
		close: epoch(head.height + limits.dryRunWindows * info.challengeWindow),
		randomness: await chain.postRandomness(miner, challengeEpoch, head.key),
		proofType: windowPoStProofType,
	};
	return { challenge, due };
}

/** A deadline whose sectors are all faulty must not be reported as empty. */
async function refuseFaulty(chain: Chain, miner: ActorId, deadline: DeadlineIndex, at: TipSetKey): Promise<void> {
	const states = await chain.partitions(miner, deadline, at);
	const faulty = states.reduce((sum, state) => sum + state.faulty.size, 0);
	if (faulty === 0) return;
	throw new PosterError('compute-faulty', `all ${faulty} sectors of deadline ${deadline} are faulty`, {
		advice: 'Declare them recovered with `poster-node recover`, or add --include-faulty to test them.',
		meta: { faulty },
	});
}

/** The deadline's most recent challenge epoch, or the head if the chain is too young to have one. */
function lastChallenge(info: DeadlineInfo, deadline: DeadlineIndex, head: Epoch): Epoch {
	const thisPeriod = info.periodStart + deadline * info.challengeWindow - info.challengeLookback;
	const last = thisPeriod <= head ? thisPeriod : thisPeriod - info.provingPeriod;
	return epoch(last > 0 ? last : head);
}
