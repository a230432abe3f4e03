/**
 * A map that iterates in key order, so that nodes decide alike whatever order they learned their facts in. Iteration
 * covers the entries that existed when it began. The sorted order is cached, because maps are read far more often than
 * they change.
 */
export class SortedMap<K extends string | number, V> {
	readonly #byKey = new Map<K, V>();
	#keys: readonly K[] | null = null;
	#values: readonly V[] | null = null;
	#entries: readonly (readonly [K, V])[] | null = null;
	/** Cache of `derive`, by function. */
	#derived: Map<unknown, unknown> | null = null;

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
		const before = this.#byKey.get(key);
		if (before === undefined && !this.#byKey.has(key)) this.#keys = null;
		else if (before === value) return;
		this.#invalidate();
		this.#byKey.set(key, value);
	}

	delete(key: K): boolean {
		const existed = this.#byKey.delete(key);
		if (existed) {
			this.#keys = null;
			this.#invalidate();
		}
		return existed;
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
		this.#keys ??= [...this.#byKey.keys()].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
		return this.#keys;
	}

	values(): readonly V[] {
		this.#values ??= this.keys().map((key) => this.#byKey.get(key) as V);
		return this.#values;
	}

	entries(): readonly (readonly [K, V])[] {
		this.#entries ??= this.keys().map((key) => [key, this.#byKey.get(key) as V]);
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

	[Symbol.iterator](): Iterator<readonly [K, V]> {
		return this.entries()[Symbol.iterator]();
	}
}

/**
 * Defines a cached index over a map. The index is rebuilt only when entries are added, replaced or removed, so
 * `compute` must read only fields that never change.
 */
export function derived<V, T>(
	compute: (members: readonly V[]) => T,
): <K extends string | number>(map: SortedMap<K, V>) => T {
	return (map) => map.derive(compute);
}
