/**
 * Challenges the sectors of upcoming deadlines at a limited rate, so that damage is found while there is time to
 * repair it. One chain node does this for each miner. It does not keep the results: the storage nodes remember the
 * failures, and report them to every chain node in their inventories.
 *
 * A "pass" is one round through a deadline's live sectors. The "lead time" is the last `limits.precheckLeadEpochs`
 * before a challenge, in which each deadline should get a complete pass.
 *
 * Invariant: a pass through a deadline stops at the challenge, because the real proof then reads the same sectors. The
 * next pass continues at that position, so a rate that is too low delays a sector's check but does not omit it.
 *
 * Example: at 1,200 sectors per minute, a batch has 120 sectors and takes at least 6 s. If the challenge comes after
 * five batches of a deadline with 2,000 sectors, the next pass checks positions 600 to 1,999, and then 0 to 599.
 */

import { rendezvousOrder } from '../../../../../core/reader.ts';
import { Bitfield } from '../../../../../domain/bitfield.ts';
import { expected } from '../../../../../domain/errors.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { DeadlineSectors, Health, MinerState } from '../api.ts';
import type { WatchPorts } from '../miner-watch.ts';
import { PRECHECKS } from '../wire.ts';
import { isInterrupted, liveSectors } from './precheck-cursors.ts';
import { readPauseEpochs } from './read-pause.ts';

/** If the rate allows it, a deadline is pre-checked again after this many epochs per sector. */
const PRECHECK_EPOCHS_PER_SECTOR = 5;
const MINUTE_MS = 60_000;
/** A minute's sectors are spread over this many batches, so that the disks see no bursts. */
const BATCHES_PER_MINUTE = 10;
/** This many upcoming deadlines are checked again if their last check was before `MinerWatch.recheckEpoch`. */
const RECHECKED_DEADLINES = 2;
/** A deadline that is about to be challenged is checked again this often, to find damage since its last pass. */
const REPEAT_EPOCHS = 8;
/**
 * The miners share this many sectors equally. A miner's next deadline counts as small, and is always repeated, if it
 * fits in that share. These repeats use about 5% of the default rate.
 */
const REPEAT_SECTORS = 256;
/**
 * A larger deadline is repeated only this close to its challenge. By then the previous deadline's proof has read its
 * sectors.
 */
const NEAR_EPOCHS = 40;

/** The ranks of the checks that can wait. A deadline that still needs its pass has its epochs left as its rank. */
const SMALL_REPEAT_RANK = limits.precheckLeadEpochs;
const REPEAT_RANK = SMALL_REPEAT_RANK + 1;
const ROUTINE_RANK = REPEAT_RANK + 1;

interface DueDeadline {
	readonly state: MinerState;
	readonly deadline: DeadlineSectors;
	/** The lowest rank is checked first. A rank of at most `limits.precheckLeadEpochs` is urgent. */
	readonly rank: number;
}

export interface PrecheckOptions {
	readonly health: Pick<Health, 'state' | 'check'>;
	readonly sectorsPerMinute: () => number;
	readonly isFollowing: () => boolean;
	/** See `MinerWatch.recheckEpoch`. */
	readonly recheckEpoch: (miner: ActorId) => number;
	/** The epochs from a challenge until the miner software reads. Undefined if only the mesh proves. */
	readonly startEpochs: (miner: ActorId) => number | undefined;
}

export class Precheck {
	readonly #ports: Omit<WatchPorts, 'chain'>;
	readonly #options: PrecheckOptions;
	/** The value of `#batches` at each miner's last batch. The miner with the lowest value has waited longest. */
	readonly #lastBatch = new Map<ActorId, number>();
	/** The number of batches that this node has started. */
	#batches = 0;

