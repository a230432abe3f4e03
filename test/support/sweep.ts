/**
 * Divides costly tests between `npm test` and the gate. A case or test that a mutant names must stay in `npm test`.
 * The gate runs these files with `--test-only`, so that it repeats none of their other tests.
 */
const IS_GATE = process.env['GATE_SWEEPS'] === '1';

/**
 * A sweep tests one rule with many cases, and each case costs seconds. `npm test` runs the first `sampleSize` cases, and
 * the gate the others. The tests of a sweep need the option `SWEPT`.
 */
export function sweep<Case>(sampleSize: number, cases: readonly Case[]): readonly Case[] {
	return IS_GATE ? cases.slice(sampleSize) : cases.slice(0, sampleSize);
}

/** Where files share a process, Node silently drops a test that has `only: false`. */
export const SWEPT = IS_GATE ? { only: true } : {};

/** The options of a long test whose file keeps other tests of its subject. `npm test` reports it as skipped. */
export const LONG = IS_GATE ? { only: true } : { skip: 'runs in the gate' };
