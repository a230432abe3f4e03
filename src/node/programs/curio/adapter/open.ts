/** Starts the server that [curio] configures. */

import { CHAIN_TIMING, msToClose } from '../../../../domain/chain/chain-timing.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Adapter } from '../../../../miner-protocols/adapter-list.ts';
import type { AdapterPorts } from '../../../../miner-protocols/ports.ts';
import type { AdapterNode, ProgramAdapter } from '../../common/adapter.ts';

/** Curio starts when the deadline opens. */
const BUDGET_MS = msToClose(CHAIN_TIMING.challengeLookback);

/** A prover that has just started may offer its WinningPoSt slot this long after its other slots. */
const WARM_UP_MS = 120_000;
const WITHOUT_BLOCKS =
	"If no Curio machine that calls this node has EnableWinningPost, put `winning = false` at the top of this node's config.toml instead, and delete any [winning] section there.";

export const adapter: ProgramAdapter = {
	isEnabled: ({ curio }) => curio !== undefined,
	open,
	// It gives up after a few errors, so a call waits for a prover as long as that can help.
	times: { budgetMs: BUDGET_MS, holdMs: BUDGET_MS },
};

async function open(node: AdapterNode, ports: AdapterPorts): Promise<void> {
	const { config, stack, serveGrpc, winningTypes } = node;
	const { curio } = config;
	if (curio === undefined) return;
	const hasKey = Boolean(winningTypes?.verifiable.length);
	const listed = ports.adapters.add('curio', `curio/${curio.listen}`, hasKey ? ['window', 'winning'] : ['window']);
	if (winningTypes !== undefined && !hasKey) {
		ports.adapters.report(ports.adapters.add('curio', `curio-winning/${curio.listen}`, ['winning']), {
			reason: 'This node has no WinningPoSt verifying key, so Curio loses every block that it asks for here.',
			advice: `Run \`poster-node params fetch\` on this node, and restart it. ${WITHOUT_BLOCKS}`,
		});
	}
	if (hasKey && winningTypes?.provable.length === 0)
		awaitWinningProver(node, ports, { ...listed, name: `curio-winning/${curio.listen}`, window: false });
	// gRPC is slow to load, and most nodes do not need it.
	const serve = serveGrpc ?? (await import('./server.ts')).startCurioServer;
	stack.use(await serve({ ...ports, onRequest: () => ports.adapters.requested(listed) }, curio));
}

/**
 * For a node that lacks the WinningPoSt parameters. Pages while the mesh has provers, but none of them makes
 * WinningPoSt. It ends with the first one that does, because a later failure of that prover has its own alarm.
 */
function awaitWinningProver({ stack, winningTypes }: AdapterNode, ports: AdapterPorts, blocks: Adapter): void {
	const { service, clock, tasks, adapters } = ports;
	const done = stack.adopt(new AbortController(), (controller) => controller.abort());
	// A prover that is slow counts too, because it still serves Curio.
	const hasProver = (miner: ActorId): boolean =>
		(winningTypes?.verifiable ?? []).some((type) => service.offer('winning', miner, type).state !== 'absent');
	let sinceMs: number | undefined;
	const check = async (): Promise<void> => {
		if (service.miners().some(hasProver)) {
			adapters.report(blocks);
			return done.abort();
		}
		sinceMs = service.slots('window') > 0 ? (sinceMs ?? clock.now()) : undefined;
		if (sinceMs === undefined || clock.now() - sinceMs < WARM_UP_MS) return;
		adapters.report(blocks, {
			code: 'request-no-prover',
			title: 'No prover makes WinningPoSt',
			reason: 'No prover makes WinningPoSt, so Curio loses every block that it asks for here.',
			advice: `Run \`poster-node params fetch\` on this node, and restart it. Or add [winning] to a prover, and do the same there. ${WITHOUT_BLOCKS}`,
		});
	};
	tasks.every(blocks.name, () => limits.adapterPollMs, check, done.signal);
}
