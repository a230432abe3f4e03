/** A chain node tests its link to each working member. Heartbeats take any route, but reports and sector checks need a direct one. */
import type { MemberView } from '../../../../core/reader.ts';
import { expected } from '../../../../domain/errors.ts';
import type { Needs } from '../../../base/node-base.ts';
import { WALL_CLOCK } from '../members/wall-clock.ts';
import type { Attempt, StepResult, StepSource } from './step.ts';

export function linkSteps({ core, queries }: Needs<'core' | 'queries'>): StepSource {
	const isConnected = ({ id }: MemberView): boolean => core.members().some((one) => one.id === id && one.isConnected);
	const run = async (member: MemberView, attempt: Attempt): Promise<StepResult> => {
		// A large mesh dials on demand. Only the connection counts, because release 0.1 answers no query.
		if (!member.isConnected) await queries.ask(member.id, WALL_CLOCK, null, attempt).catch(expected);
		if (isConnected(member)) return [];
		const [self, { name }] = [core.nameOf(core.self), member];
		const facts = {
			reason: `${self} cannot connect to ${name}, although its heartbeats arrive through other members`,
			advice: `Open the firewall and check the route between ${self} and ${name}. \`poster-node doctor\` on ${self} tests the connection.`,
			node: name,
		};
		return [{ code: 'member-unreachable', subject: name, facts }];
	};
	return () =>
		(core.hasRole('chain') ? core.members() : [])
			.filter(({ self, isUp, roles }) => !self && isUp && roles.some((role) => role !== 'bootstrap'))
			.map((member) => ({
				step: 'link',
				target: member.id,
				miners: [],
				inputs: [member.isConnected],
				run: (attempt) => run(member, attempt),
			}));
}