	constructor(ports: Omit<WatchPorts, 'chain'>, options: PrecheckOptions) {
		this.#ports = ports;
		this.#options = options;
		ports.queries.handle(PRECHECKS, (miner) => this.#checkableState(miner) !== undefined);
	}

	/** Checks batches until no deadline is due. */
	async run(): Promise<void> {
		const { members, cursors } = this.#ports;
		const skipped = new Set<ActorId>();
		for (;;) {
			const states = members
				.miners()
				.flatMap((miner) => (skipped.has(miner) ? [] : (this.#checkableState(miner) ?? [])));
			for (const state of states) cursors.publish(state);
			const next = this.#choose(states);
			if (next === undefined) return;
			const { miner } = next.state;
			const hasChecked = (await this.#isLeader(miner)) && (await this.#checkBatch(next));
			if (!hasChecked) skipped.add(miner);
		}
	}

	/**
	 * Chooses the deadline for the next batch. Miners take turns, those with an urgent deadline first. If the nearest
	 * deadline always won, a miner whose deadlines come slightly later than another's would get no share of the rate.
	 */
	#choose(states: readonly MinerState[]): DueDeadline | undefined {
		// Each pass costs a call to the full node. If each of N deadlines waits N epochs between its routine passes, all
		// miners together cause one such pass per epoch.
		const minAge = states.flatMap(({ deadlines }) => deadlines).filter((one) => liveSectors(one) > 0).length;
		const share = REPEAT_SECTORS / states.length;
		const passEpochs = this.#passEpochs(states);
		const candidates = states.flatMap(
			(state) => this.#dueDeadlines(state, minAge, share, passEpochs).toSorted((a, b) => a.rank - b.rank)[0] ?? [],
		);
		const urgent = candidates.filter(({ rank }) => rank <= limits.precheckLeadEpochs);
		const turnOf = ({ state }: DueDeadline): number => this.#lastBatch.get(state.miner) ?? 0;
		return (urgent.length > 0 ? urgent : candidates).toSorted((a, b) => turnOf(a) - turnOf(b))[0];
	}

	/** How long one pass over the near deadlines of all miners takes. Infinite if that is too long to repeat. */
	#passEpochs(states: readonly MinerState[]): number {
		const sectors = states
			.flatMap(({ deadlines, head }) =>
				deadlines.filter(({ challenge }) => challenge > head.height && challenge - head.height <= NEAR_EPOCHS),
			)
			.reduce((sum, deadline) => sum + liveSectors(deadline), 0);
		const epochs = (sectors * MINUTE_MS) / this.#options.sectorsPerMinute() / this.#ports.members.epochMs();
		return epochs <= REPEAT_EPOCHS ? Math.ceil(epochs) : Number.POSITIVE_INFINITY;
	}

	/** The miner's state, or undefined if this node cannot pre-check the miner now. */
	#checkableState(miner: ActorId): MinerState | undefined {
		const { health, sectorsPerMinute, isFollowing } = this.#options;
		const storage = this.#ports.members.storage(miner);
		// While no storage node is ready, a pass would count the sectors as checked without reading any.
		if (storage.length > 0 && !storage.some(({ reachable, listed }) => reachable && listed !== null)) return undefined;
		return sectorsPerMinute() > 0 && isFollowing() ? health.state(miner) : undefined;
	}

	/**
	 * The miner's deadlines that need a check, ranked in this order:
	 * 1. Those within the lead time that have had no complete pass in it, and those that need a recheck, nearest first.
	 * 2. A repeat of the next deadline, if it has at most `share` sectors.
	 * 3. Repeats of other near deadlines, and unfinished passes.
	 * 4. Routine passes, beginning with the deadline that was checked longest ago.
	 *
	 * While the miner software reads for its own proof, only a small next deadline is checked, to leave it the disks.
	 */
	#dueDeadlines(state: MinerState, minAge: number, share: number, passEpochs: number): readonly DueDeadline[] {
		const cursors = this.#ports.cursors.of(state.miner);
		const epoch = state.head.height;
		const lead = limits.precheckLeadEpochs;
		const coming = state.deadlines
			.filter((deadline) => liveSectors(deadline) > 0 && deadline.challenge > epoch)
			.sort((a, b) => a.challenge - b.challenge);
		const startEpochs = this.#options.startEpochs(state.miner);
		const isPaused = startEpochs !== undefined && readPauseEpochs(state, startEpochs) > 0;
		return coming.flatMap((deadline, position) => {
			const sectors = liveSectors(deadline);
			const epochsLeft = deadline.challenge - epoch;
			const isSmallNext = position === 0 && sectors <= share;
			if (isPaused && !isSmallNext) return [];
			const pass = cursors.get(deadline.index)?.pass;
			// The epochs since the latest pass ended. Infinite if there is none, or if it is unfinished.
			const age = pass?.whole ? epoch - pass.at : Number.POSITIVE_INFINITY;
			const needsRecheck = position < RECHECKED_DEADLINES && (pass?.at ?? 0) < this.#options.recheckEpoch(state.miner);
			const lacksPassInLead = epochsLeft <= lead && age + epochsLeft > lead;
			if (needsRecheck || lacksPassInLead) return [{ state, deadline, rank: epochsLeft }];
			if (isSmallNext && age >= REPEAT_EPOCHS) return [{ state, deadline, rank: SMALL_REPEAT_RANK }];
			const canRepeatInTime = epochsLeft <= NEAR_EPOCHS && epochsLeft > passEpochs;
			if (canRepeatInTime && age >= REPEAT_EPOCHS) return [{ state, deadline, rank: REPEAT_RANK }];
			if (age < Math.max(minAge, sectors * PRECHECK_EPOCHS_PER_SECTOR)) return [];
			if (pass?.whole === false) return [{ state, deadline, rank: REPEAT_RANK }];
			// `1 / age` puts the oldest first.
			return [{ state, deadline, rank: ROUTINE_RANK + 1 / age }];
		});
	}

	/**
	 * The chain nodes have an agreed order for each miner. This node does the work if none before it says that it can.
	 */
	async #isLeader(miner: ActorId): Promise<boolean> {
		const { queries, members, signal } = this.#ports;
		const order = rendezvousOrder(`precheck/${miner}`, [members.self, ...members.chain(miner)]);
		const options = { signal, timeoutMs: limits.healthAskMs };
		const ahead = order.slice(0, order.indexOf(members.self));
		const answers = await Promise.all(ahead.map((id) => queries.ask(id, PRECHECKS, miner, options).catch(expected)));
		return !answers.includes(true);
	}

