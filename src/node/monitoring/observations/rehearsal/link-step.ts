/** A chain node tests its link to each working member. Heartbeats take any route, but reports and sector checks need a direct one. */
import type { MemberView } from '../../../../core/reader.ts';
import { expected, isPosterError } from '../../../../domain/errors.ts';
import { isLargeMesh } from '../../../../domain/neighbours.ts';
import type { Needs } from '../../../base/node-base.ts';
import { WALL_CLOCK } from '../members/wall-clock.ts';
import type { Attempt, StepResult, StepSource } from './step.ts';

/** In a large mesh most tests cost a handshake. With this pause, a bad link is still notified within 20 epochs. */
const LARGE_MESH_EPOCHS = 10;

export function linkSteps({ core, queries, roster }: Needs<'core' | 'queries' | 'roster'>): StepSource {
	const run = async (member: MemberView, attempt: Attempt): Promise<StepResult> => {
		const answer = member.isConnected || (await queries.ask(member.id, WALL_CLOCK, null, attempt).catch(expected));
		// Release 0.1 resets the stream of a query.
		if (!isPosterError(answer, 'stream-not-connected', 'stream-timeout')) return [];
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
				inputs: [member.isReachable],
				...(isLargeMesh(roster().peers) && { everyEpochs: LARGE_MESH_EPOCHS }),
				run: (attempt) => run(member, attempt),
			}));
}
