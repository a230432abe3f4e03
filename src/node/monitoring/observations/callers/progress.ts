/** Says where a caller's proof of the open deadline has stopped, and whether it has stopped for too long. */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { Diagnosis } from '../../../../domain/alarms.ts';
import { filText, marketPrice, priceText, roundUp } from '../../../../domain/fees.ts';
import type { Message } from '../../../../domain/message.ts';
import type { Challenge } from '../../../../domain/work.ts';
import { coarseDuration } from '../../../../text/format.ts';
import type { Program } from './programs/program.ts';
import type { Request } from './request-log.ts';

/** A caller that makes no step for this long has stopped. Lotus checks a partition's sectors and sends within that time. */
export const STALL_EPOCHS = 10;
/** A message whose cap is below the base fee gets this long, because the base fee may fall again. */
const UNDERPRICED_EPOCHS = 3;
/** With this many epochs left, it no longer helps that the caller is busy with other deadlines. */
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
	readonly caller: Program;
	readonly challenge: Challenge;
	readonly epoch: number;
	readonly baseFee: bigint;
	readonly unproven: readonly Unproven[];
	/** The deadline's sectors that have no usable copy, or that the caller's index lacks. */
	readonly unreadable: number;
	/** The last epoch with a request, a message or a landed proof for this deadline. Undefined without any. */
	readonly stepEpoch: number | undefined;
	/** The last epoch in which the caller had an open request for any deadline. */
	readonly busyEpoch: number;
	/** The caller may get the proof elsewhere: from its own prover, or from another worker. */
	readonly mayBypass: boolean;
	/** A call may have failed unseen, because the adapter's node or this node was down. */
	readonly mayHaveLostCall: boolean;
	/** The caller's recent deadlines had landed well before this time. */
	readonly isUnusuallyLate: boolean;
	readonly epochMs: number;
}

export interface Finding extends Diagnosis {
	/** Replaces the title of the alarm. */
	readonly title?: string;
	/** That of a message which must be replaced. */
	readonly nonce?: number;
	/** Set if the fault lies before the caller. */
	readonly component?: 'proof';
	/** False if the caller may still be at work. */
	readonly isStopped: boolean;
}

export function diagnose(progress: Progress): Finding {
	const { unproven, unreadable, caller } = progress;
	const lacking = [...partitionsIn(progress, 'failed'), ...partitionsIn(progress, undefined)];
	if (lacking.length > 0 && lacking.reduce((sum, { sectorCount }) => sum + sectorCount, 0) <= unreadable) {
		const reason = `${caller.name} probably cannot read any sector of ${partitionsText(lacking)}.`;
		const advice = withRetry(progress, lacking, 'Restore the sectors that `poster-node alerts` names.');
		const rest = unproven.filter((one) => !lacking.includes(one));
		const other = rest.length === 0 ? undefined : diagnose({ ...progress, unproven: rest });
		return other?.isStopped ? other : { reason, advice, component: 'proof', isStopped: false };
	}
	const all = [
		...unproven.flatMap(({ pending }) => (pending ? inMpool(progress, pending) : [])),
		...[failed, unfinished, unrequested, unsent].flatMap((step) => step(progress) ?? []),
	];
	return all.find(({ isStopped }) => isStopped) ?? (all[0] as Finding);
}

function partitionsIn({ unproven }: Progress, state: Request['state'] | undefined): readonly Unproven[] {
	return unproven.filter(({ request, pending }) => pending === undefined && request?.state === state);
}

function partitionsText(all: readonly Unproven[]): string {
	return `partition${all.length === 1 ? '' : 's'} ${all.map(({ partition }) => partition).join(', ')}`;
}

function withRetry(
	{ caller, challenge }: Progress,
	all: readonly Unproven[],
	advice: string,
	retry: 'requestAgain' | 'sendAgain' = 'requestAgain',
): string {
	const partitions = all.map(({ partition }) => partition);
	return [advice, caller[retry]?.(challenge, partitions)].filter(Boolean).join(' ');
}

/** Lotus and Damocles request one batch after another, and Curio limits its tasks across all miners. */
function hasStalled({ challenge, epoch, stepEpoch = 0, busyEpoch }: Progress): boolean {
	const isIdle = epoch - busyEpoch >= STALL_EPOCHS || challenge.close - epoch <= LATE_EPOCHS;
	return isIdle && epoch - Math.max(stepEpoch, challenge.open) >= STALL_EPOCHS;
}

