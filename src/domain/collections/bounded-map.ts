/** Inserts an entry as the newest and evicts the oldest entries beyond `capacity`. */
export function setBounded<K, V>(map: Map<K, V>, key: K, value: V, capacity: number): void {
	map.delete(key);
	map.set(key, value);
	for (const oldest of map.keys()) {
		if (map.size <= capacity) return;
		map.delete(oldest);
	}
}
