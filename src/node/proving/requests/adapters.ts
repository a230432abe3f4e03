import { AdapterList } from '../../../miner-protocols/adapter-list.ts';
import type { Needs } from '../../base/node-base.ts';
import { PROGRAMS } from '../../programs/index.ts';

/**
 * Creates the node's list of adapters, which tracks their states and raises `adapter-disconnected`.
 *
 * No config names an ext-prover of Damocles, so the list learns of one from its calls to the control API. To let it see
 * those calls, call this before the routes for requested proofs are added.
 */
export function listAdapters(node: Needs<'clock' | 'alarms' | 'tasks' | 'control'>): AdapterList {
	const { clock, alarms, tasks, control } = node;
	const adapters = new AdapterList(
		clock,
		(name, facts) =>
			facts ? alarms.raise('adapter-disconnected', name, facts) : alarms.clear('adapter-disconnected', name),
		PROGRAMS,
	);
	for (const { adapter } of Object.values(PROGRAMS)) adapter.addRoutes?.({ clock, tasks, control }, adapters);
	return adapters;
}
