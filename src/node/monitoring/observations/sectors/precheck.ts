/**
 * Challenges the sectors of upcoming deadlines at a limited rate. The storage nodes remember the failures, which
 * thereby reach every chain node's coverage. Per miner, the first chain node in turn that can check does the work.
 * A pass stops at the challenge, because the real proof then reads the same sectors. The next pass continues there.
 */

import { Bitfield } from '../../../../domain/bitfield.ts';
import { expected } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { InTurn } from '../members/members.ts';
import type { DeadlineSectors, Health, MinerState } from './api.ts';
import type { WatchPorts } from './miner-watch.ts';
import { isCut, liveSectors } from './precheck-cursors.ts';
import { readPauseEpochs } from './read-pause.ts';
import { PRECHECKS } from './wire.ts';

/** If the rate allows it, a deadline is pre-checked again after this many epochs per sector. */
const PRECHECK_EPOCHS_PER_SECTOR = 5;
const MINUTE_MS = 60_000;
/** A batch holds this share of a minute's sectors, so that the disks see no bursts. */
const BATCHES_PER_MINUTE = 10;
/** This many coming deadlines are checked again when their last check is in doubt. */
const DOUBTED_DEADLINES = 2;
/** A miner's next deadline is checked again this often, if it fits in an equal share of these sectors: 5% of the default rate. */
const [REPEAT_EPOCHS, REPEAT_SECTORS] = [8, 256];
/** A larger deadline is repeated only this close to its challenge, when the proof before it has read its sectors. */
const NEAR_EPOCHS = 40;

interface Due {
	readonly state: MinerState;
	readonly deadline: DeadlineSectors;
	/** Lowest first. */
	readonly rank: number;
}

export interface PrecheckOptions {
	readonly health: Pick<Health, 'state' | 'check'>;
	readonly sectorsPerMinute: () => number;
	readonly isFollowing: () => boolean;
	/** See `MinerWatch.doubtEpoch`. */
	readonly doubtEpoch: (miner: ActorId) => number;
	/** The epochs from a challenge until the miner software reads. Undefined if only the mesh proves. */
	readonly startEpochs: (miner: ActorId) => number | undefined;
	readonly inTurn: InTurn;
}

export class Precheck {
	readonly #ports: Omit<WatchPorts, 'chain'>;
	readonly #options: PrecheckOptions;
	/** The number of each miner's last batch. */
	readonly #lastBatch = new Map<ActorId, number>();
	#batches = 0;

