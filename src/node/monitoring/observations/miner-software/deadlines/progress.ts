/**
 * Finds the step at which the miner software's proof of the open deadline is stuck, and what the operator should do.
 * A partition is requested, proven, sent to the mpool, and then lands.
 *
 * deadline-watch.ts collects the facts in a `Progress`, and calls `diagnose`. One function examines each state:
 *
 *     the partition has              function
 *     no request to the mesh         missingRequest
 *     a request that has failed      failedRequest
 *     an open request                unfinishedProof
 *     a proof, but no message        unsentProof
 *     a message in the mpool         inMpool
 *
 * Invariant: `isStopped` raises an alarm early, so it is set only for a step that is overdue. Such a finding comes
 * before any step that may still be running.
 *
 * Example: the mesh is still proving partition 1. The message for partition 0 entered the mpool at epoch 1010, with a
 * fee cap below the base fee. From 1013 the finding is stopped, and advises replacing that message.
 */
import { minerAddress } from '../../../../../codec/chain/address.ts';
import { filText, marketPrice, priceText, roundUp } from '../../../../../domain/chain/fees.ts';
import type { Message } from '../../../../../domain/chain/message.ts';
import { limits } from '../../../../../domain/limits.ts';
import { type Diagnosis, UNDERPRICED } from '../../../../../domain/monitoring/alarms.ts';
import type { Challenge } from '../../../../../domain/work.ts';
import { coarseDuration } from '../../../../../text/format.ts';
import type { Program } from '../../../../programs/common/program.ts';
import type { Request } from './request-log.ts';

/** A program that makes no step for this long has stopped. Lotus checks a partition's sectors and sends within that time. */
export const STALL_EPOCHS = 10;
/** A message whose cap is below the base fee gets this long, because the base fee may fall again. */
const UNDERPRICED_EPOCHS = 3;
/** A program that is busy with other deadlines does not count as stopped, until only this many epochs are left. */
const LATE_EPOCHS = 35;

/** A partition without a proof on chain. */
export interface Unproven {
	readonly partition: number;
	readonly sectorCount: number;
	readonly request: Pick<Request, 'state' | 'epoch'> | undefined;
	/** Its proof in the mpool, and the epoch in which this node first saw it. */
	readonly pending: { readonly message: Message; readonly epoch: number } | undefined;
}

export interface Progress {
	readonly program: Program;
	readonly challenge: Challenge;
	readonly epoch: number;
	readonly baseFee: bigint;
	readonly unproven: readonly Unproven[];
	/** Another partition of the deadline has its proof on chain. */
	readonly isPartlyLanded: boolean;
	/** The deadline's sectors that have no usable copy, or that the program's index lacks. */
	readonly unreadable: number;
	/** The last epoch with a request, a message or a landed proof for this deadline. Undefined without any. */
	readonly stepEpoch: number | undefined;
	/** The last epoch in which the program had an open request for any deadline. */
	readonly busyEpoch: number;
	/** When it came back from an outage and had to begin again, or -Infinity. */
	readonly returnEpoch: number;
	/** It came back too late to keep the safety margin, but its proofs should still land. */
	readonly isCatchingUp: boolean | undefined;
	/** The program may get the proof elsewhere: from its own prover, or from another worker. */
	readonly mayBypass: boolean;
	/** A call may have failed unseen, because the adapter's node or this node was down. */
	readonly mayHaveLostCall: boolean;
	/** The program's recent deadlines had landed well before this time. */
	readonly isUnusuallyLate: boolean;
	readonly epochMs: number;
	/** One sentence for each kind of the program's machines whose failure raises no alarm. */
	readonly unwatched?: readonly string[];
}

export interface Finding extends Diagnosis {
	/** Replaces the title of the alarm. */
	readonly title?: string;
	/** Replaces a `reason` that is no longer true after the close. */
	readonly closedReason?: string;
	/** The nonce of a message that must be replaced. */
	readonly nonce?: number;
	/** Set if the finding is the whole cause, so that no other fault is blamed. */
	readonly code?: typeof UNDERPRICED;
	/** Set if unreadable sectors are at fault, and not the program. */
	readonly component?: 'proof';
	/** Set if the program's restart explains the delay. */
	readonly graceEpochs?: number;
	/** False if the program may still be at work. */
	readonly isStopped: boolean;
}