function inMpool(
	{ caller, epoch, baseFee }: Progress,
	{ message, ...seen }: NonNullable<Unproven['pending']>,
): Finding {
	const { from, nonce, gasFeeCap, gasLimit } = message;
	const isUnderpriced = gasFeeCap < baseFee;
	const isStopped = epoch - seen.epoch >= (isUnderpriced ? UNDERPRICED_EPOCHS : STALL_EPOCHS);
	const isClose = priceText(gasFeeCap) === priceText(baseFee);
	const text = (price: bigint): string => (isClose ? `${price} attoFIL` : priceText(price));
	const prices = `a fee cap of ${text(gasFeeCap)}, and the base fee is ${text(baseFee)}`;
	const reason = `${caller.name} sent the proof from ${from} with nonce ${nonce}. It waits in the mpool with ${prices}.`;
	if (caller.replacing !== undefined) return { reason, isStopped, advice: caller.replacing };
	if (!isUnderpriced) {
		const advice = 'Replace any earlier message of that address that waits, and then the proof, with a higher fee.';
		return { reason, isStopped, advice, step: 'pending', target: from };
	}
	const amountFil = filText(roundUp(2n * BigInt(gasLimit) * marketPrice({ baseFee })));
	const advice = `Replace the message. For later proofs, raise ${caller.feeSetting}.`;
	return { reason, isStopped, advice, step: 'replace', target: from, nonce, amountFil };
}

function failed(progress: Progress): Finding | undefined {
	const { caller, challenge, epoch, mayBypass } = progress;
	const all = partitionsIn(progress, 'failed');
	if (all.length === 0) return undefined;
	// An adapter before release 0.7 may have answered unseen. The caller's message then follows soon after the open.
	const isOverdue = ({ request }: Unproven): boolean =>
		epoch - Math.max(request?.epoch ?? epoch, challenge.open) >= STALL_EPOCHS;
	return {
		reason: `${caller.name} requested ${partitionsText(all)}, got no proof, and has not asked again.`,
		advice: withRetry(
			progress,
			all,
			"Look for `requested proof failed` in the log of the adapter's node, and fix the cause.",
		),
		isStopped: !mayBypass && all.some(isOverdue),
	};
}

/** The mesh's own alarms cover its provers. */
function unfinished(progress: Progress): Finding | undefined {
	if (partitionsIn(progress, 'open').length === 0) return undefined;
	return {
		reason: `The mesh has not finished a proof that ${progress.caller.name} requested.`,
		advice: 'Run `poster-node claims --detail` on a prover to see what the request waits for.',
		isStopped: false,
	};
}

function unrequested(progress: Progress): Finding | undefined {
	const { caller, challenge, epoch, mayBypass, isUnusuallyLate } = progress;
	const all = partitionsIn(progress, undefined);
	if (all.length === 0) return undefined;
	if (mayBypass) return provenElsewhere(progress, all);
	const isStopped = isUnusuallyLate || (epoch >= challenge.open + caller.askEpochs && hasStalled(progress));
	if (progress.mayHaveLostCall) {
		return {
			reason: `${caller.name} has no open request for ${partitionsText(all)}. A node of the mesh was down during this deadline, so its request may have been lost.`,
			advice: withRetry(progress, all, `Check that ${caller.name} and the adapter's node are running.`),
			isStopped,
		};
	}
	return {
		reason: `${caller.name} has not requested ${partitionsText(all)}.`,
		advice: withRetry(progress, all, caller.asking(minerAddress(challenge.miner))),
		isStopped,
	};
}

/** The caller proves without the mesh, so nothing shows whether its proof or its message has failed. */
function provenElsewhere(progress: Progress, all: readonly Unproven[]): Finding {
	const { caller, challenge, epoch, epochMs, isUnusuallyLate } = progress;
	const proofs = all.length === 1 ? 'the proof' : `${all.length} proofs`;
	const deadline = `deadline ${challenge.deadline} of ${minerAddress(challenge.miner)}`;
	const timeLeft = coarseDuration((challenge.close - epoch) * epochMs);
	const comparison = isUnusuallyLate ? ' Its recent proofs had landed well before this time.' : '';
	const check = 'Check that it runs and that its full node is in sync, and fix any error in its log.';
	return {
		title: `${caller.name} is late with a proof`,
		reason: `${caller.name} has not sent ${proofs} for ${deadline}, which closes in ${timeLeft}.${comparison}`,
		// A program that gives up must be made to try again after the repair.
		advice: caller.sendAgain ? withRetry(progress, all, check, 'sendAgain') : caller.sending,
		isStopped: false,
	};
}

/** Lotus sends its proofs only when it has them all. */
function unsent(progress: Progress): Finding | undefined {
	const { caller, unproven } = progress;
	const all = partitionsIn(progress, 'answered');
	if (all.length === 0) return undefined;
	const isComplete = unproven.every(({ request, pending }) => pending !== undefined || request?.state === 'answered');
	return {
		reason: `The mesh has proven ${partitionsText(all)} for ${caller.name}, which has not sent the proof.`,
		advice: withRetry(progress, all, caller.sending, 'sendAgain'),
		isStopped: isComplete && hasStalled(progress),
	};
}
