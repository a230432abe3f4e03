/**
 * Divides costly tests between CI and the gate, so that each case runs in exactly one of them. `npm test -- PATH` runs
 * both parts. A case or test that a mutant names must stay in CI's part.
 * The gate runs these files with `--test-only`, so that it repeats none of their other tests. So the options below
 * work only on top-level tests.
 */
const IS_GATE = process.env['GATE_SWEEPS'] === '1';
const RUNS_ALL = process.env['GATE_SWEEPS'] === 'all';

/**
 * A sweep tests one rule with many cases, and each case costs seconds. CI runs the first `sampleSize` cases, and the gate
 * the others. The tests of a sweep need the option `SWEPT`.
 */
export function sweep<Case>(sampleSize: number, cases: readonly Case[]): readonly Case[] {
	if (RUNS_ALL) return cases;
	return IS_GATE ? cases.slice(sampleSize) : cases.slice(0, sampleSize);
}

/** Where files share a process, Node silently drops a test that has `only: false`. */
export const SWEPT = IS_GATE ? { only: true } : {};

/** The options of a long test. CI reports it as skipped, and the gate runs it. */
export const LONG = IS_GATE || RUNS_ALL ? SWEPT : { skip: 'long' };
