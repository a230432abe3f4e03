/** Raises `role-missing` for a miner that no member's running config serves in a required role. */
import { limits } from '../../../domain/limits.ts';
import { missingRoles } from '../../base/config/roles.ts';
import type { Needs } from '../../base/node-base.ts';
import type { MemberDirectory } from './members.ts';

export function watchRoles(
	{
		config,
		roster,
		core,
		alarms,
		tasks,
		keeper,
	}: Needs<'config' | 'roster' | 'core' | 'alarms' | 'tasks'> & {
		readonly keeper: { onChange(listener: () => void): void };
	},
	members: Pick<MemberDirectory, 'list'>,
): void {
	const update = tasks.guard('roles', () => {
		// A member that is down may return with another config. `member-down` reports it.
		const running = members
			.list()
			.flatMap(({ id, state, profile }) => (state === 'down' || profile === null ? [] : [[id, profile] as const]));
		alarms.replace('role-missing', missingRoles(config, roster(), core.self, new Map(running)));
	});
	keeper.onChange(update);
	tasks.every('roles/timer', limits.operationsPollMs, () => update());
}
