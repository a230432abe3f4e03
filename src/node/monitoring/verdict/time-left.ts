/** The last epoch in which a repair still helps. It depends on the fault, the miner's mode and its caller. */
import { type ActorId, actorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Component } from '../../../domain/path.ts';
import { isAssigned } from '../../../domain/roster.ts';
import { brokenBy, hostsOf, isAftermath, minersOf } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { DeadlineSummary, MinerSummary } from '../observations/sectors/api.ts';
import { sectorsLostWith } from '../observations/sectors/holders.ts';
import { usesKnownFallback } from './fallback.ts';
import { softwareOf } from './miner-software.ts';
import type { MinerPath } from './path/miner-path.ts';
import { isSubmitting } from './path/situation.ts';

/** What was repaired needs this long to start, and to be found by the other members. */
const RESUME_EPOCHS = 2;
/** The assumed time of a proof while no prover's times are known: 10 minutes on mainnet. */
const UNTIMED_EPOCHS = 20;

type Components = readonly (Component | null)[];
const READING: Components = ['sectors', 'path', 'reader', 'read', 'link', 'proof'];
const PROVING: Components = ['params', 'slot', 'spool', 'capacity'];
const SENDING: Components = ['submitter', 'signers', 'sender', 'message'];
const UNTIMED: Components = [null, 'block', 'debt'];

export class TimeLeft {
	readonly epoch: number;
	readonly #path: MinerPath;
	readonly #summary: MinerSummary;
	readonly #due: readonly DeadlineSummary[];
	/** The epochs from a challenge until the other system reads the sectors. */
	readonly #startEpochs: number;
	/** By close. */
	readonly #workEpochs = new Map<number, number>();

	constructor(path: MinerPath, summary: MinerSummary, epoch: number) {
		this.epoch = epoch;
		this.#path = path;
		this.#summary = summary;
		this.#due = unproven(summary, epoch);
		const { program, setup } = softwareOf(path);
		this.#startEpochs = setup.startEpochs ?? program.startEpochs;
	}

