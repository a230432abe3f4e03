/**
 * Computes how long the operator has for a repair. That depends on the fault, the mode and the miner software.
 *
 * Invariant: the time ends at the last epoch in which a repair still saves the proof, and not at the close. A
 * repaired prover still needs time to prove, and the miner software skips unreadable sectors long before the close.
 *
 * Example: it is epoch 900. The next deadline has its challenge at 980, closes at 1060, and needs 15 epochs of
 * proving. The safety margin is 8 epochs, and a repair takes effect after 2.
 * - The only prover of an active miner is down: 1060 - 8 - 15 - 2 = 1035, so 135 epochs are left.
 * - A disk of a watched lotus-miner is gone. Lotus reads the sectors at 981, so 79 epochs are left.
 */
import { type ActorId, actorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Component } from '../../../domain/path.ts';
import { isAssigned } from '../../../domain/roster.ts';
import { brokenBy, hostsOf, minersOf, outlastsCause } from '../alarms/faults.ts';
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
const WITHOUT_DEADLINE: Components = [null, 'block', 'debt'];

export class TimeLeft {
	/** The epoch from which the time is counted. */
	readonly epoch: number;
	readonly #path: MinerPath;
	readonly #summary: MinerSummary;
	/** The coming deadlines that need a proof, with the earliest close first. */
	readonly #due: readonly DeadlineSummary[];
	/** The epochs from a challenge until the miner software reads the sectors. */
	readonly #startEpochs: number;
	/** Caches the proving time of each deadline, by its close. */
	readonly #workEpochs = new Map<number, number>();

	constructor(path: MinerPath, summary: MinerSummary, epoch: number) {
		this.epoch = epoch;
		this.#path = path;
		this.#summary = summary;
		this.#due = nextUnproven(summary, epoch);
		const { program, setup } = softwareOf(path);
		this.#startEpochs = setup.startEpochs ?? program.startEpochs;
	}

