/** Selects what only the gate runs. A case or test that a mutant names must stay in `npm test`. */
const IS_FULL = process.env['FULL_SWEEPS'] === '1';

/** A sweep tests one rule with many cases, and each case costs seconds. `npm test` runs the first `sampleSize` cases. */
export function sweep<Case>(sampleSize: number, cases: readonly Case[]): readonly Case[] {
	return IS_FULL ? cases : cases.slice(0, sampleSize);
}

/** The options of a long test whose file keeps other tests of its subject. `npm test` reports it as skipped. */
export const LONG = { skip: !IS_FULL && 'runs in `npm run gate -- sweeps`' };
