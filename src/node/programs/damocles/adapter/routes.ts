/** Lists the ext-provers that use this node's control API among its adapters. */
import { z } from 'zod';
import { limits } from '../../../../domain/limits.ts';
import type { AdapterList } from '../../../../miner-protocols/adapter-list.ts';
import { serve, withBody } from '../../../base/control/routes.ts';
import type { ControlServer } from '../../../base/control/server.ts';
import type { Needs } from '../../../base/node-base.ts';
import { ExtProverWatch } from './ext-prover-watch.ts';

const Announcement = z.object({ kind: z.enum(['window', 'winning']) });

export function watchExtProvers(
	{ clock, tasks, control }: Needs<'clock' | 'tasks' | 'control'>,
	adapters: AdapterList,
): void {
	const extProvers = new ExtProverWatch({ clock, adapters });
	const hasAdapters = (): boolean => adapters.list().length > 0;
	extProverRoutes(control, (kind) => {
		const isFirst = !hasAdapters();
		extProvers.announced(kind);
		// The task below polls only while the node has adapters, so the first one must wake it.
		if (isFirst) tasks.changed();
	});
	// These routes are served elsewhere. This middleware only notes each request.
	for (const kind of Announcement.shape.kind.options) {
		control.routes.use(`/${kind}-post`, (_context, next) => {
			extProvers.requested(kind);
			return next();
		});
	}
	tasks.onChange('ext-provers', limits.adapterPollMs, () => extProvers.check(), hasAdapters);
}

export function extProverRoutes(control: ControlServer, announced: (kind: 'window' | 'winning') => void) {
	return serve(control, {
		'POST /ext-prover': withBody(Announcement, ({ kind }) => {
			announced(kind);
			return {};
		}),
	});
}
