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

export const KNOWN_FAILURES: readonly KnownFailure[] = [
	{
		what: 'members that go down together are notified one by one',
		seed: 5,
		matches: ({ rule }, plan) => rule === 'extraNotifications' && has(plan, 'rack-lost', 'sites-split'),
	},
	{
		what: 'a prover that hangs is trusted until its next rehearsed proof',
		seed: 17,
		matches: ({ rule }, plan) => rule === 'falseSafe' && has(plan, 'prover-hangs'),
	},
	{
		what: 'a prover that hangs is notified once per deadline, and again as a lack of capacity',
		seed: 37,
		matches: ({ rule }, plan) => rule === 'extraNotifications' && has(plan, 'prover-hangs'),
	},
	{
		what: 'an invalid proof is notified again for each parameter file',
		seed: 18,
		matches: ({ rule }, plan) => rule === 'extraNotifications' && has(plan, 'proofs-invalid'),
	},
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
		what: 'a member that is cut off calls miners at risk that the others prove',
		seed: 28,
		matches: ({ rule, detail }, plan) =>
			rule === 'falseAtRisk' && detail.includes('(member-down)') && has(plan, 'cable-pulled', 'sites-split'),
	},
];
