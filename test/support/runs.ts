/** The number of runs per property test. `FC_RUNS` multiplies it. */
const FACTOR = Number(process.env['FC_RUNS'] ?? 1);

export function runs(few: number): number {
	return Math.max(1, Math.ceil(few * FACTOR));
}
