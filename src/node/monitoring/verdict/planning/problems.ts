/**
 * The reasons for which a deadline may not fit, with their texts and fixes.
 *
 * Invariant: `plan` and the alarm `plan-does-not-fit` both take their words from here, so they give the same advice.
 *
 * Example: for the problems `too-slow` and `sectors-lost` with 3 lost sectors, `whyNot` gives "too slow, 3 sectors
 * unavailable".
 */
import type { Role } from '../../../../domain/roster.ts';
import { countOf } from '../../../../text/format.ts';
import type { Reading } from './reading.ts';

/** `no-prover`: no working slot accepts the partitions and reaches their sectors, or none has been timed. */
export type Problem = keyof typeof PROBLEMS;

export interface Misfit {
	readonly problems: readonly Problem[];
	readonly lostSectors: number;
	/** The path behind `slow-storage`. */
	readonly slowStorage: Omit<Reading, 'endMs'> | null;
}

/** `role` is the one whose members can solve the problem. It is null for the miner software's side. */
// biome-ignore format: one row per problem
export const PROBLEMS = {
	'too-slow': { role: 'prover', text: 'too slow', fix: 'Add proving slots or faster provers.' },
	'slow-storage': { role: 'storage', text: 'slow storage', fix: 'Reduce the load on that path, run a storage node on its file server, or spread its sectors over more disks.' },
	'no-prover': { role: 'prover', text: 'no prover', fix: 'Restore or add a prover. A new one counts once it has timed a proof.' },
	'no-chain': { role: 'chain', text: 'no chain node', fix: 'Restore a chain node, or give another member that role.' },
	'no-submitter': { role: 'submitter', text: 'no submitter', fix: 'Restore a submitter, or give another member that role.' },
	'no-adapter': { role: null, text: 'miner software not connected', fix: 'Restore your miner software, or the member that takes its requests.' },
	'no-software': { role: null, text: 'miner software not proving', fix: 'In standby mode, the mesh sends the proofs while your miner software is down.' },
	'no-full-node': { role: null, text: 'no full node for the miner software', fix: 'Give your miner software a second full node.' },
	'sectors-lost': { role: 'storage', text: 'sectors unavailable', fix: 'Restore the sectors, or let another storage node serve them too.' },
} as const satisfies Record<string, { role: Role | null; text: string; fix: string }>;

export function whyNot({ problems, lostSectors, slowStorage }: Misfit): string {
	const textOf = (problem: Problem): string => {
		if (problem === 'sectors-lost') return `${countOf(lostSectors, 'sector')} unavailable`;
		if (problem !== 'slow-storage' || !slowStorage) return PROBLEMS[problem].text;
		const { node, path, sectorsPerSecond } = slowStorage;
		return `${node} reads only ${Number(sectorsPerSecond.toPrecision(2))} sectors per second from ${path}`;
	};
	return problems.map(textOf).join(', ');
}

export function fixesOf(misfits: readonly Pick<Misfit, 'problems'>[]): readonly string[] {
	return [...new Set(misfits.flatMap(({ problems }) => problems.map((problem) => PROBLEMS[problem].fix)))];
}

/** The deadlines that have partitions: first those that do not fit, then by the time to spare. */
export function tightestFirst<
	Row extends { readonly partitions: number; readonly fits: boolean; readonly spareMs: number | null },
>(deadlines: readonly Row[]): Row[] {
	// A deadline may have no time to compare. It comes last if it needs no proof, and first if it does not fit.
	const spareTimeOf = ({ spareMs, fits }: Row): number => spareMs ?? (fits ? Number.MAX_VALUE : -Number.MAX_VALUE);
	return deadlines
		.filter(({ partitions }) => partitions > 0)
		.sort((a, b) => Number(a.fits) - Number(b.fits) || spareTimeOf(a) - spareTimeOf(b));
}
