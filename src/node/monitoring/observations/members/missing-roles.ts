/**
 * Raises `role-missing` for a miner that needs a role which no member has been granted and has enabled.
 *
 * Invariant: the alarm reports a wrong setup, and never an outage. A member that is down counts as having all its
 * roles, because `member-down` reports it.
 *
 * Example: the operator adds f01001 with a sender. For 3 s the other submitters are assumed to have its key, while
 * their profiles catch up. If no profile lists the miner after that, the alarm is raised.
 */
import { limits } from '../../../../domain/limits.ts';
import { minerIds } from '../../../../domain/roster.ts';
import { type Enabled, missingRoles, publishedRoles } from '../../../base/config/resolve/roles.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { MinerModes } from '../../../proving/modes/miner-modes.ts';
import type { MemberDirectory } from './members.ts';
import { MissingAdapters, missingStorage } from './missing-adapters.ts';

export function watchRoles(
	node: Needs<'config' | 'settings' | 'roster' | 'core' | 'clock' | 'alarms' | 'tasks'> & {
		readonly wallet: { miners(): readonly number[] } | undefined;
		readonly keeper: { onChange(listener: () => void): void };
	},
	members: Pick<MemberDirectory, 'list'>,
	modes: MinerModes,
): void {
	const { settings, roster, core, clock, alarms, tasks, keeper, wallet } = node;
	/** The last roster that has been unchanged for `limits.roleCheckWaitMs`, so that the profiles reflect it. */
	let settledRoster = roster();
	/** When the roster last changed. */
	let changedAt = clock.now();
	const adapters = new MissingAdapters(modes);
	const update = tasks.guard('roles', () => {
		if (clock.now() - changedAt >= limits.roleCheckWaitMs) settledRoster = roster();
		// The profiles cannot list a miner or sender that was only just added, so assume that they will.
		const isNew = ({ miner, sender }: (typeof settledRoster.miners)[number]): boolean =>
			!settledRoster.miners.some((old) => old.miner === miner && old.sender === sender);
		const newMiners = settledRoster === roster() ? [] : minerIds({ miners: roster().miners.filter(isNew) });
		const enabled = new Map<typeof core.self, Enabled>();
		const allMembers = members.list();
		for (const { id, state, profile } of allMembers) {
			// A member that is down may return with another config, so its last profile is not used.
			if (state === 'down' || profile === null) continue;
			enabled.set(id, { ...profile, submits: [...profile.submits, ...newMiners] });
		}
		// For this node, use the config and the wallet themselves.
		enabled.set(core.self, {
			...enabled.get(core.self),
			roles: publishedRoles(node.config, core.config.roles),
			submits: wallet?.miners() ?? [],
		});
		const roleAlarms = missingRoles(settings.current, roster(), core.self, enabled, core.watchedMiners());
		const storageAlarms = missingStorage(roster(), allMembers);
		const adapterAlarms = adapters.alarms(roster(), allMembers, clock.now());
		alarms.replace('role-missing', new Map([...storageAlarms, ...roleAlarms, ...adapterAlarms]));
	});
	keeper.onChange(() => {
		changedAt = clock.now();
		update();
	});
	tasks.onChange('roles/timer', limits.operationsPollMs, update, () => settledRoster !== roster());
}
