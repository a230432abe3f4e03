/**
 * A sweep tests one rule with many cases, and each case costs seconds. `npm test` runs only the first `sampleSize`
 * cases, and `npm run gate -- sweeps` runs them all. A case that a mutant names must be in the sample.
 */
export function sweep<Case>(sampleSize: number, cases: readonly Case[]): readonly Case[] {
	return process.env['FULL_SWEEPS'] === '1' ? cases : cases.slice(0, sampleSize);
}
