/**
 * A chain node tests its link to each working member. Heartbeats take any route, but reports and sector checks need a
 * direct one. `doctor` tests the links of any node, also to the members that look down.
 */
import type { MemberView } from '../../../../core/reader.ts';
import { isLargeMesh } from '../../../../domain/neighbours.ts';
import type { Role } from '../../../../domain/roster.ts';
import type { Links } from './links.ts';
import type { StepParts } from './parts.ts';
import type { Attempt, StepResult, StepSource } from './step.ts';

/** In a large mesh most tests cost a handshake. With this pause, a bad link is still notified within 20 epochs. */
const LARGE_MESH_EPOCHS = 8;
/** The roles with which each role exchanges data directly. */
const PARTNERS: readonly (readonly [Role, readonly Role[]])[] = [
	['chain', ['chain', 'submitter', 'prover', 'storage']],
	['prover', ['chain', 'storage']],
	['storage', ['chain', 'prover']],
];

export function linkSteps(parts: StepParts & { readonly links: Links }): StepSource {
	const { core, roster, settings, links } = parts;
	const run = async (member: MemberView, { signal }: Attempt): Promise<StepResult> => {
		const facts = await links.test(member, signal);
		if (facts === undefined || facts === 'down') return [];
		const isFetched = !core.hasRole('chain') && core.hasRole('prover') && member.roles.includes('storage');
		return [{ code: isFetched ? 'storage-unreachable' : 'member-unreachable', subject: member.name, facts }];
	};
	return (isDoctor) => {
		if (!isDoctor && !core.hasRole('chain')) return [];
		const needed = PARTNERS.flatMap(([own, others]) => (core.hasRole(own) ? others : []));
		const leastEpochs = isLargeMesh(roster().peers) ? LARGE_MESH_EPOCHS : 0;
		return core
			.members()
			.filter(({ self, roles }) => !self && roles.some((role) => needed.includes(role)))
			.filter((member) => isDoctor || links.isRunning(member))
			.map((member) => ({
				step: 'link',
				target: member.id,
				miners: [],
				inputs: links.inputsOf(member),
				everyEpochs: Math.max(leastEpochs, settings.current.rehearsal.intervalEpochs),
				run: (attempt) => run(member, attempt),
			}));
	};
}
