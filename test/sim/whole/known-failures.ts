/** What the simulator finds in today's product. A campaign reports these, and fails only on anything else. */
import type { Finding } from './oracle.ts';
import type { Plan } from './plan.ts';

export interface KnownFailure {
	readonly what: string;
	/** A campaign with this seed fails if the seed no longer shows the failure. */
	readonly seed: number;
	matches(finding: Finding, plan: Plan): boolean;
}

const has = ({ faults }: Plan, ...kinds: string[]): boolean => faults.some(({ kind }) => kinds.includes(kind));
const lacksChain = ({ layout }: Plan): boolean => layout.machines.every(({ roles }) => !roles.includes('chain'));
const isUnseen = ({ rule }: Finding): boolean => rule === 'falseSafe' || rule === 'unnotified';

export const KNOWN_FAILURES: readonly KnownFailure[] = [
	{
		what: 'without a chain node, one deleted sector looks like one that has ended',
		seed: 112,
		matches: (finding, plan) => isUnseen(finding) && lacksChain(plan) && has(plan, 'sector-deleted'),
	},
	{
		what: 'without a chain node, every storage fault is a risk, although the sectors have copies',
		seed: 166,
		matches: ({ rule, detail }, plan) =>
			rule === 'falseAtRisk' && lacksChain(plan) && detail.includes('(storage-unavailable)'),
	},
	{
		what: 'one damaged sector stays unseen until a sample or a pre-check reads it',
		seed: 189,
		matches: (finding, plan) => isUnseen(finding) && has(plan, 'sector-overwritten', 'sector-unreadable'),
	},
	{
		what: 'a full node counts as slow for minutes after a timeout, which outlasts 40 short epochs',
		seed: 3052,
		matches: ({ rule, detail }, plan) =>
			rule === 'unresolved' && has(plan, 'full-node-hangs') && detail.includes('A full node fails its checks'),
	},
];