/** `unproven` must not be empty. */
export function diagnose(progress: Progress): Finding {
	const { unproven, unreadable, program } = progress;
	const lacking = [...partitionsIn(progress, 'failed'), ...partitionsIn(progress, undefined)];
	const lackingSectors = lacking.reduce((sum, { sectorCount }) => sum + sectorCount, 0);
	// A program gets no proof for a partition without a readable sector. If enough sectors are unreadable to explain
	// all the failed and missing requests, we blame the storage.
	if (lacking.length > 0 && lackingSectors <= unreadable) {
		const reason = `${program.name} probably cannot read any sector of ${partitionsText(lacking)}.`;
		const advice = withRetry(progress, lacking, 'Restore the sectors that `poster-node alerts` names.');
		const rest = unproven.filter((one) => !lacking.includes(one));
		const other = rest.length === 0 ? undefined : diagnose({ ...progress, unproven: rest });
		return other?.isStopped ? other : { reason, advice, component: 'proof', isStopped: false };
	}
	const findings = [
		...unproven.flatMap(({ pending }) => (pending ? inMpool(progress, pending) : [])),
		...[failedRequest, unfinishedProof, missingRequest, unsentProof].flatMap((step) => step(progress) ?? []),
	];
	return findings.find(({ isStopped }) => isStopped) ?? withCatchingUp(progress, findings[0] as Finding);
}

function withCatchingUp({ program, isCatchingUp }: Progress, finding: Finding): Finding {
	if (!isCatchingUp) return finding;
	const first = `${program.name} was down for too long, and may only just land the proof. If it runs, do not restart it.`;
	return { ...finding, advice: `${first} ${finding.advice}`, graceEpochs: limits.restartEpochs };
}

/** The partitions without a message whose request has this state. Undefined selects those without a request. */
function partitionsIn({ unproven }: Progress, state: Request['state'] | undefined): readonly Unproven[] {
	return unproven.filter(({ request, pending }) => pending === undefined && request?.state === state);
}

function partitionsText(affected: readonly Unproven[]): string {
	return `partition${affected.length === 1 ? '' : 's'} ${affected.map(({ partition }) => partition).join(', ')}`;
}

/** Appends how to make a program that has given up try these partitions again. */
function withRetry(
	{ program, challenge }: Progress,
	affected: readonly Unproven[],
	advice: string,
	retry: 'requestAgain' | 'sendAgain' = 'requestAgain',
): string {
	const partitions = affected.map(({ partition }) => partition);
	return [advice, program[retry]?.(challenge, partitions)].filter(Boolean).join(' ');
}

/**
 * A healthy program can make a partition wait: Lotus and Damocles request one batch after another, and Curio limits
 * its tasks across all miners. So it has stalled only if it has no other request either, or if time is running out.
 */
function hasStalled({ challenge, epoch, stepEpoch = 0, busyEpoch, returnEpoch }: Progress): boolean {
	const isIdle = epoch - busyEpoch >= STALL_EPOCHS;
	const isNearClose = challenge.close - epoch <= LATE_EPOCHS;
	const lacksRecentStep = epoch - Math.max(stepEpoch, challenge.open, returnEpoch) >= STALL_EPOCHS;
	return (isIdle || isNearClose) && lacksRecentStep;
}

function inMpool(
	{ program, epoch, baseFee }: Progress,
	{ message, ...seen }: NonNullable<Unproven['pending']>,
): Finding {
	const { from, nonce, gasFeeCap, gasLimit } = message;
	const isUnderpriced = gasFeeCap < baseFee;
	const isStopped = epoch - seen.epoch >= (isUnderpriced ? UNDERPRICED_EPOCHS : STALL_EPOCHS);
	const lookEqual = priceText(gasFeeCap) === priceText(baseFee);
	const text = (price: bigint): string => (lookEqual ? `${price} attoFIL` : priceText(price));
	const prices = `a fee cap of ${text(gasFeeCap)}, and the base fee is ${text(baseFee)}`;
	const reason = `${program.name} sent the proof from ${from} with nonce ${nonce}. It waits in the mpool with ${prices}.`;
	const code = isUnderpriced && ({ code: UNDERPRICED } as const);
	if (program.replaceAdvice !== undefined) return { reason, isStopped, ...code, advice: program.replaceAdvice };
	if (!isUnderpriced) {
		const advice = 'Replace any earlier message of that address that waits, and then the proof, with a higher fee.';
		return { reason, isStopped, advice, step: 'pending', target: from };
	}
	// The advised fee limit for the replacement is twice what the message would cost now.
	const amountFil = filText(roundUp(2n * BigInt(gasLimit) * marketPrice({ baseFee })));
	const advice = `Replace the message. For later proofs, raise ${program.feeSetting}.`;
	return { reason, isStopped, ...code, advice, step: 'replace', target: from, nonce, amountFil };
}

