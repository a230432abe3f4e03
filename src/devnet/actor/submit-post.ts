/**
 * SubmitWindowedPoSt (method 5). A proof is accepted optimistically unless it recovers faulty sectors. Source:
 * builtin-actors `actors/miner/src/lib.rs` and `deadline_state.rs`.
 */
import type { SubmitWindowedPoStParams } from '../../codec/chain/miner-params.ts';
import { Bitfield, unionOf } from '../../domain/bitfield.ts';
import { PROOF_BYTES } from '../../domain/proofs/proof.ts';
import { deadlineInfo, isOpen } from '../deadlines.ts';
import { Abort, ensure, ensureArgument, exitCode, within } from './abort.ts';
import { type CallContext, requireControl } from './context.ts';
import { partitionAt, recordSkipped, recoverFaults, withPartition } from './partition.ts';
import { activeSectors, type Deadline, type Miner, type Partition, withDeadline } from './state.ts';
import { verifyWindowPost } from './verify-post.ts';

const RANDOMNESS_HEX = 64;

export interface Submitted {
	readonly miner: Miner;
	/** True when sectors were recovering: the proof was verified and is not kept for disputes. */
	readonly verified: boolean;
}

export async function submitWindowedPost(
	context: CallContext,
	miner: Miner,
	params: SubmitWindowedPoStParams,
): Promise<Submitted> {
	const proof = checkProofs(context, miner, params);
	const current = deadlineInfo(context.policy, miner.periodStart, miner.currentDeadline, context.epoch);
	ensure(
		isOpen(current),
		exitCode.illegalState,
		`proving period ${current.periodStart} not yet open at ${context.epoch}`,
	);
	ensureArgument(
		params.deadline === current.index,
		`invalid deadline ${params.deadline} at epoch ${context.epoch}, expected ${current.index}`,
	);
	checkCommitment(context, params, current.challenge);

	const before = miner.deadlines[current.index] as Deadline;
	const proven = within(`failed to process post submission for deadline ${current.index}`, () =>
		recordProven(before, params),
	);
	const good = unionOf(proven.touched.map(activeSectors));
	ensureArgument(good.size > 0, 'cannot prove partitions with no active sectors');
	if (proven.recovered) {
		const verification = await verifyWindowPost(context, miner, current.challenge, good, proof);
		if (!verification.ok) throw invalidPost(verification.detail);
		return { miner: withDeadline(miner, current.index, proven.deadline), verified: true };
	}
	const recorded = { partitions: Bitfield.of(params.partitions.map(({ index }) => index)), proof };
	const deadline = { ...proven.deadline, proofs: [...proven.deadline.proofs, recorded] };
	return { miner: withDeadline(miner, current.index, deadline), verified: false };
}

/** Runs the checks that need no deadline state. Returns the proof bytes. */
function checkProofs(context: CallContext, miner: Miner, params: SubmitWindowedPoStParams): Uint8Array {
	const { policy } = context;
	const [proof] = params.proofs;
	ensureArgument(
		proof !== undefined && params.proofs.length === 1,
		`expected exactly one proof, got ${params.proofs.length}`,
	);
	ensureArgument(proof.type >= 10 && proof.type <= 14, `proof type Invalid(${proof.type}) not allowed`);
	ensureArgument(
		params.deadline < policy.periodDeadlines,
		`invalid deadline ${params.deadline} of ${policy.periodDeadlines}`,
	);
	ensureArgument(
		params.commitRandomness.length <= RANDOMNESS_HEX,
		`expected at most 32 bytes of randomness, got ${params.commitRandomness.length / 2}`,
	);
	requireControl(context, miner);
	ensureArgument(
		proof.type === miner.proofType,
		`expected proof of type ${proofName(miner.proofType)}, got ${proofName(proof.type)}`,
	);
	const maxBytes = PROOF_BYTES * params.partitions.length;
	ensureArgument(proof.bytes.length <= maxBytes, `expected proof to be smaller than ${maxBytes} bytes`);
	const partitionsMax = Math.min(
		Math.floor(policy.addressedSectorsMax / miner.partitionSectors),
		policy.postedPartitionsMax,
	);
	ensureArgument(
		params.partitions.length <= partitionsMax,
		`too many partitions ${params.partitions.length}, limit ${partitionsMax}`,
	);
	return proof.bytes;
}

function checkCommitment(context: CallContext, params: SubmitWindowedPoStParams, challenge: number): void {
	ensureArgument(
		params.commitEpoch >= challenge,
		`expected chain commit epoch ${params.commitEpoch} to be after ${challenge}`,
	);
	ensureArgument(
		params.commitEpoch < context.epoch,
		`chain commit epoch ${params.commitEpoch} must be less than the current epoch ${context.epoch}`,
	);
	ensureArgument(
		params.commitRandomness === context.commitRandomness(params.commitEpoch),
		'post commit randomness mismatched',
	);
}

interface Proven {
	readonly deadline: Deadline;
	/** The submitted partitions in their new state. */
	readonly touched: readonly Partition[];
	readonly recovered: boolean;
}

/** An already proven partition fails the whole message. */
function recordProven(deadline: Deadline, { partitions }: SubmitWindowedPoStParams): Proven {
	const indexes = Bitfield.of(partitions.map(({ index }) => index));
	ensureArgument(indexes.size === partitions.length, 'duplicate partitions proven');
	const already = deadline.posted.intersect(indexes);
	ensureArgument(already.size === 0, `partition already proven: ${rustBitfield(already)}`);
	let next = deadline;
	let recovered = false;
	const touched = partitions.map(({ index, skipped }) => {
		const before = partitionAt(next, index);
		const skippedOnly = within(`failed to add skipped faults to partition ${index}`, () =>
			recordSkipped(before, skipped),
		);
		recovered ||= skippedOnly.recoveries.size > 0;
		const partition = recoverFaults(skippedOnly);
		next = { ...withPartition(next, index, partition), posted: next.posted.union(Bitfield.of([index])) };
		return partition;
	});
	return { deadline: next, touched, recovered };
}

function invalidPost(detail: string | undefined): Abort {
	const causedBy = detail === undefined ? undefined : `crypto::verify_post -- ${detail} (1: illegal argument)`;
	return new Abort(exitCode.illegalArgument, 'invalid post was submitted', causedBy);
}

/** A WindowPoSt proof type as the actor prints it. */
function proofName(type: number): string {
	return `StackedDRGWindow${['2KiB', '8MiB', '512MiB', '32GiB', '64GiB'][type - 10]}V1P1`;
}

/** A bitfield as the actor prints it (Rust's Debug). */
function rustBitfield(field: Bitfield): string {
	const ranges = field.runs.map(({ start, end }) => `${start}..${end}`).join(', ');
	return `BitField { ranges: [${ranges}], set: {}, unset: {} }`;
}
