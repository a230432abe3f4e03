/** The only source of random choices, so that a simulation can repeat them. Secrets never come from here. */
export interface Random {
	/** An integer from 0 to `bound` - 1. The bound is at least 1 and below 2^48. */
	below(bound: number): number;
	bytes(count: number): Buffer;
}

/** Returns the items in a random order. */
export function shuffled<T>(random: Random, items: Iterable<T>): T[] {
	const order: T[] = [];
	for (const item of items) order.splice(random.below(order.length + 1), 0, item);
	return order;
}
