/** Decides the verdicts on every node, and serves them. */
import { limits } from '../../../domain/limits.ts';
import type { Needs } from '../../base/node-base.ts';
import { delaysFor } from '../alarms/delays.ts';
import { calmPauseMs } from '../calm-pause.ts';
import type { Verdicts } from './api.ts';
import { Judge } from './judge.ts';
import { type Monitors, situations } from './planning/start.ts';

export function startVerdicts(
	node: Needs<'settings' | 'clock' | 'metrics' | 'roster' | 'core' | 'alarms' | 'tasks' | 'values' | 'control'>,
	monitors: Monitors,
): Verdicts {
	const { settings, clock, metrics, alarms, core } = node;
	const situation = situations(node, monitors);
	const judge = new Judge({
		clock,
		metrics,
		alarms,
		startMs: () => delaysFor(core.longEpochMs(), settings.current.alerts.memberDownMs).startMs,
		observe: () => ({
			...situation(),
			inRoster: node.roster().peers.some(({ id }) => id === core.self),
			synced: core.hasSynced(true),
		}),
	});
	monitors.alerts.follow(judge);
	const pauseMs = (): number => Math.max(limits.verdictMinMs, Math.min(core.shortEpochMs() / 4, limits.verdictMaxMs));
	let calmUntilMs = 0;
	let isPostponed = false;
	const isCalm = (): boolean => monitors.alerts.isCalm() && judge.list().every(({ state }) => state !== 'unknown');
	const update = (): void => {
		isPostponed = clock.now() < calmUntilMs && isCalm();
		if (!isPostponed) calmUntilMs = clock.now() + calmPauseMs(judge.decide().length, core.shortEpochMs());
	};
	node.tasks.onChange('verdict', pauseMs, update, () => isPostponed || !isCalm());
	node.control.routes.get('/verdicts', (context) => context.json({ verdicts: judge.decide() }));
	return judge;
}
