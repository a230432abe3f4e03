/**
 * A partition's shape is what the gas of its proof depends on: its size, and the number of days on which its sectors
 * expire. funds-watch.ts needs it to price a proof before it is due. Reading a shape lists all sectors of the
 * partition, so this file caches it.
 */

import type { PartitionState, TipSet } from '../../../domain/chain/chain.ts';
import { type PartitionShape, shapeOf } from '../../../domain/chain/gas.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Chain } from '../../../ports/chain.ts';

/** Extending sectors changes their expiry days but not the cache key, so a shape is read again after a day. */
const VALID_EPOCHS = 2_880;

export class PartitionShapes {
	readonly #chain: Pick<Chain, 'sectors'>;
	readonly #known = new Map<string, { readonly shape: PartitionShape; readonly epoch: number }>();

	constructor(chain: Pick<Chain, 'sectors'>) {
		this.#chain = chain;
	}

	/** The last shape that was read, however old. */
	known(miner: ActorId, partition: PartitionState): PartitionShape | undefined {
		return this.#known.get(keyOf(miner, partition))?.shape;
	}

	isFresh(miner: ActorId, partition: PartitionState, head: TipSet): boolean {
		const known = this.#known.get(keyOf(miner, partition));
		return known !== undefined && head.height < known.epoch + VALID_EPOCHS;
	}

	async read(miner: ActorId, partition: PartitionState, head: TipSet): Promise<void> {
		const sectors = await this.#chain.sectors(miner, partition.live, head.key);
		const shape = shapeOf(partition.all.size, sectors, partition.faulty);
		setBounded(this.#known, keyOf(miner, partition), { shape, epoch: head.height }, limits.works);
	}
}

/** A sector belongs to one partition, so the first sector identifies it. New sectors or faults make it another entry. */
function keyOf(miner: ActorId, { all, faulty }: PartitionState): string {
	return `${miner}/${all.bounds[0]}/${all.size}/${faulty.size}`;
}
