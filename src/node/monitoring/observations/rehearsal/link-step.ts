/**
 * Lists the steps that test this node's links to other members. Heartbeats can travel through third members, but
 * reports and sector checks need a direct link. So a member can look healthy although its link is broken.
 *
 * Invariant: in the rehearsal, only a chain node has these steps, and only for running members. (A prover tests its
 * links in storage-step.ts.) `doctor` runs them on other nodes too, and includes the members that look down.
 *
 * Example: a firewall separates chain node c from storage node s, whose heartbeats still arrive through a prover. The
 * step on c reports `member-unreachable` for s. If s is switched off instead, the step reports nothing.
 */
import type { MemberView } from '../../../../core/reader.ts';
import { isLargeMesh } from '../../../../domain/neighbours.ts';
import type { Role } from '../../../../domain/roster.ts';
import type { Links } from './links.ts';
import type { StepParts } from './parts.ts';
import type { Attempt, StepResult, StepSource } from './step.ts';

/**
 * The least pause between two tests in a large mesh, where most cost a handshake. A bad link is still notified within
 * 20 epochs.
 */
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
		const isProverToStorage = !core.hasRole('chain') && core.hasRole('prover') && member.roles.includes('storage');
		return [{ code: isProverToStorage ? 'storage-unreachable' : 'member-unreachable', subject: member.name, facts }];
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
