/** Orders a list before it is cut to a limit, so that the many alarms of one miner, say, do not crowd out the rest. */

/** The first item of each key, then the second of each, and so on. */
export function inTurns<Item>(items: readonly Item[], keyOf: (item: Item) => unknown): Item[] {
	const groups = [...Map.groupBy(items, keyOf).values()];
	const turns = groups.flatMap((group) => group.map((item, turn) => ({ item, turn })));
	return turns.sort((a, b) => a.turn - b.turn).map(({ item }) => item);
}
