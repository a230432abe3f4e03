/** Starts the continuous rehearsal, and serves `POST /checks`. */

import { servedMinerIds } from '../../../base/config/served-miners.ts';
import type { Needs } from '../../../base/node-base.ts';
import { type RehearsalCheck, runChecks } from './run-checks.ts';
import { RehearsalRunner } from './runner.ts';

/** The network must be running. */
export function startRehearsal(
	node: Needs<'settings' | 'clock' | 'log' | 'roster' | 'core' | 'alarms' | 'tasks' | 'values' | 'control'>,
	checks: readonly RehearsalCheck[],
): void {
	const miners = () => servedMinerIds(node.roster(), node.core.self);
	const sources = checks.flatMap(({ steps }) => steps ?? []);
	node.settings.follow(['rehearsal']);
	new RehearsalRunner({ ...node, miners }, () => node.settings.current.rehearsal, sources).start();
	node.control.routes.post('/checks', async (context) =>
		context.json({ checks: await runChecks(node.clock, checks, node.tasks) }),
	);
}
