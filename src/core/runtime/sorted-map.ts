type Key = string | number;

/**
 * A map that iterates in key order, so that nodes decide alike whatever order they learned their facts in. Iteration
 * covers the entries that existed when it began. A change costs no sorting, because tables hold a day of partitions.
 */
export class SortedMap<K extends Key, V> {
	readonly #byKey = new Map<K, V>();
	readonly #sorted: K[] = [];
	/** Copies for iteration. */
	#keys: readonly K[] | null = null;
	#values: readonly V[] | null = null;
	#entries: readonly (readonly [K, V])[] | null = null;
	/** Cache of `derive`, by function. */
	#derived: Map<unknown, unknown> | null = null;
	/** The indexes of `groupBy`, by function. */
	#indexes: Map<(value: V) => Key, SortedMap<Key, SortedMap<K, V>>> | null = null;

	get size(): number {
		return this.#byKey.size;
	}

	get(key: K): V | undefined {
		return this.#byKey.get(key);
	}

	has(key: K): boolean {
		return this.#byKey.has(key);
	}

	set(key: K, value: V): void {
		if (!this.#byKey.has(key)) {
			this.#sorted.splice(this.#placeOf(key), 0, key);
			this.#keys = null;
		} else if (this.#byKey.get(key) === value) return;
		else this.#ungroup(key);
		this.#invalidate();
		this.#byKey.set(key, value);
		for (const [groupOf, groups] of this.#indexes ?? []) groups.obtain(groupOf(value), createMap).set(key, value);
	}

	delete(key: K): boolean {
		if (!this.#byKey.has(key)) return false;
		this.#ungroup(key);
		this.#sorted.splice(this.#placeOf(key), 1);
		this.#keys = null;
		this.#invalidate();
		return this.#byKey.delete(key);
	}

	/** The number of smaller keys. */
	#placeOf(key: K): number {
		let low = 0;
		let high = this.#sorted.length;
		while (low < high) {
			const middle = (low + high) >>> 1;
			if ((this.#sorted[middle] as K) < key) low = middle + 1;
			else high = middle;
		}
		return low;
	}

	#ungroup(key: K): void {
		for (const [groupOf, groups] of this.#indexes ?? []) {
			const name = groupOf(this.#byKey.get(key) as V);
			groups.get(name)?.delete(key);
			if (groups.get(name)?.size === 0) groups.delete(name);
		}
	}

	#invalidate(): void {
		this.#values = null;
		this.#entries = null;
		this.#derived = null;
	}

	/** Returns the value for the key, inserting `create()` if there is none. */
	obtain(key: K, create: () => V): V {
		const existing = this.#byKey.get(key);
		if (existing !== undefined) return existing;
		const created = create();
		this.set(key, created);
		return created;
	}

	keys(): readonly K[] {
		this.#keys ??= [...this.#sorted];
		return this.#keys;
	}

	values(): readonly V[] {
		this.#values ??= this.#sorted.map((key) => this.#byKey.get(key) as V);
		return this.#values;
	}

	entries(): readonly (readonly [K, V])[] {
		this.#entries ??= this.#sorted.map((key) => [key, this.#byKey.get(key) as V]);
		return this.#entries;
	}

	/** Returns `compute(values)`, cached until an entry is added, replaced or removed. */
	derive<T>(compute: (values: readonly V[]) => T): T {
		this.#derived ??= new Map();
		const known = this.#derived.get(compute) as T | undefined;
		if (known !== undefined) return known;
		const fresh = compute(this.values());
		this.#derived.set(compute, fresh);
		return fresh;
	}

	/** The entries by group, kept up to date from the first call on. No group is empty. Callers must not change it. */
	groupBy<G extends Key>(groupOf: (value: V) => G): SortedMap<G, SortedMap<K, V>> {
		this.#indexes ??= new Map();
		let groups = this.#indexes.get(groupOf);
		if (groups === undefined) {
			groups = new SortedMap();
			for (const [key, value] of this) groups.obtain(groupOf(value), createMap).set(key, value);
			this.#indexes.set(groupOf, groups);
		}
		return groups as SortedMap<G, SortedMap<K, V>>;
	}

	[Symbol.iterator](): Iterator<readonly [K, V]> {
		return this.entries()[Symbol.iterator]();
	}
}

/**
 * Defines a cached index over a map. The index is rebuilt only when entries are added, replaced or removed, so
 * `compute` must read only fields that never change.
 */
export function derived<V, T>(compute: (members: readonly V[]) => T): <K extends Key>(map: SortedMap<K, V>) => T {
	return (map) => map.derive(compute);
}

/** Defines an index over a large map. A change updates only its own group. `groupOf` must read only fields that never change. */
export function grouped<V, G extends Key>(
	groupOf: (value: V) => G,
): <K extends Key>(map: SortedMap<K, V>) => SortedMap<G, SortedMap<K, V>> {
	return (map) => map.groupBy(groupOf);
}

function createMap<K extends Key, V>(): SortedMap<K, V> {
	return new SortedMap();
}
