/** Keeps the list of this node's adapters, and adds the ext-provers that use its control API. */
import { z } from 'zod';
import { AdapterList } from '../../../compat/adapter-list.ts';
import { ExtProverWatch } from '../../../compat/damocles/ext-prover-watch.ts';
import { limits } from '../../../domain/limits.ts';
import { readJson } from '../../base/control/body.ts';
import type { Needs } from '../../base/node-base.ts';

const Announcement = z.object({ kind: z.enum(['window', 'winning']) });

/** Call this before the routes for requested proofs are added, so that it sees the requests of ext-provers. */
export function listAdapters({
	clock,
	alarms,
	tasks,
	control,
}: Needs<'clock' | 'alarms' | 'tasks' | 'control'>): AdapterList {
	const adapters = new AdapterList(clock, (name, facts) =>
		facts ? alarms.raise('adapter-disconnected', name, facts) : alarms.clear('adapter-disconnected', name),
	);
	const extProvers = new ExtProverWatch({ clock, adapters });
	const hasAdapters = (): boolean => adapters.list().length > 0;
	control.routes.post('/ext-prover', async (context) => {
		const isFirst = !hasAdapters();
		extProvers.announced((await readJson(context, Announcement)).kind);
		if (isFirst) tasks.changed();
		return context.json({});
	});
	for (const kind of Announcement.shape.kind.options) {
		control.routes.use(`/${kind}-post`, (_context, next) => {
			extProvers.requested(kind);
			return next();
		});
	}
	tasks.onChange('ext-provers', limits.compatPollMs, () => extProvers.check(), hasAdapters);
	return adapters;
}
