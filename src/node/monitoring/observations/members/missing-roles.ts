/** Raises `role-missing` for a miner that no running member serves in a required role. */
import { limits } from '../../../../domain/limits.ts';
import { minerIds } from '../../../../domain/roster.ts';
import { type Enabled, missingRoles } from '../../../base/config/roles.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { MinerModes } from '../../../proving/modes/miner-modes.ts';
import type { MemberDirectory } from './members.ts';
import { MissingAdapters, missingStorage } from './missing-adapters.ts';

export function watchRoles(
	node: Needs<'settings' | 'roster' | 'core' | 'clock' | 'alarms' | 'tasks'> & {
		readonly wallet: { miners(): readonly number[] } | undefined;
		readonly keeper: { onChange(listener: () => void): void };
	},
	members: Pick<MemberDirectory, 'list'>,
	modes: MinerModes,
): void {
	const { settings, roster, core, clock, alarms, tasks, keeper, wallet } = node;
	/** The roster that the profiles have had time to follow. */
	let settled = roster();
	let changedAt = clock.now();
	const adapters = new MissingAdapters(modes);
	const update = tasks.guard('roles', () => {
		if (clock.now() - changedAt >= limits.roleCheckWaitMs) settled = roster();
		const isNew = ({ miner, sender }: (typeof settled.miners)[number]): boolean =>
			!settled.miners.some((old) => old.miner === miner && old.sender === sender);
		const fresh = settled === roster() ? [] : minerIds({ miners: roster().miners.filter(isNew) });
		// A member that is down may return with another config. `member-down` reports it.
		const enabled = new Map<typeof core.self, Enabled>();
		const all = members.list();
		for (const { id, state, profile } of all) {
			if (state !== 'down' && profile !== null)
				enabled.set(id, { ...profile, submits: [...profile.submits, ...fresh] });
		}
		enabled.set(core.self, { ...enabled.get(core.self), roles: core.config.roles, submits: wallet?.miners() ?? [] });
		const roles = missingRoles(settings.current, roster(), core.self, enabled, core.watchedMiners());
		alarms.replace(
			'role-missing',
			new Map([...missingStorage(roster(), all), ...roles, ...adapters.alarms(roster(), all, clock.now())]),
		);
	});
	keeper.onChange(() => {
		changedAt = clock.now();
		update();
	});
	tasks.onChange('roles/timer', limits.operationsPollMs, update, () => settled !== roster());
}
