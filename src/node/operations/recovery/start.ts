/**
 * Starts the parts of this folder. At each new head, a submitter checks its senders' funds (funds-watch.ts) and looks
 * for faulty sectors that can recover (automatic.ts). A chain node looks for fee debt (fee-debt.ts).
 *
 * Every node serves `recover`, by forwarding it (forward.ts) to a submitter (manual.ts).
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import { PosterError } from '../../../domain/errors.ts';
import { type ActorId, actorId } from '../../../domain/ids.ts';
import { hasSender, minerIds } from '../../../domain/roster.ts';
import type { Chain } from '../../../ports/chain.ts';
import { chooseMiner } from '../../base/config/served-miners.ts';
import { serve, withBody } from '../../base/control/routes.ts';
import type { Needs } from '../../base/node-base.ts';
import type { Health } from '../../monitoring/observations/sectors/api.ts';
import type { ChainFollower } from '../../proving/chain/follower.ts';
import type { Submitter } from '../../proving/chain/submitter.ts';
import { AutomaticRecovery } from './automatic.ts';
import { FeeDebtWatch } from './fee-debt.ts';
import { forwardRecover, RECOVER } from './forward.ts';
import { FundsWatch } from './funds-watch.ts';
import { declaresNothing, ManualRecovery } from './manual.ts';
import { type RecoverReport, RecoverRequest } from './report.ts';

/** The least time between two checks of a submitter for a new head, at which it plans recoveries and checks funds. */
const RECOVERY_POLL_MS = 250;

const RecoverBody = RecoverRequest.partial({ miner: true }).strict();

/** `chain` is undefined without a full node. */
export function startRecovery(
	node: Needs<
		| 'config'
		| 'settings'
		| 'clock'
		| 'log'
		| 'roster'
		| 'core'
		| 'enqueue'
		| 'alarms'
		| 'tasks'
		| 'queries'
		| 'values'
		| 'control'
	>,
	health: Health,
	chain:
		| {
				readonly client: Chain;
				readonly follower: ChainFollower;
				readonly submitter: Submitter;
				signs(miner: ActorId): boolean;
		  }
		| undefined,
): void {
	const { settings, roster, core, tasks, queries } = node;
	settings.follow(['recovery']);
	recoveryRoutes(node);
	if (chain === undefined) return;
	const submittedMiners = (): readonly ActorId[] =>
		minerIds({ miners: roster().miners.filter(hasSender) }).filter(
			(miner) => chain.signs(miner) && core.hasRole('submitter', miner),
		);
	const ports = { ...node, chain: chain.client, health };
	const manual = new ManualRecovery(ports, tasks.signal);
	const recover = (request: RecoverRequest): Promise<RecoverReport> => {
		if (submittedMiners().includes(actorId(request.miner))) return manual.poll(request);
		throw new PosterError('wallet-not-allowed', 'the node has no sender or wallet for the miner', {
			advice: 'Set the sender in the roster, and give this node its key.',
		});
	};
	queries.handle(RECOVER, recover);
	const debts = new FeeDebtWatch(ports, node.alarms);
	const funds = new FundsWatch(ports, node, (miner) => chain.submitter.lastEstimate(miner));
	const automatic = new AutomaticRecovery(ports);
	let lastHeight = -1;
	tasks.onChange('recovery', RECOVERY_POLL_MS, async (signal) => {
		const { head } = chain.follower;
		if (head === undefined || head.height === lastHeight) return;
		lastHeight = head.height;
		// These are separate tasks, so that a failure of one leaves the others running. Each runs again at the next head.
		void tasks.run('funds', () => funds.update(submittedMiners(), head));
		const followed = minerIds(roster()).filter((miner) => chain.follower.follows(miner));
		await tasks.run('fee-debt', () => debts.update(followed, head));
		for (const miner of settings.current.recovery.enabled ? submittedMiners() : []) {
			// The chain refuses the recoveries of a miner with fee debt.
			if (debts.has(miner)) continue;
			void tasks.run(`recovery/${minerAddress(miner)}`, () => automatic.run(miner, head.height, signal));
		}
	});
}

export function recoveryRoutes({ control, roster, core, queries }: Needs<'control' | 'roster' | 'core' | 'queries'>) {
	return serve(control, {
		// Repeating a request with the same id reports its progress.
		'POST /recover': withBody(RecoverBody, (request) => {
			const miner = chooseMiner(minerIds(roster()), request.miner === undefined ? undefined : actorId(request.miner));
			if (core.watchedMiners().includes(miner)) throw declaresNothing(minerAddress(miner), 'watch');
			if (!roster().miners.some((entry) => entry.miner === miner && hasSender(entry)))
				throw declaresNothing(minerAddress(miner), 'shadow');
			const submitters = core.members('submitter', miner).filter(({ isUp }) => isUp);
			return forwardRecover(queries, submitters, { ...request, miner });
		}),
	});
}