function failedRequest(progress: Progress): Finding | undefined {
	const { program, challenge, epoch, mayBypass } = progress;
	const affected = partitionsIn(progress, 'failed');
	if (affected.length === 0) return undefined;
	// The program may still ask again or send a proof soon after the opening, and we wait for that.
	const isOverdue = ({ request }: Unproven): boolean =>
		epoch - Math.max(request?.epoch ?? epoch, challenge.open, progress.returnEpoch) >= STALL_EPOCHS;
	const advice =
		"Look for `requested proof failed` or `requested sectors are unreadable` in the log of the adapter's node, and fix the cause.";
	return {
		reason: `${program.name} requested ${partitionsText(affected)}, got no proof, and has not asked again.`,
		advice: withRetry(progress, affected, advice),
		isStopped: !mayBypass && affected.some(isOverdue),
	};
}

/** The program is waiting for us, so it has not stopped. A slow or broken prover has its own alarm. */
function unfinishedProof(progress: Progress): Finding | undefined {
	if (partitionsIn(progress, 'open').length === 0) return undefined;
	return {
		reason: `The mesh has not finished a proof that ${progress.program.name} requested.`,
		advice: 'Run `poster-node claims --detail` on a prover to see what the request waits for.',
		isStopped: false,
	};
}

function missingRequest(progress: Progress): Finding | undefined {
	const { program, challenge, epoch, mayBypass, isUnusuallyLate } = progress;
	const affected = partitionsIn(progress, undefined);
	if (affected.length === 0) return undefined;
	if (mayBypass) return withUnwatched(progress, provenElsewhere(progress, affected));
	const shouldHaveAsked = epoch >= challenge.open + program.askEpochs;
	const isStopped = isUnusuallyLate || (shouldHaveAsked && hasStalled(progress));
	if (progress.mayHaveLostCall) {
		return {
			reason: `${program.name} has no open request for ${partitionsText(affected)}. A node of the mesh was down during this deadline, so its request may have been lost.`,
			advice: withRetry(progress, affected, `Check that ${program.name} and the adapter's node are running.`),
			isStopped,
		};
	}
	return withUnwatched(progress, {
		reason: `${program.name} has not requested ${partitionsText(affected)}.`,
		advice: withRetry(progress, affected, program.noRequestAdvice(minerAddress(challenge.miner))),
		isStopped,
	});
}

/** The death of a watched machine has its own alarm. So if none explains the delay, an unwatched one is the likely cause. */
function withUnwatched({ unwatched = [] }: Progress, finding: Finding): Finding {
	if (unwatched.length === 0) return finding;
	const first = 'First check that the machines run which the mesh cannot see.';
	return { ...finding, advice: [first, ...unwatched, finding.advice].join(' ') };
}

/** The program proves without the mesh, so nothing shows whether its proof or its message has failed. */
function provenElsewhere(progress: Progress, affected: readonly Unproven[]): Finding {
	const { program, challenge, epoch, epochMs, isUnusuallyLate } = progress;
	const proofs = affected.length === 1 ? 'the proof' : `${affected.length} proofs`;
	const deadline = `deadline ${challenge.deadline} of ${minerAddress(challenge.miner)}`;
	const timeLeft = coarseDuration((challenge.close - epoch) * epochMs);
	const comparison = isUnusuallyLate ? ' Its recent proofs had landed well before this time.' : '';
	const check = 'Check that it runs and that its full node is in sync, and fix any error in its log.';
	const mayHaveDropped = progress.isPartlyLanded && program.partitionsPerMessage > 1;
	const retry = mayHaveDropped ? 'requestAgain' : 'sendAgain';
	return {
		title: `${program.name} is late with a proof`,
		reason: `${program.name} has not sent ${proofs} for ${deadline}, which closes in ${timeLeft}.${comparison}`,
		closedReason: `${program.name} did not send ${proofs} for ${deadline}.`,
		// A program that gives up, or has dropped a partition from its batch, must be made to try again after the repair.
		advice: withRetry(progress, affected, program.sendAgain ? check : program.noMessageAdvice, retry),
		isStopped: false,
	};
}

/** Lotus sends its proofs only when it has them all. So a message is overdue only once every request is answered. */
function unsentProof(progress: Progress): Finding | undefined {
	const { program, unproven } = progress;
	const affected = partitionsIn(progress, 'answered');
	if (affected.length === 0) return undefined;
	const isComplete = unproven.every(({ request, pending }) => pending !== undefined || request?.state === 'answered');
	return {
		reason: `The mesh has proven ${partitionsText(affected)} for ${program.name}, which has not sent the proof.`,
		advice: withRetry(progress, affected, program.noMessageAdvice, 'sendAgain'),
		isStopped: isComplete && hasStalled(progress),
	};
}
