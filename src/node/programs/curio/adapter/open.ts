/** Starts the server that [curio] configures. */

import { CHAIN_TIMING, msToClose } from '../../../../domain/chain-timing.ts';
import type { AdapterPorts } from '../../../../miner-protocols/ports.ts';
import type { AdapterNode, ProgramAdapter } from '../../common/adapter.ts';

/** Curio starts when the deadline opens. */
const BUDGET_MS = msToClose(CHAIN_TIMING.challengeLookback);

export const adapter: ProgramAdapter = {
	isEnabled: ({ curio }) => curio !== undefined,
	open,
	// It gives up after a few errors, so a call waits for a prover as long as that can help.
	times: { budgetMs: BUDGET_MS, holdMs: BUDGET_MS },
};

async function open({ config, stack, serveGrpc }: AdapterNode, ports: AdapterPorts): Promise<void> {
	const { curio, winning } = config;
	if (curio === undefined) return;
	const listed = ports.adapters.add('curio', `curio/${curio.listen}`, winning ? ['window', 'winning'] : ['window']);
	// gRPC is slow to load, and most nodes do not need it.
	const serve = serveGrpc ?? (await import('./server.ts')).startCurioServer;
	stack.use(await serve({ ...ports, onRequest: () => ports.adapters.requested(listed) }, curio));
}
