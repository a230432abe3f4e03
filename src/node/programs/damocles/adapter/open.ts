/** Starts a worker for each manager in [damocles_worker]. An ext-prover needs no section. */
import type { AdapterPorts } from '../../../../miner-protocols/ports.ts';
import { liveTargets } from '../../../base/config/reload/live-targets.ts';
import { rpcTargets } from '../../../base/config/resolve/software-targets.ts';
import type { AdapterNode, ProgramAdapter } from '../../common/adapter.ts';
import { watchExtProvers } from './routes.ts';
import { BUDGET_MS } from './task.ts';
import { DamoclesWorker } from './worker.ts';

export const adapter: ProgramAdapter = {
	isEnabled: ({ damoclesWorker }) => damoclesWorker !== undefined,
	open,
	addRoutes: watchExtProvers,
	// It gives up after a few errors, so a call waits for a prover as long as that can help.
	times: { budgetMs: BUDGET_MS, holdMs: BUDGET_MS },
};

function open({ settings, stack, name }: AdapterNode, ports: AdapterPorts): void {
	const managers = liveTargets(settings, 'damocles_worker.managers', ({ damoclesWorker }) =>
		rpcTargets('damocles_worker.managers', damoclesWorker?.managers ?? []),
	);
	for (const manager of managers) {
		const worker = new DamoclesWorker(ports, manager, name);
		stack.defer(() => worker.close());
		ports.log.info({ manager: manager.label }, 'polling a Damocles manager for jobs');
	}
}
