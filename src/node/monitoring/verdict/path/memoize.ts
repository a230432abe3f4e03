/** Computes each key's answer once. Nothing is evicted, so keep the result only as long as one snapshot of the mesh. */
export function memoize<K, V>(compute: (key: K) => V): (key: K) => V {
	const known = new Map<K, V>();
	return (key) => known.getOrInsertComputed(key, compute);
}
