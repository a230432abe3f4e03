/** Gauges that are computed on each scrape, from the same view as `claims` and `status`. */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { ItemFilter, View } from '../../../core/api.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { Metrics } from '../../../ports/metrics.ts';
import type { NodeFacts } from './api.ts';
import { phaseOf } from './views.ts';

const MS_PER_SECOND = 1000;

/** The jobs that the gauges count. */
export const openPosts: ItemFilter = ({ kind }, epochsLeft) => kind === 'post' && epochsLeft >= 0;

export class ViewMetrics {
	readonly #metrics: Metrics;
	readonly #follows: (miner: ActorId) => boolean;
	/** Label values seen earlier. Their gauges must drop to 0 when they disappear. */
	readonly #phases = new Set<string>();
	readonly #miners = new Set<ActorId>();
	readonly #alarms = new Set<string>();

	constructor(metrics: Metrics, follows: (miner: ActorId) => boolean) {
		this.#follows = follows;
		this.#metrics = metrics;
	}

	/** `view` must be filtered by `openPosts`. */
	update(
		view: View,
		facts: Pick<NodeFacts, 'chain' | 'storeStalledMs' | 'proofTimes' | 'sectors'>,
		rosterVersion: number,
	): void {
		const metrics = this.#metrics;
		const open = view.items;
		const phases = open.map(phaseOf);
		for (const [phase, count] of countEach(phases, this.#phases)) metrics.gauge('poster_partitions', count, { phase });
		const codes = view.alarms.map(({ code }) => code);
		for (const [code, count] of countEach(codes, this.#alarms)) metrics.gauge('poster_alarms', count, { code });

		// The time until the first of these partitions closes, or Infinity if there is none.
		const secondsLeft = (items: View['items']): number =>
			Math.min(...items.map(({ epochsLeft }) => (epochsLeft * view.epochMs) / MS_PER_SECOND));
		const unposted = open.filter(({ posted }) => !posted);
		metrics.gauge('poster_unproven_left_seconds', secondsLeft(unposted.filter(({ result }) => result === null)));
		// A node sees a proof land only for the miners that it follows on its own full node.
		const followed = unposted.filter(({ miner }) => this.#follows(miner));
		metrics.gauge('poster_unposted_left_seconds', secondsLeft(followed));
		for (const { miner } of open) this.#miners.add(miner);
		for (const id of this.#miners) {
			const miner = minerAddress(id);
			const ofMiner = open.filter((item) => item.miner === id);
			for (const [phase, count] of countEach(ofMiner.map(phaseOf), this.#phases)) {
				metrics.gauge('poster_miner_partitions', count, { miner, phase });
			}
			const leftSeconds = secondsLeft(followed.filter((item) => item.miner === id));
			metrics.gauge('poster_miner_unposted_left_seconds', leftSeconds, { miner });
		}

		const busy = view.slots.filter(({ work }) => work !== null).length;
		metrics.gauge('poster_slots', busy, { state: 'busy' });
		metrics.gauge('poster_slots', view.slots.length - busy, { state: 'idle' });
		metrics.gauge('poster_slots', view.slotsOut.length, { state: 'out' });
		for (const { slot, proof, whole } of facts.proofTimes) {
			metrics.gauge('poster_proof_usual_seconds', whole.p50Ms / MS_PER_SECOND, { slot, proof, percentile: '50' });
			metrics.gauge('poster_proof_usual_seconds', whole.p95Ms / MS_PER_SECOND, { slot, proof, percentile: '95' });
			metrics.gauge('poster_proof_usual_seconds', whole.p99Ms / MS_PER_SECOND, { slot, proof, percentile: '99' });
		}

		metrics.gauge('poster_epoch', view.epoch);
		metrics.gauge('poster_epoch_seconds', view.epochMs / MS_PER_SECOND);
		if (facts.chain !== 'none') metrics.gauge('poster_chain_following', facts.chain === 'following' ? 1 : 0);
		metrics.gauge('poster_synced', view.synced ? 1 : 0);
		const others = view.peers.filter(({ node }) => node !== view.self);
		metrics.gauge('poster_members', others.length);
		// Installed alert rules compare this with `poster_members`, also in a mesh that is only partly connected.
		metrics.gauge('poster_members_connected', others.filter(({ reachable }) => reachable).length);
		metrics.gauge('poster_roster_version', rosterVersion);
		if (facts.sectors !== null) metrics.gauge('poster_sectors_held', facts.sectors);
		metrics.gauge('poster_store_stalled_seconds', facts.storeStalledMs / MS_PER_SECOND);
	}
}

/** Counts each value. Values that appeared only in earlier calls count as 0. */
function countEach(values: readonly string[], everSeen: Set<string>): Map<string, number> {
	for (const value of values) everSeen.add(value);
	return new Map([...everSeen].map((value) => [value, values.filter((one) => one === value).length]));
}
