/** Which partitions a caller has requested. Requests reach every member, with their randomness and their sectors. */
import { requestItem } from '../../../../codec/mesh/requests.ts';
import { workItem } from '../../../../codec/mesh/work-id.ts';
import type { CoreReader } from '../../../../core/reader.ts';
import type { Bitfield } from '../../../../domain/bitfield.ts';
import { setBounded } from '../../../../domain/bounded-map.ts';
import type { WorkId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Challenge, DuePartition, WorkItem } from '../../../../domain/work.ts';
import type { SharedValue } from '../../../base/messaging/shared-values.ts';
import type { Answered } from '../../../proving/requests/answered.ts';
import type { History } from '../history/history.ts';

/** `failed`: the request has ended without a proof. */
export type RequestState = 'answered' | 'open' | 'failed';

export interface Request {
	readonly item: WorkItem;
	/** Null until its manifest has arrived. */
	readonly sectors: Bitfield | null;
	readonly state: RequestState;
	/** The last epoch in which it was open, or in which it ended. */
	readonly epoch: number;
}

/** From a challenge to the close, and a little longer. */
const KEPT_EPOCHS = 100;
const BEST_FIRST: readonly RequestState[] = ['open', 'answered', 'failed'];

export class RequestLog {
	readonly #core: CoreReader;
	readonly #history: Pick<History, 'get'>;
	/** The core forgets a failed request at once. */
	readonly #requests = new Map<WorkId, Request>();

	constructor(core: CoreReader, history: Pick<History, 'get'>) {
		this.#core = core;
		this.#history = history;
	}

	update(answered: readonly SharedValue<readonly Answered[]>[]): void {
		const core = this.#core;
		const epoch = core.epoch();
		for (const [work, request] of this.#requests) {
			if (epoch - request.epoch > KEPT_EPOCHS) this.#requests.delete(work);
			else if (request.state === 'open' && core.partition(work) === undefined)
				this.#requests.set(work, { ...request, state: 'failed', epoch });
		}
		for (const partition of core.partitions().filter(({ item }) => item.kind === 'request')) {
			const { item } = partition;
			const { result, rejected } = core.outcomeOf(partition);
			const [known, isWhole] = [this.#requests.get(item.id), result !== null && result.skipped === 0];
			const state = isWhole ? 'answered' : result === null && !rejected ? 'open' : 'failed';
			if (known?.state === state && state !== 'open') continue;
			const sectors = core.sectorsOf(partition) ?? known?.sectors ?? null;
			setBounded(this.#requests, item.id, { item, sectors, state, epoch }, limits.works);
		}
		for (const request of answered.flatMap(({ value }) => value)) {
			const item = requestItem(core.config.network, request);
			const { state, sectors = null } = this.#requests.get(item.id) ?? {};
			if (state !== 'answered')
				setBounded(this.#requests, item.id, { item, sectors, state: 'answered', epoch }, limits.works);
		}
	}

	list(): readonly Request[] {
		return [...this.#requests.values()];
	}

	/**
	 * Undefined if no request had this challenge and one of the partition's `live` sectors. A caller leaves out sectors
	 * that it cannot read, and Lotus and Damocles then fill the gap from the next partition.
	 */
	find(
		challenge: Challenge,
		due: DuePartition,
		live: Bitfield | undefined,
	): Pick<Request, 'state' | 'epoch'> | undefined {
		const isSame = ({ item, sectors }: Request): boolean =>
			item.sectorRoot === due.sectorRoot || (live !== undefined && (sectors?.intersect(live).size ?? 0) > 0);
		const [best] = this.of(challenge)
			.filter(isSame)
			.sort((a, b) => BEST_FIRST.indexOf(a.state) - BEST_FIRST.indexOf(b.state) || b.epoch - a.epoch);
		const { network } = this.#core.config;
		const own = this.#core.partition(workItem(network, challenge, due).id);
		// In shadow and standby mode the mesh's own proof answers a request, which then ends without a result.
		// An adapter of a release before 0.7 does not publish that.
		if (best?.state === 'failed' && own && this.#core.outcomeOf(own).result?.skipped === 0)
			return { state: 'answered', epoch: best.epoch };
		// This node has not seen the requests from before its start, but the history has those that were answered.
		const { id } = requestItem(network, { ...challenge, ...due });
		return best ?? (this.#history.get(id) && { state: 'answered', epoch: challenge.challenge });
	}

	of({ miner, randomness }: Challenge): Request[] {
		return this.list().filter(({ item }) => item.miner === miner && item.randomness === randomness);
	}
}
