import { AdapterList } from '../../../compat/adapter-list.ts';
import type { Needs } from '../../base/node-base.ts';
import { PROGRAMS } from '../../programs/index.ts';

/** Call this before the routes for requested proofs are added, so that it sees the requests of ext-provers. */
export function listAdapters({
	clock,
	alarms,
	tasks,
	control,
}: Needs<'clock' | 'alarms' | 'tasks' | 'control'>): AdapterList {
	const adapters = new AdapterList(
		clock,
		(name, facts) =>
			facts ? alarms.raise('adapter-disconnected', name, facts) : alarms.clear('adapter-disconnected', name),
		PROGRAMS,
	);
	for (const { adapter } of Object.values(PROGRAMS)) adapter.addRoutes?.({ clock, tasks, control }, adapters);
	return adapters;
}