	constructor(ports: Omit<WatchPorts, 'chain'>, options: PrecheckOptions) {
		this.#ports = ports;
		this.#options = options;
		ports.queries.handle(PRECHECKS, (miner) => this.#state(miner) !== undefined);
	}

	/** Checks batches until no deadline is due. */
	async run(): Promise<void> {
		const { members, cursors } = this.#ports;
		const skipped = new Set<ActorId>();
		for (;;) {
			const states = members.miners().flatMap((miner) => (skipped.has(miner) ? [] : (this.#state(miner) ?? [])));
			for (const state of states) cursors.publish(state);
			const next = this.#choose(states);
			if (next === undefined) return;
			const { miner } = next.state;
			if (!(await this.#leads(miner)) || !(await this.#checkBatch(next))) skipped.add(miner);
		}
	}

	/** Miners take turns, because the one whose deadlines come slightly later would otherwise get no share of the rate. */
	#choose(states: readonly MinerState[]): Due | undefined {
		// Each pass costs a call to the full node, so repeated passes are limited to one per epoch for all miners together.
		const minAge = states.reduce(
			(sum, { deadlines }) => sum + deadlines.filter((one) => liveSectors(one) > 0).length,
			0,
		);
		const share = REPEAT_SECTORS / states.length;
		const passEpochs = this.#passEpochs(states);
		const firsts = states.flatMap(
			(state) => this.#due(state, minAge, share, passEpochs).toSorted((a, b) => a.rank - b.rank)[0] ?? [],
		);
		const urgent = firsts.filter(({ rank }) => rank <= limits.precheckLeadEpochs);
		const turnOf = ({ state }: Due): number => this.#lastBatch.get(state.miner) ?? 0;
		return (urgent.length > 0 ? urgent : firsts).toSorted((a, b) => turnOf(a) - turnOf(b))[0];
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

	#state(miner: ActorId): MinerState | undefined {
		const { health, sectorsPerMinute, isFollowing } = this.#options;
		const storage = this.#ports.members.storage(miner);
		// A pass would count the sectors as checked without reading any.
		if (storage.length > 0 && !storage.some(({ reachable, listed }) => reachable && listed !== null)) return undefined;
		return sectorsPerMinute() > 0 && isFollowing() ? health.state(miner) : undefined;
	}

	/**
	 * First the deadlines that lack a whole pass within the lead time, nearest first. Then the next deadline, if it has
	 * at most `share` sectors. Then near deadlines and unfinished passes, and then the least recently checked deadlines.
	 * While the miner software reads, only such a small next deadline is due.
	 */
	#due(state: MinerState, minAge: number, share: number, passEpochs: number): readonly Due[] {
		const cursors = this.#ports.cursors.of(state.miner);
		const [epoch, lead] = [state.head.height, limits.precheckLeadEpochs];
		const coming = state.deadlines
			.filter((deadline) => liveSectors(deadline) > 0 && deadline.challenge > epoch)
			.sort((a, b) => a.challenge - b.challenge);
		const startEpochs = this.#options.startEpochs(state.miner);
		const isPaused = startEpochs !== undefined && readPauseEpochs(state, startEpochs) > 0;
		return coming.flatMap((deadline, position) => {
			const [sectors, left] = [liveSectors(deadline), deadline.challenge - epoch];
			const isSmallNext = position === 0 && sectors <= share;
			if (isPaused && !isSmallNext) return [];
			const pass = cursors.get(deadline.index)?.pass;
			const age = pass?.whole ? epoch - pass.at : Number.POSITIVE_INFINITY;
			const isDoubted = position < DOUBTED_DEADLINES && (pass?.at ?? 0) < this.#options.doubtEpoch(state.miner);
			if (isDoubted || (left <= lead && age + left > lead)) return [{ state, deadline, rank: left }];
			if (isSmallNext && age >= REPEAT_EPOCHS) return [{ state, deadline, rank: lead }];
			if (left <= NEAR_EPOCHS && left > passEpochs && age >= REPEAT_EPOCHS)
				return [{ state, deadline, rank: lead + 1 }];
			if (age < Math.max(minAge, sectors * PRECHECK_EPOCHS_PER_SECTOR)) return [];
			return [{ state, deadline, rank: lead + 1 + (pass?.whole === false ? 0 : 1 + 1 / age) }];
		});
	}

	async #leads(miner: ActorId): Promise<boolean> {
		const { queries, members, signal } = this.#ports;
		const order = this.#options.inTurn(`precheck/${miner}`, [members.self, ...members.chain(miner)]);
		const options = { signal, timeoutMs: limits.healthAskMs };
		const ahead = order.slice(0, order.indexOf(members.self));
		const answers = await Promise.all(ahead.map((id) => queries.ask(id, PRECHECKS, miner, options).catch(expected)));
		return !answers.includes(true);
	}

	/** Returns false if the batch failed. The cursor then stays, and the follower reports the full node's errors. */
	async #checkBatch({ state, deadline }: Due): Promise<boolean> {
		const { clock, signal, cursors } = this.#ports;
		const { health } = this.#options;
		const sectorsPerMinute = this.#options.sectorsPerMinute();
		// A reload may have turned pre-checks off since the deadline was chosen.
		if (sectorsPerMinute === 0) return false;
		const { miner, head } = state;
		this.#lastBatch.set(miner, ++this.#batches);
		const last = cursors.of(miner).get(deadline.index);
		const live = liveSectors(deadline);
		const wasCut = last !== undefined && isCut(last.pass, deadline, state);
		const open = last?.pass.whole === false && !wasCut ? last : undefined;
		const [from, done] = [(last?.next ?? 0) % live, open?.pass.checked ?? 0];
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
			before: (open ? open.before : last?.pass) ?? null,
			cuts: open?.cuts ?? (wasCut ? last.cuts + 1 : 0),
		});
		return true;
	}
}

/** The live sectors at these positions, counted through the partitions. */
function sectorsAt({ partitions }: DeadlineSectors, from: number, size: number): Bitfield {
	const sectors: number[] = [];
	let skip = from;
	for (const { live } of partitions) {
		if (skip < live.size)
			sectors.push(
				...Iterator.from(live)
					.drop(skip)
					.take(size - sectors.length),
			);
		skip = Math.max(0, skip - live.size);
	}
	return Bitfield.of(sectors);
}
