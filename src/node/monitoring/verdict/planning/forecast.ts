/**
 * Some parts of the mesh are broken, or the operator wants to switch them off. By which epoch must they be back, so
 * that a deadline can still be proven? That is the deadline's "last epoch". The time left in a page, `plan` and
 * `maintenance` all use this forecast. docs/development/forecast.md has the rules and worked examples.
 *
 * A missing part holds up one step of a deadline, and this file times the steps. outlook.ts finds what a deadline lacks.
 * needs.ts finds the steps that an absent part holds up, and ../time-left.ts those that a fault does.
 *
 * Invariant: a part that works again by its last epoch leaves the whole safety margin for the message.
 *
 * Example: a deadline closes at 1060, and its proofs take 15 epochs. The margin is 8, and a part needs 2 to resume. The
 * last epoch is 1035 for `proving`, and 1050 for `sending`.
 */
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { isAssigned } from '../../../../domain/roster.ts';
import type { Member } from '../../observations/members/members.ts';
import type { MinerSummary } from '../../observations/sectors/api.ts';
import { memoize } from '../path/memoize.ts';
import type { Situation } from '../path/situation.ts';
import { type Absence, machineOf, NO_ABSENCE } from './absence.ts';
import { MeshTime } from './mesh-time.ts';
import { PlannedPath } from './planned-path.ts';
import { ReadSchedule } from './reading.ts';
import { SoftwareTime } from './software-time.ts';
import { closingBetween, type Window, windowsOf } from './windows.ts';

/** A part that returns needs this long to start, and to be found by the members. The current epoch may be almost over. */
export const RESUME_EPOCHS = 2;

/** The part of a deadline's work that waits. Each comment says what happens while the missing part is away. */
export type Step =
	/** Finished proofs wait for their message. */
	| 'sending'
	/** The mesh starts no proof, and none is sent. */
	| 'proving'
	/** The mesh goes on with the slots that work. */
	| 'slots'
	/** The mesh waits for sectors, and holds the proofs that skip them. */
	| 'reading'
	/** The mesh sends its proofs at the opening, without the few sectors that it lacks. */
	| 'early-reading'
	/** The miner software does nothing, and catches up when it is back. */
	| 'software'
	/** The same, but its process keeps running, so its first proof is not slower. */
	| 'running-software'
	/** The miner software tries once, when it starts on the deadline. */
	| 'start';

/** Describes one snapshot. It computes only what it is asked, and remembers that. */
export class Forecast {
	readonly situation: Situation;
	readonly absence: Absence;
	/** By close. */
	readonly windows: readonly Window[];
	readonly mesh: MeshTime;
	readonly software: SoftwareTime;
	readonly pathOf = memoize((miner: ActorId): PlannedPath => new PlannedPath(this.situation, miner, this.absence));
	readonly windowsOf = memoize((miner: ActorId) => this.windows.filter((window) => window.miner === miner));
	readonly machineOf = memoize((member: Member): Absence => machineOf(this.situation, member));
	/** A judgment asks these two for each incident of each miner. */
	readonly #cachedStart = memoize((step: Step) => memoize((window: Window) => this.#latestStart(window, step)));
	readonly #inQueue = memoize((step: Step) => memoize((window: Window) => this.#lastBehindOthers(window, step)));
	readonly #reads: ReadSchedule;

	constructor(situation: Situation, absence = NO_ABSENCE, windows = windowsOf(situation)) {
		this.situation = situation;
		this.absence = absence;
		this.windows = windows;
		this.mesh = new MeshTime(situation, windows, this.pathOf);
		this.software = new SoftwareTime(windows, this.pathOf);
		this.#reads = new ReadSchedule(situation.members.map(({ name }) => name));
	}

	/** The last epoch by which the part that holds up the step must be back. Infinity if the window can do without it. */
	lastEpoch(window: Window, step: Step): number {
		return window.partitions === 0 ? Infinity : this.#cachedStart(step)(window) - RESUME_EPOCHS;
	}

	/**
	 * Like `lastEpoch`, for a caller that looks at one miner alone. The same fault may hold up other miners, and after the
	 * repair their deadlines get the slots first if they close sooner.
	 */
	lastEpochInQueue(window: Window, step: Step): number {
		return this.#inQueue(step)(window);
	}

	/** Sentences about what the mesh does not know of the absent parts. */
	unknowns(): readonly string[] {
		const { absence, situation } = this;
		return [...new Set([...absence.unknown, ...situation.miners.flatMap((miner) => absence.software(miner).unknown)])];
	}

	/** Takes the earliest last epoch among this window and those that would use the same provers before it. */
	#lastBehindOthers(window: Window, step: Step): number {
		const last = this.lastEpoch(window, step);
		if (step !== 'proving' && step !== 'slots' && step !== 'reading') return last;
		const path = this.pathOf(window.miner);
		const competesForSlots = ({ miner, summary, missingProofs }: Window): boolean => {
			const isHeldUp = step === 'reading' ? summary.atRisk > 0 : missingProofs > 0;
			if (!isHeldUp) return false;
			const needsSlots = this.pathOf(miner).usesSlots() || !path.usesSlots();
			return needsSlots && path.members('prover').some((prover) => isAssigned(prover, miner));
		};
		const competing = closingBetween(this.windows, last + limits.marginEpochs, window.close).filter(competesForSlots);
		return Math.min(last, ...competing.map((other) => this.lastEpoch(other, step)));
	}

	/** The last epoch in which the step can begin. `lastEpoch` subtracts the time that a part needs to resume. */
	#latestStart(window: Window, step: Step): number {
		const { miner, challenge, open, close } = window;
		const marginEpoch = close - limits.marginEpochs;
		// No proof can begin before this epoch. Even if the work does not fit, it is no use to have a part back sooner.
		const earliest = challenge + this.pathOf(miner).requestEpochs();
		const requestsProofs = this.pathOf(miner).requesters().length > 0;
		switch (step) {
			case 'sending':
				return marginEpoch;
			case 'proving': {
				// A proof with skips answers no request of the miner software, so it must be made again.
				const waiting = requestsProofs ? 'incomplete' : 'unproven';
				return Math.max(earliest, Math.min(marginEpoch, this.mesh.latestStart(window, waiting)));
			}
			case 'slots':
				return Math.max(earliest, this.mesh.latestStart(window, 'late'));
			case 'reading':
				return Math.max(earliest, this.#latestRead(window, marginEpoch));
			case 'early-reading':
				return Math.max(earliest, this.#latestRead(window, open));
			case 'software':
			case 'running-software':
				return requestsProofs
					? this.#latestStart(window, 'proving')
					: this.software.latestStart(window, { restarts: step === 'software' });
			case 'start':
				return this.software.start(window);
		}
	}

	/** When the sectors must be readable, for their proofs to be ready at `end`. */
	#latestRead(window: Window, end: number): number {
		const { miner, summary, close } = window;
		const proofs = this.mesh.countWaiting(window, 'incomplete');
		if (proofs === 0) return Infinity;
		const provingEpochs = close - limits.marginEpochs - this.mesh.latestStart(window, 'incomplete');
		const scale = proofs / Math.max(1, summary.duePartitions);
		const readMs = this.#reads.aloneMs(this.pathOf(miner).summary as MinerSummary, summary, scale);
		// The proving time includes the usual wait for the first sectors. Slow storage makes that wait longer.
		const { gatherMs, epochMs } = this.situation;
		const slowEpochs = Math.round(Math.max(0, readMs - gatherMs) / epochMs);
		return Math.min(end - provingEpochs - slowEpochs, close - limits.skipHoldEpochs);
	}
}
