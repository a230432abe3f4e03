/** Keeps a storage node's failed checks across restarts. A restart would otherwise report damaged sectors as repaired. */
import { z } from 'zod';
import { decodeCbor, encodeCbor, equalBytes } from '../../../codec/cbor.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Store } from '../../../ports/store.ts';
import { fitStatement } from '../../base/messaging/bounds.ts';
import { FailedCheck } from './sector-queries.ts';

const Stored = z.array(FailedCheck);
const NONE = encodeCbor([]);
const keyOf = (miner: ActorId): string => `damage/${miner}`;

export class DamageStore {
	readonly #store: Pick<Store, 'get' | 'write'>;
	/** The stored value of each miner that has been loaded. */
	readonly #saved = new Map<ActorId, Uint8Array>();

	constructor(store: Pick<Store, 'get' | 'write'>) {
		this.#store = store;
	}

	/** An unreadable value counts as empty, because the pre-check finds the damage again. */
	async load(miner: ActorId): Promise<readonly FailedCheck[]> {
		try {
			const value = (await this.#store.get(keyOf(miner))) ?? NONE;
			this.#saved.set(miner, value);
			return Stored.safeParse(decodeCbor(value, limits.storeValueBytes, 'failed checks')).data ?? [];
		} catch (error) {
			if (isPosterError(error)) return [];
			throw error;
		}
	}

	/** Writes only after a change. `unavailable` says nothing about a sector, so it is left out. Rejects `store-…`. */
	async save(miner: ActorId, failed: Iterable<FailedCheck>): Promise<void> {
		const damaged = [...failed].filter(({ failure }) => failure.cause !== 'unavailable');
		damaged.sort((a, b) => a.sector.number - b.sector.number);
		// `limits.failedSectors` of them fit, unless their errors are a thousand characters long.
		const value = encodeCbor(fitStatement(damaged, limits.storeValueBytes));
		if (equalBytes(value, this.#saved.get(miner) ?? NONE)) return;
		await this.#store.write([{ type: 'put', key: keyOf(miner), value }]);
		this.#saved.set(miner, value);
	}
}
