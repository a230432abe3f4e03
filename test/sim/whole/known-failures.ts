/** What the simulator finds in today's product. A campaign reports these, and fails only on anything else. */
import type { Finding } from './oracle.ts';
import type { Plan } from './plan.ts';

export interface KnownFailure {
	readonly what: string;
	/** A campaign with this seed fails if the seed no longer shows the failure. */
	readonly seed: number;
	matches(finding: Finding, plan: Plan): boolean;
}

const has = ({ faults }: Plan, ...kinds: string[]): boolean =>
	kinds.every((wanted) => faults.some(({ kind }) => kind === wanted));

export const KNOWN_FAILURES: readonly KnownFailure[] = [
	{
		what: 'a link that the caller does not need puts a miner in watch mode at risk',
		seed: 24,
		matches: ({ rule, detail }, { layout }) =>
			rule === 'falseAtRisk' && layout.caller !== undefined && detail.includes('(storage-unreachable)'),
	},
	{
		what: "nobody checks the wallet of the caller that submits a miner's proofs",
		seed: 28,
		matches: ({ rule, detail }, { faults }) =>
			(rule === 'falseSafe' || rule === 'unnotified') &&
			faults.some(({ kind, place }) => kind === 'caller-wallet-empty' && detail.startsWith(`${place} lost power`)),
	},
	{
		what: 'a damaged copy that no sample has found counts as the spare of a mirror that hangs',
		seed: 2056,
		matches: ({ rule }, plan) => rule === 'falseSafe' && has(plan, 'sector-truncated', 'mount-hangs'),
	},
	{
		what: 'a hung mount that no prover reads is notified as slow, and then as unavailable',
		seed: 2081,
		matches: ({ rule }, plan) => rule === 'extraNotifications' && has(plan, 'prover-storage-firewall', 'mount-hangs'),
	},
	{
		what: 'a slot that is out of service is notified again for its rehearsal',
		seed: 2135,
		matches: ({ rule }, plan) => rule === 'extraNotifications' && has(plan, 'token-read-only', 'prover-out-of-memory'),
	},
];
