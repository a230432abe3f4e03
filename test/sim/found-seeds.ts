/**
 * The drawn seeds that have found a fault. Each simulator plays them with its fixed seeds.
 *
 * A seed means another case once the draw changes, as it does with every new kind of fault. So also write an ordinary
 * test for the fault that you fix.
 */
export const FOUND_SEEDS = {
	/** The arguments of the printed command, such as '--seeds 1 --first-seed 7 --fees'. */
	core: [] as string[],
	faults: [] as number[],
	operator: [
		// Curio's machine dies during a proof. The mesh cannot tell that from a cut link, so one further page is allowed.
		2000,
		// A page followed a timely repair.
		7796,
		// Following the advice lost sectors.
		13516,
		// It must send the pages below.
		66248,
	],
};

/**
 * Pages without a fault that the manual announces, by the operator's seed. Such a seed must send exactly these.
 *
 * In 66248, an attached miner needs nearly the whole deadline, and the mesh has not yet learned that. So it pages 20
 * epochs before the close, although the proofs land. A later page would leave no time for a rescue ("Late proofs" in
 * docs/programs.md).
 */
export const DOCUMENTED_PAGES: Readonly<Record<number, readonly string[]>> = {
	66248: [
		'5868 [critical] A deadline is about to be missed: f01001 deadline 1',
		'5928 [critical] A deadline is about to be missed: f01001 deadline 2',
	],
};
