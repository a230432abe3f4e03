/** Operations on lists that several modules need. */

/** True for one and the same array, or if the lengths are equal and `isSame` holds at every position. */
export function isSameList<A, B>(a: readonly A[], b: readonly B[], isSame: (x: A, y: B) => boolean): boolean {
	return Object.is(a, b) || (a.length === b.length && a.every((x, i) => isSame(x, b[i] as B)));
}

/** The elements with the most frequent key. In a tie, the key that appears first wins. */
export function largestGroup<T>(list: readonly T[], keyOf: (element: T) => unknown): T[] {
	const groups = [...Map.groupBy(list, keyOf).values()];
	return groups.reduce((largest, group) => (group.length > largest.length ? group : largest), []);
}
