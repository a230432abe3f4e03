/**
 * Challenges the sectors of upcoming deadlines at a limited rate. The storage nodes remember the failures, which
 * thereby reach every chain node's coverage. Per miner, the first chain node in turn that can check does the work.
 */

import { Bitfield } from '../../../domain/bitfield.ts';
import { expected } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { InTurn } from '../inventory/members.ts';
import type { DeadlineSectors, Health, MinerState } from './api.ts';
import type { WatchPorts } from './miner-watch.ts';
import { PRECHECKS } from './wire.ts';

const MINUTE_MS = 60_000;
/** A batch holds this share of a minute's sectors, so that the disks see no bursts. */
const BATCHES_PER_MINUTE = 10;

interface Due {
	readonly miner: ActorId;
	readonly deadline: DeadlineSectors;
	readonly epoch: number;
	/** Lowest first. */
	readonly rank: number;
}

export interface PrecheckOptions {
	readonly health: Pick<Health, 'state' | 'check'>;
	readonly sectorsPerMinute: number;
	readonly isFollowing: () => boolean;
	readonly inTurn: InTurn;
}

export class Precheck {
	readonly #ports: Omit<WatchPorts, 'chain'>;
	readonly #options: PrecheckOptions;
	/** The epoch of each deadline's last pass, by `miner/deadline`. */
	readonly #checkedAt = new Map<string, number>();

	constructor(ports: Omit<WatchPorts, 'chain'>, options: PrecheckOptions) {
		this.#ports = ports;
		this.#options = options;
		ports.queries.handle(PRECHECKS, (miner) => this.#state(miner) !== undefined);
	}

	/** Checks deadlines until none is due. */
	async run(): Promise<void> {
		const yielded = new Set<ActorId>();
		for (;;) {
			const states = this.#ports.members
				.miners()
				.flatMap((miner) => (yielded.has(miner) ? [] : (this.#state(miner) ?? [])));
			const [next] = states.flatMap((state) => this.#due(state)).sort((a, b) => a.rank - b.rank);
			if (next === undefined) return;
			if (await this.#leads(next.miner)) await this.#pass(next);
			else yielded.add(next.miner);
		}
	}

	#state(miner: ActorId): MinerState | undefined {
		const { health, sectorsPerMinute, isFollowing } = this.#options;
		return sectorsPerMinute > 0 && isFollowing() ? health.state(miner) : undefined;
	}

	/** First the deadlines that lack their pass within the lead time, nearest first. Then the least recently checked. */
	#due({ miner, head: { height: epoch }, deadlines }: MinerState): readonly Due[] {
		return deadlines.flatMap((deadline) => {
			const sectors = deadline.partitions.reduce((sum, { live }) => sum + live.size, 0);
			const left = deadline.challenge - epoch;
			if (sectors === 0 || left <= 0) return [];
			const age = epoch - (this.#checkedAt.get(`${miner}/${deadline.index}`) ?? Number.NEGATIVE_INFINITY);
			const lead = limits.precheckLeadEpochs;
			if (left <= lead && age + left > lead) return [{ miner, deadline, epoch, rank: left }];
			return age < sectors * limits.precheckEpochsPerSector
				? []
				: [{ miner, deadline, epoch, rank: lead + 1 + 1 / age }];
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

	/** Stops at the challenge, because the real proof then reads the same sectors. */
	async #pass({ miner, deadline, epoch }: Due): Promise<void> {
		const { clock, signal } = this.#ports;
		const { health, sectorsPerMinute } = this.#options;
		this.#checkedAt.set(`${miner}/${deadline.index}`, epoch);
		const sectors = deadline.partitions.flatMap(({ live }) => [...live]);
		const step = Math.ceil(sectorsPerMinute / BATCHES_PER_MINUTE);
		for (let from = 0; from < sectors.length; from += step) {
			if ((health.state(miner)?.head.height ?? deadline.challenge) >= deadline.challenge) return;
			const batch = Bitfield.of(sectors.slice(from, from + step));
			// A failed batch does not end the pass. The follower reports the full node's errors.
			await Promise.all([
				health.check(miner, batch, { signal }).catch(expected),
				clock.sleep((batch.size * MINUTE_MS) / sectorsPerMinute, signal),
			]);
		}
	}
}
