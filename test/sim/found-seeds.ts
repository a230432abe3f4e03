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
		// `plan` said that the load fits, and `plan-does-not-fit` then paged.
		66248,
	],
};
