/**
 * An in-memory datastore for provider records, indexed by key and limited to `directoryKeys` per member. By default
 * kad-dht keeps unlimited records for two days and scans all of them for each query. Providers renew records that a
 * restart loses.
 */
import type { KadDHTComponents } from '@libp2p/kad-dht';
import { base32 } from 'multiformats/bases/base32';
import type { CID } from 'multiformats/cid';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Metrics } from '../../../ports/metrics.ts';

/** Provider records stored for all members, about 300 bytes each. */
const DIRECTORY_RECORDS = 128 * 1024;

type Datastore = KadDHTComponents['datastore'];
type Key = Parameters<Datastore['put']>[0];
type Pair = { key: Key; value: Uint8Array };

interface StoredRecord extends Pair {
	readonly expires: number;
}

/** `/dht/provider/<34-byte multihash in base32>/<peer id>`. The DHT stores no values, because it has no validators. */
const RECORD_KEY = /^(\/dht\/provider\/[a-z2-7]{55})\/([1-9A-HJ-NP-Za-km-z]{1,64})$/;

export class ProviderRecords {
	readonly #clock: Clock;
	readonly #metrics: Metrics;
	/** By content key, then by provider. */
	readonly #records = new Map<string, Map<string, StoredRecord>>();
	/** The number of records per provider. */
	readonly #counts = new Map<string, number>();
	#size = 0;

	constructor(clock: Clock, metrics: Metrics) {
		this.#clock = clock;
		this.#metrics = metrics;
	}

	/** Implements only the methods that kad-dht calls. */
	get datastore(): Datastore {
		const store: Pick<Datastore, 'put' | 'get' | 'has' | 'delete' | 'query'> = {
			put: (key, value) => {
				this.#put(key, value);
				return key;
			},
			get: () => {
				throw Object.assign(new Error('the directory keeps provider records only'), { name: 'NotFoundError' });
			},
			has: () => false,
			delete: (key) => {
				const found = RECORD_KEY.exec(key.toString());
				if (found !== null) this.#delete(found[1] ?? '', found[2] ?? '');
			},
			query: ({ prefix = '' }) => this.#of(prefix),
		};
		return store as Datastore;
	}

	/** Peer ids of all providers of the key that are stored on this node. */
	providersOf(cid: CID): readonly string[] {
		const prefix = `/dht/provider/${base32.baseEncode(cid.multihash.bytes)}`;
		return Array.from(this.#of(prefix), ({ key }) => key.baseNamespace());
	}

	#put(key: Key, value: Uint8Array): void {
		const found = RECORD_KEY.exec(key.toString());
		if (found === null) {
			this.#refuse('malformed');
			return;
		}
		const [, prefix = '', provider = ''] = found;
		const known = this.#records.get(prefix)?.has(provider) === true;
		const count = this.#counts.get(provider) ?? 0;
		if (!known && (count >= limits.directoryKeys || this.#size >= DIRECTORY_RECORDS)) {
			this.#refuse('full');
			return;
		}
		const providers = this.#records.getOrInsert(prefix, new Map());
		providers.set(provider, { key, value, expires: this.#clock.now() + limits.directoryValidMs });
		if (known) return;
		this.#counts.set(provider, count + 1);
		this.#size += 1;
	}

	#refuse(reason: string): void {
		this.#metrics.count('poster_directory_failures_total', { operation: 'store', reason });
	}

	*#of(prefix: string): Generator<Pair> {
		for (const [provider, record] of this.#records.get(prefix) ?? []) {
			if (record.expires < this.#clock.now()) this.#delete(prefix, provider);
			else yield record;
		}
	}

	#delete(prefix: string, provider: string): void {
		const providers = this.#records.get(prefix);
		if (providers?.delete(provider) !== true) return;
		if (providers.size === 0) this.#records.delete(prefix);
		this.#size -= 1;
		const left = (this.#counts.get(provider) ?? 1) - 1;
		if (left === 0) this.#counts.delete(provider);
		else this.#counts.set(provider, left);
	}
}