	/**
	 * Null if no deadline depends on a repair. If the causes have cost power and endanger no more, the time runs to the
	 * next cutoff for declaring a recovery.
	 */
	epochsFor(causes: readonly Incident[], stopsAll: boolean): number | null {
		const timed = causes.filter(({ component }) => !WITHOUT_DEADLINE.includes(component));
		const threats = timed.filter((cause) => !outlastsCause(cause));
		const holders = [...new Set(threats.flatMap((cause) => holdersHitBy(this.#path, cause)))];
		// An alarm about sectors names the first deadline that it affects. Sectors at risk in earlier deadlines belong to
		// other faults, and must not shorten this one's time.
		const firstCloses = threats.flatMap(({ component, deadline = -1 }) =>
			component === 'sectors' ? (this.#summary.deadlines[deadline]?.close ?? 0) : [],
		);
		const from = firstCloses.length === 0 ? 0 : Math.min(...firstCloses);
		const lacksSectors = (one: DeadlineSummary): boolean =>
			(one.atRisk > 0 && one.close >= from) || sectorsLostWith(one, holders) > 0;
		const last = Math.min(...threats.map((cause) => this.#lastEpoch(cause, lacksSectors, stopsAll))) - RESUME_EPOCHS;
		const end = last === Infinity && timed.some(outlastsCause) ? this.#recoveryCutoff() : last;
		return end === Infinity ? null : Math.max(0, end - this.epoch);
	}

	/** The last epoch by which the broken part must work again. Infinity if no coming deadline needs it. */
	#lastEpoch(cause: Incident, lacksSectors: (deadline: DeadlineSummary) => boolean, stopsAll: boolean): number {
		// A broken part affects every deadline. Any other incident of this one miner affects the deadline that it names.
		const named = minersOf(cause)?.length === 1 && brokenBy(cause) === null ? cause.deadline : undefined;
		// The second deadline may be so large that its proofs must start first. A third has a whole window more for them.
		const soonest = (due: readonly DeadlineSummary[], epochOf: (one: DeadlineSummary) => number): number =>
			Math.min(...due.slice(0, 2).map(epochOf));
		const stopped = this.#due.filter(({ index }) => index === (named ?? index));
		const toProve = (): number => soonest(stopped, (one) => this.#lastToProve(cause, one));
		if (!hidesSectors(this.#path, cause)) return toProve();
		const hit = this.#due.filter((one) => one.index === named || lacksSectors(one));
		const toRead = soonest(hit, (one) => this.#lastToRead(cause, one));
		return stopsAll && brokenBy(cause) !== null ? Math.min(toRead, toProve()) : toRead;
	}

	/** The last epoch by which the sectors must be readable, so that the proof does not skip them. */
	#lastToRead({ component, error, node }: Incident, deadline: DeadlineSummary): number {
		const { situation, miner } = this.#path;
		const { challenge, open, close, atRisk, duePartitions } = deadline;
		// The miner software reads each sector once, and skips it if that fails.
		if (situation.modeOf(miner) !== 'active') return challenge + this.#startEpochs;
		// The mesh holds a proof with skips until shortly before the close. But if a working storage node refuses only a
		// few sectors, the proof is not held, so they must be proven by the opening.
		const few = Math.min(limits.manySkips * duePartitions, (dueSectors(deadline) * limits.manySkipsPermille) / 1000);
		const isOffline = error === 'stream-not-connected' || this.#path.faults('path').some((one) => one.node === node);
		const isHeld = component !== 'sectors' || isOffline || atRisk > few;
		return isHeld
			? Math.min(this.#latestStart(deadline), close - limits.doubtfulEpochs)
			: this.#latestStart(deadline, open);
	}

	/** The last epoch by which proving or sending must work again. */
	#lastToProve(cause: Incident, deadline: DeadlineSummary): number {
		const { situation, miner } = this.#path;
		const { challenge, close, duePartitions } = deadline;
		if (this.#makesSoftwareGiveUp(cause)) return challenge + this.#startEpochs;
		// Storage that is too slow needs the whole window.
		if (cause.component === 'plan' && cause.path !== undefined) return challenge;
		const hasProofs = challenge <= this.epoch && situation.proofsMade(miner, close) >= duePartitions;
		// If the proofs are made and can be sent, this deadline needs a prover again only in the next proving period.
		if (hasProofs && this.#stopsOnlyProving(cause)) return this.#latestStart(deadline) + this.#summary.provingPeriod;
		const needsOnlySending = hasProofs || SENDING.includes(cause.component);
		return needsOnlySending ? close - limits.marginEpochs : this.#latestStart(deadline);
	}

	/** Curio and Damocles abandon a deadline when certain steps fail. Such a fault must be repaired before they start. */
	#makesSoftwareGiveUp(cause: Incident): boolean {
		const { component } = cause;
		if (component === 'caller-sender') return softwareOf(this.#path).program.givesUpOn.includes('send');
		return this.#path.attached().some(({ program: { givesUpOn }, needsWindow, adapters, verifierFaults }) => {
			if (!needsWindow) return false;
			if (verifierFaults.includes(cause)) return givesUpOn.includes('proof');
			const isOnAdapter = adapters.some(({ member }) => hostsOf(cause).includes(member.name));
			const breaksAdapter = isOnAdapter && (component === 'member' || component === 'adapter');
			return breaksAdapter && givesUpOn.includes('call');
		});
	}

	/** True if the mesh can still send a finished proof despite the fault. */
	#stopsOnlyProving(cause: Incident): boolean {
		const path = this.#path;
		if (!isSubmitting(path.situation, path.miner)) return false;
		if (cause.component !== 'member') return PROVING.includes(cause.component);
		return ![...path.members('chain'), ...path.members('submitter')].some(({ name }) => hostsOf(cause).includes(name));
	}

	/** The last epoch in which proving can start and still finish by `end`. It is never before the challenge. */
	#latestStart(deadline: DeadlineSummary, end = deadline.close - limits.marginEpochs): number {
		const { challenge, close } = deadline;
		const work = this.#workEpochs.get(close) ?? workEpochs(this.#path, this.#summary, deadline, this.epoch);
		this.#workEpochs.set(close, work);
		return Math.max(challenge, end - work);
	}

	/** The next fault cutoff of a deadline with faulty sectors that are not yet declared recovered. */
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

/** True if the fault keeps some sectors from being read. */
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
function nextUnproven({ deadlines, provingPeriod }: MinerSummary, epoch: number): readonly DeadlineSummary[] {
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
	const otherMinersProofs = summaries
		.filter(({ minerId }) => minerId !== path.miner && provers.some((one) => isAssigned(one, actorId(minerId))))
		.flatMap(({ minerId, deadlines }) =>
			deadlines
				.filter(({ close }) => close > Math.max(epoch, deadline.open) && close <= deadline.close)
				.map((one) => proofsToMake(actorId(minerId), one)),
		);
	const proofs = otherMinersProofs.reduce((sum, count) => sum + count, proofsToMake(path.miner, deadline));
	let slots = 0;
	let proofsPerMs = 0;
	for (const { record, profile, slots: granted } of provers) {
		const times = record?.estimates.flatMap((one) => (one.proofType === proofType ? one.p95Ms : [])) ?? [];
		const count = Math.min(granted, profile?.slots.length || 1);
		slots += count;
		proofsPerMs += count / (Math.max(0, ...times) || UNTIMED_EPOCHS * epochMs);
	}
	if (slots === 0) return proofs * UNTIMED_EPOCHS;
	// The last round takes a whole proof time, even if it leaves some slots idle.
	const rounds = Math.ceil(proofs / slots);
	const provingMs = (rounds * slots) / proofsPerMs;
	return Math.ceil((gatherMs + provingMs) / epochMs);
}
