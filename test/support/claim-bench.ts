/** A synced prover with peers and due partitions, for testing the claim rules. */
import type { Lease } from '../../src/codec/mesh/lease.ts';
import type { NodeRecord } from '../../src/codec/mesh/record.ts';
import { workItem } from '../../src/codec/mesh/work-id.ts';
import type { CoreConfig, Decision, Effect, SlotFilter } from '../../src/core/api.ts';
import { FIRST_SYNC_MS } from '../../src/core/membership/identity.ts';
import { ranking } from '../../src/core/membership/index.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { type ActorId, hex32, partitionIndex, type WorkId } from '../../src/domain/ids.ts';
import { limits } from '../../src/domain/limits.ts';
import type { Role } from '../../src/domain/roster.ts';
import type { Challenge, WorkItem } from '../../src/domain/work.ts';
import { CoreBench, DUE_CHALLENGE, idleRecord } from './core.ts';

export const OTHERS = ['p', 'q', 'r', 's', 't', 'u', 'v', 'w'] as const;
const NOW = 165;

export interface ClaimBenchOptions {
	/** The other provers. */
	readonly others?: number;
	readonly slots?: number;
	/** Additional roles of this node. */
	readonly roles?: readonly Role[];
	readonly config?: Partial<CoreConfig>;
}

export class ClaimBench extends CoreBench {
	readonly others: readonly string[];

	/** Waits out the first sync, then delivers an idle record from every other prover. */
	constructor({ others = 0, slots = 1, roles = [], config = {} }: ClaimBenchOptions = {}) {
		const names = OTHERS.slice(0, others);
		super(
			{
				self: ['prover', ...roles],
				a: ['chain'],
				b: ['chain'],
				...Object.fromEntries(names.map((name) => [name, ['prover'] as const])),
			},
			config,
		);
		this.others = names;
		if (slots !== 1) this.grow('self', slots);
		while (this.now < FIRST_SYNC_MS) this.second();
		for (const name of this.others) this.beacon(name);
	}

	/** A record of a prover that is in sync. */
	beacon(name: string, leases: readonly Lease[] = [], change: Partial<NodeRecord> = {}): readonly Effect[] {
		const { slots } = this.state.roster.byId.get(this.id(name)) ?? { slots: 1 };
		return this.receive(name, { kind: 'rec', body: idleRecord({ slots, leases, ...change }) }, NOW);
	}

	/** Announces the partition from one or both chain nodes, and supplies its manifest. */
	announce(item: WorkItem, by: readonly string[] = ['a', 'b']): readonly Effect[] {
		const { id: _id, key: _key, partition, sectorCount, sectorRoot, ...challenge } = item;
		const body = { challenge, items: [{ partition, sectorCount, sectorRoot }] };
		const held = this.give({ type: 'manifest-held', root: sectorRoot, sectors: Bitfield.of([0, 1, 2, 3]) });
		const heard = by.map((name) => this.receive(name, { kind: 'ann', body }, NOW));
		// The announcement adds the partition that the manifest belongs to.
		return [...held, ...heard.flat(), ...this.give({ type: 'manifest-held', root: sectorRoot, sectors: four })];
	}

	/** This node's rank among all provers for the partition. */
	rankOf(item: WorkItem): number {
		return ranking(this.state, item.id, 'prover', item.miner).indexOf(this.state.config.self);
	}

	/** All provers, the best-ranked first. */
	namesByRank(item: WorkItem): readonly string[] {
		const names = ['self', ...this.others];
		const order = ranking(this.state, item.id, 'prover', item.miner);
		return order.map((id) => names.find((name) => this.id(name) === id) ?? '');
	}

	/** A partition for which this node has the given rank. */
	itemOfRank(rank: number, change: Partial<Challenge> = {}): WorkItem {
		for (let partition = 0; partition < 1_000; partition++) {
			const item = itemOf(partition, change);
			if (this.rankOf(item) === rank && !this.state.partitions.has(item.id)) return item;
		}
		throw new Error('no item has this rank');
	}

	/** Advances time until the decision is made. Returns the elapsed time, or null after `mostMs`. */
	msUntil(name: Decision['name'], mostMs: number, each: () => void = () => {}): number | null {
		const since = this.now;
		while (this.now - since < mostMs) {
			this.now += limits.tickMs;
			each();
			if (decided(this.give({ type: 'tick' }), name).length > 0) return this.now - since;
		}
		return null;
	}
}

const four = Bitfield.of([0, 1, 2, 3]);

export function itemOf(partition: number, change: Partial<Challenge> = {}): WorkItem {
	const due = { partition: partitionIndex(partition), sectorCount: 4, sectorRoot: hex32('33'.repeat(32)) };
	return workItem('corenet', { ...DUE_CHALLENGE, ...change }, due);
}

export function leaseOf(item: { readonly id: WorkId }, change: Partial<Lease> = {}): Lease {
	return {
		work: item.id,
		term: 1,
		backup: false,
		phase: 'prove',
		permille: 0,
		workSeconds: 0,
		replaces: null,
		...change,
	};
}

/** A slot that proves for this miner alone. */
export function slotFor(slot: string, miner: ActorId): SlotFilter {
	return { slot, proofTypes: null, miners: [miner], readsOwnStorage: false };
}

export function decided(effects: readonly Effect[], name: Decision['name']): readonly Decision[] {
	return effects.flatMap((effect) =>
		effect.type === 'decision' && effect.decision.name === name ? [effect.decision] : [],
	);
}
