/** Keeps the list of this node's adapters, and adds the ext-provers that use its control API. */
import { z } from 'zod';
import { AdapterList } from '../../../compat/adapter-list.ts';
import { limits } from '../../../domain/limits.ts';
import { serve, withBody } from '../../base/control/routes.ts';
import type { ControlServer } from '../../base/control/server.ts';
import type { Needs } from '../../base/node-base.ts';
import { ExtProverWatch } from '../../programs/damocles/adapter/ext-prover-watch.ts';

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
	extProverRoutes(control, (kind) => {
		const isFirst = !hasAdapters();
		extProvers.announced(kind);
		if (isFirst) tasks.changed();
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

export function extProverRoutes(control: ControlServer, announced: (kind: 'window' | 'winning') => void) {
	return serve(control, {
		'POST /ext-prover': withBody(Announcement, ({ kind }) => {
			announced(kind);
			return {};
		}),
	});
}
