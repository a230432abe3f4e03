/** Chooses the harnesses of a run of the gate, with their arguments and their order. */
import type { Stage } from '../stages.ts';
import type { Harness } from './harnesses.ts';
import type { Inputs } from './inputs.ts';

export interface Choice {
	/** The drawn seed of `--long`. Without it, the gate runs its fixed cases. */
	readonly seed?: number | undefined;
	/** Without a name, the whole gate runs. */
	readonly name?: string | undefined;
}

export interface Step extends Stage, Inputs {
	readonly minutes: number;
}

export type Plan = Readonly<Record<string, Step>>;

/** The tests run small seeds, and the operator's harness takes none above 999,999. */
export const SEEDS = { least: 1_000, most: 999_000 };

/** Each commit has its own seed, so that `--long` tries new cases as the project moves on. */
export function seedOf(commit: string): number {
	return SEEDS.least + (Number.parseInt(commit.slice(0, 8), 16) % (SEEDS.most - SEEDS.least));
}

/**
 * The harnesses that share the machine come first, from the longest to the shortest, so that the lanes end together.
 * Those that rebuild dist/ run one after the other, so they count as one. Those that run alone follow in the table's order.
 */
export function planOf(harnesses: Readonly<Record<string, Harness>>, { seed, name }: Choice): Plan {
	const steps: [string, Step][] = [];
	for (const [known, { explore, isLongOnly, ...step }] of Object.entries(harnesses)) {
		const isChosen = name === undefined ? seed !== undefined || !isLongOnly : name === known;
		const exploring = seed === undefined ? undefined : explore?.replace('$SEED', String(seed));
		if (isChosen) steps.push([known, { ...step, command: exploring ?? step.command }]);
	}
	const distMinutes = steps.reduce((sum, [, step]) => sum + (step.rebuildsDist ? step.minutes : 0), 0);
	const lengthOf = ({ rebuildsDist, minutes }: Step): number => (rebuildsDist ? distMinutes : minutes);
	const shared = steps.filter(([, { isAlone }]) => !isAlone).sort(([, a], [, b]) => lengthOf(b) - lengthOf(a));
	return Object.fromEntries([...shared, ...steps.filter(([, { isAlone }]) => isAlone)]);
}
