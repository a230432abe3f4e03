/** Splits a list into consecutive parts of `size` items. The last may be shorter, and an empty list has no parts. */
export function chunksOf<Item>(items: readonly Item[], size: number): Item[][] {
	return Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));
}
