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

async function open({ config, stack, serveGrpc, winningTypes }: AdapterNode, ports: AdapterPorts): Promise<void> {
	const { curio } = config;
	if (curio === undefined) return;
	const hasKey = Boolean(winningTypes?.verifiable.length);
	const listed = ports.adapters.add('curio', `curio/${curio.listen}`, hasKey ? ['window', 'winning'] : ['window']);
	if (winningTypes !== undefined && !hasKey) {
		ports.adapters.report(ports.adapters.add('curio', `curio-winning/${curio.listen}`, ['winning']), {
			reason: 'This node has no WinningPoSt verifying key, so Curio loses every block that it asks for here.',
			advice:
				'Run `poster-node params fetch` on this node, and restart it. If no Curio machine that calls it has EnableWinningPost, put `winning = false` at the top of config.toml instead.',
		});
	}
	// gRPC is slow to load, and most nodes do not need it.
	const serve = serveGrpc ?? (await import('./server.ts')).startCurioServer;
	stack.use(await serve({ ...ports, onRequest: () => ports.adapters.requested(listed) }, curio));
}
