/** Builds the parts that need a full node: the token watch, the follower, dry runs and the submitter. */
import { challengeKey } from '../../codec/work-id.ts';
import { type ActorId, attoFil } from '../../domain/ids.ts';
import type { Challenge } from '../../domain/work.ts';
import { servedMiners } from '../base/config/served-miners.ts';
import { type DryRun, type DryRunRequest, makeDryRun } from '../proving/chain/dry-run.ts';
import { DuePartitions } from '../proving/chain/due-partitions.ts';
import { ChainFollower } from '../proving/chain/follower.ts';
import { startFullNodeChecks } from '../proving/chain/full-node-checks.ts';
import { SenderCheck } from '../proving/chain/sender-check.ts';
import { Submitter } from '../proving/chain/submitter.ts';
import { ViewReader } from '../proving/chain/view-reader.ts';
import { requiredPermission } from '../proving/chain/wallets.ts';
import { withModes } from '../proving/modes/mode-views.ts';
import { PendingPosts } from '../proving/modes/pending-posts.ts';
import type { ChainParts, Context } from './context.ts';

/** Returns undefined without a [chain] section. The caller starts the follower. */
export function buildChain({
	options,
	services,
	tasks,
	keeper,
	modes,
	alarms,
	enqueue,
}: Context): ChainParts | undefined {
	const { chain, wallet, clock, log, metrics, book } = services;
	if (chain === undefined) return undefined;
	startFullNodeChecks({ chain, tasks, alarms }, requiredPermission(options.config));
	const miners = () => servedMiners(keeper.current.roster, options.home.identity.id);
	const partitions = new DuePartitions(chain, book, (root, sectors) =>
		enqueue({ type: 'manifest-held', root, sectors }),
	);
	const { submitter: signs } = options.config;
	const maxFee = (id: ActorId) => (signs?.miners.some(({ miner }) => miner === id) ? signs.maxFeeFil : undefined);
	const follower = new ChainFollower(
		{ chain, clock, log, metrics },
		{
			views: withModes(
				new ViewReader(chain, partitions, new SenderCheck(chain, maxFee, wallet)),
				modes,
				wallet && new PendingPosts(chain, log),
			),
			miners,
			readsPool: wallet !== undefined,
			enqueue,
		},
	);
	modes.onChange(() => follower.refresh());
	const submitter = new Submitter(
		{ chain, wallet, log },
		{
			sender: (id) => miners().find(({ miner }) => miner === id)?.sender,
			maxFee: signs?.maxFeeFil ?? attoFil(0n),
			batch: options.config.recovery,
			isOptimistic: (work) => partitions.isOptimistic(work),
			enqueue,
		},
	);
	const announce = async (request: DryRunRequest): Promise<DryRun> => {
		const served = miners().map(({ miner }) => miner);
		const run = await makeDryRun(chain, partitions, served, request);
		if (run.due.length > 0) enqueue({ type: 'dry-run', ...run });
		return run;
	};
	const withdraw = (challenge: Challenge): void =>
		enqueue({ type: 'dry-run-cancel', key: challengeKey(keeper.current.roster.network, challenge) });
	return { follower, submitter, partitions, announce, withdraw };
}