	/** Null if no deadline depends on a repair. Power that is already lost counts only if no more is at risk. */
	epochsFor(causes: readonly Incident[], stopsAll: boolean): number | null {
		const timed = causes.filter(({ component }) => !UNTIMED.includes(component));
		const threats = timed.filter((cause) => !isAftermath(cause));
		const holders = [...new Set(threats.flatMap((cause) => holdersHitBy(this.#path, cause)))];
		// The sectors at risk in earlier deadlines belong to other faults.
		const firsts = threats.flatMap(({ component, deadline = -1 }) =>
			component === 'sectors' ? (this.#summary.deadlines[deadline]?.close ?? 0) : [],
		);
		const from = firsts.length === 0 ? 0 : Math.min(...firsts);
		const isHit = (one: DeadlineSummary): boolean =>
			(one.atRisk > 0 && one.close >= from) || sectorsLostWith(one, holders) > 0;
		const last = Math.min(...threats.map((cause) => this.#lastEpoch(cause, isHit, stopsAll))) - RESUME_EPOCHS;
		const end = last === Infinity && timed.some(isAftermath) ? this.#recoveryCutoff() : last;
		return end === Infinity ? null : Math.max(0, end - this.epoch);
	}

	#lastEpoch(cause: Incident, isHit: (deadline: DeadlineSummary) => boolean, stopsAll: boolean): number {
		const named = minersOf(cause)?.length === 1 && brokenBy(cause) === null ? cause.deadline : undefined;
		// A deadline beyond the next two has a whole window more for its proofs.
		const soonest = (due: readonly DeadlineSummary[], epochOf: (one: DeadlineSummary) => number): number =>
			Math.min(...due.slice(0, 2).map(epochOf));
		const stopped = this.#due.filter(({ index }) => index === (named ?? index));
		const toProve = (): number => soonest(stopped, (one) => this.#lastToProve(cause, one));
		if (!hidesSectors(this.#path, cause)) return toProve();
		const hit = this.#due.filter((one) => one.index === named || isHit(one));
		const toRead = soonest(hit, (one) => this.#lastToRead(cause, one));
		return stopsAll && brokenBy(cause) !== null ? Math.min(toRead, toProve()) : toRead;
	}

	/** Another system skips at once what it cannot read. The mesh holds its proof, unless a holder refuses a few sectors. */
	#lastToRead({ component, error, node }: Incident, deadline: DeadlineSummary): number {
		const { situation, miner } = this.#path;
		const { challenge, open, close, atRisk, duePartitions } = deadline;
		if (situation.modeOf(miner) !== 'active') return challenge + this.#startEpochs;
		const few = Math.min(limits.manySkips * duePartitions, (dueSectors(deadline) * limits.manySkipsPermille) / 1000);
		const isOffline = error === 'stream-not-connected' || this.#path.faults('path').some((one) => one.node === node);
		const isHeld = component !== 'sectors' || isOffline || atRisk > few;
		return isHeld
			? Math.min(this.#latestStart(deadline), close - limits.doubtfulEpochs)
			: this.#latestStart(deadline, open);
	}

	#lastToProve(cause: Incident, deadline: DeadlineSummary): number {
		const { situation, miner } = this.#path;
		const { challenge, close, duePartitions } = deadline;
		if (this.#makesCallerGiveUp(cause)) return challenge + this.#startEpochs;
		// Storage that is too slow needs the whole window.
		if (cause.component === 'plan' && cause.path !== undefined) return challenge;
		const hasProofs = challenge <= this.epoch && situation.proofsMade(miner, close) >= duePartitions;
		if (hasProofs && this.#stopsOnlyProving(cause)) return this.#latestStart(deadline) + this.#summary.provingPeriod;
		return hasProofs || SENDING.includes(cause.component) ? close - limits.marginEpochs : this.#latestStart(deadline);
	}

	#makesCallerGiveUp(cause: Incident): boolean {
		const { component } = cause;
		if (component === 'caller-sender') return softwareOf(this.#path).program.givesUpOn.includes('send');
		return this.#path.callers().some(({ program: { givesUpOn }, needsWindow, adapters, verifierFaults }) => {
			if (!needsWindow) return false;
			if (verifierFaults.includes(cause)) return givesUpOn.includes('proof');
			const isOnAdapter = adapters.some(({ member }) => hostsOf(cause).includes(member.name));
			return givesUpOn.includes('call') && isOnAdapter && (component === 'member' || component === 'adapter');
		});
	}

	#stopsOnlyProving(cause: Incident): boolean {
		const path = this.#path;
		if (!isSubmitting(path.situation, path.miner)) return false;
		if (cause.component !== 'member') return PROVING.includes(cause.component);
		return ![...path.members('chain'), ...path.members('submitter')].some(({ name }) => hostsOf(cause).includes(name));
	}

	/** The proofs must be ready by `end`. */
	#latestStart(deadline: DeadlineSummary, end = deadline.close - limits.marginEpochs): number {
		const { challenge, close } = deadline;
		const work = this.#workEpochs.get(close) ?? workEpochs(this.#path, this.#summary, deadline, this.epoch);
		this.#workEpochs.set(close, work);
		return Math.max(challenge, end - work);
	}

	#recoveryCutoff(): number {
		const { deadlines, provingPeriod } = this.#summary;
		const cutoffs = deadlines.flatMap(({ faulty, recovering, faultCutoff }) =>
			faulty > recovering ? faultCutoff : [],
		);
		return Math.min(...cutoffs.map((cutoff) => cutoff + shiftPast(this.epoch, cutoff, provingPeriod)));
	}
}

export function dueSectors({ live, faulty, recovering }: MinerSummary | DeadlineSummary): number {
	return live - faulty + recovering;
}

export function hidesSectors(path: MinerPath, cause: Incident): boolean {
	return READING.includes(cause.component) || holdersHitBy(path, cause).length > 0;
}

/** The storage nodes whose sectors the fault hides, although the summary may not count them as at risk. */
export function holdersHitBy(path: MinerPath, cause: Incident): readonly string[] {
	const isUncounted = cause.component === 'path' && path.summary?.atRisk === 0;
	if (!isUncounted && !['member', 'reader', 'read', 'link', 'connection'].includes(cause.component ?? '')) return [];
	return hostsOf(cause).filter((host) => path.members('storage').some(({ name }) => name === host));
}

/** The whole periods, in epochs, that move `time` beyond `epoch`. */
function shiftPast(epoch: number, time: number, period: number): number {
	return Math.max(0, Math.floor((epoch - time) / period) + 1) * period;
}

/** The next window of each deadline that needs a proof, by close. */
function unproven({ deadlines, provingPeriod }: MinerSummary, epoch: number): readonly DeadlineSummary[] {
	const next = (one: DeadlineSummary): DeadlineSummary => {
		const isProven = one.provenPartitions >= one.duePartitions;
		const shift = shiftPast(isProven ? Math.max(epoch, one.close) : epoch, one.close, provingPeriod);
		if (shift === 0) return one;
		const times = { challenge: one.challenge + shift, open: one.open + shift, close: one.close + shift };
		return { ...one, ...times, provenPartitions: 0 };
	};
	return deadlines
		.filter(({ duePartitions }) => duePartitions > 0)
		.map(next)
		.sort((a, b) => a.close - b.close);
}

/** The time that all the miner's provers need for the deadline. Other miners' deadlines that close sooner come first. */
function workEpochs(path: MinerPath, { proofType }: MinerSummary, deadline: DeadlineSummary, epoch: number): number {
	// The speed of the miner software's own prover is unknown.
	if (path.isIndependent() || usesKnownFallback(path)) return 0;
	const { summaries, epochMs, gatherMs } = path.situation;
	const provers = path.members('prover');
	const proofsToMake = (miner: ActorId, { close, duePartitions, provenPartitions }: DeadlineSummary): number => {
		// A proof that skips sectors is made again after their repair.
		const finished = path.situation.proofsMade(miner, close, { withoutSkips: true });
		return Math.max(0, duePartitions - Math.max(provenPartitions, finished));
	};
	const rivalProofs = summaries
		.filter(({ minerId }) => minerId !== path.miner && provers.some((one) => isAssigned(one, actorId(minerId))))
		.flatMap(({ minerId, deadlines }) =>
			deadlines
				.filter(({ close }) => close > Math.max(epoch, deadline.open) && close <= deadline.close)
				.map((one) => proofsToMake(actorId(minerId), one)),
		);
	const proofs = rivalProofs.reduce((sum, count) => sum + count, proofsToMake(path.miner, deadline));
	let [slots, proofsPerMs] = [0, 0];
	for (const { record, profile, slots: granted } of provers) {
		const times = record?.estimates.flatMap((one) => (one.proofType === proofType ? one.p95Ms : [])) ?? [];
		const count = Math.min(granted, profile?.slots.length || 1);
		slots += count;
		proofsPerMs += count / (Math.max(0, ...times) || UNTIMED_EPOCHS * epochMs);
	}
	if (slots === 0) return proofs * UNTIMED_EPOCHS;
	return Math.ceil((gatherMs + (Math.ceil(proofs / slots) * slots) / proofsPerMs) / epochMs);
}