	/** Returns false if the batch failed. The cursor then stays, and the follower reports the full node's errors. */
	async #checkBatch({ state, deadline }: DueDeadline): Promise<boolean> {
		const { clock, signal, cursors } = this.#ports;
		const { health } = this.#options;
		const sectorsPerMinute = this.#options.sectorsPerMinute();
		// A reload may have turned pre-checks off since the deadline was chosen.
		if (sectorsPerMinute === 0) return false;
		const { miner, head } = state;
		this.#lastBatch.set(miner, ++this.#batches);
		const cursor = cursors.of(miner).get(deadline.index);
		const live = liveSectors(deadline);
		const wasInterrupted = cursor !== undefined && isInterrupted(cursor.pass, deadline, state);
		// The batch continues the cursor's pass, unless that is complete or a challenge has ended it.
		const resumed = cursor?.pass.whole === false && !wasInterrupted ? cursor : undefined;
		const from = (cursor?.next ?? 0) % live;
		const done = resumed?.pass.checked ?? 0;
		// A batch ends early at the deadline's last sector, where the position wraps around, and at the end of the pass.
		const size = Math.max(0, Math.min(Math.ceil(sectorsPerMinute / BATCHES_PER_MINUTE), live - from, live - done));
		const [result] = await Promise.all([
			health.check(miner, sectorsAt(deadline, from, size), { signal }).catch(expected),
			clock.sleep((size * MINUTE_MS) / sectorsPerMinute, signal),
		]);
		if (result instanceof Error) return false;
		cursors.set(miner, {
			deadline: deadline.index,
			next: (from + size) % live,
			pass: { at: head.height, checked: done + size, whole: done + size >= live },
			before: (resumed ? resumed.before : cursor?.pass) ?? null,
			cuts: resumed?.cuts ?? (wasInterrupted ? cursor.cuts + 1 : 0),
		});
		return true;
	}
}

/** The live sectors at these positions, counted through the partitions. */
function sectorsAt({ partitions }: DeadlineSectors, from: number, size: number): Bitfield {
	const sectors: number[] = [];
	let skip = from;
	for (const { live } of partitions) {
		const wanted = size - sectors.length;
		if (skip < live.size) sectors.push(...Iterator.from(live).drop(skip).take(wanted));
		skip = Math.max(0, skip - live.size);
	}
	return Bitfield.of(sectors);
}
