/** Builds the parts that need a full node: the token watch, the follower and the submitter. */

import { type ActorId, attoFil } from '../../domain/ids.ts';
import type { Chain } from '../../ports/chain.ts';
import { servedMiners } from '../base/config/served-miners.ts';
import { DuePartitions } from '../proving/chain/due-partitions.ts';
import { ChainFollower } from '../proving/chain/follower.ts';
import { startFullNodeChecks } from '../proving/chain/full-node-checks.ts';
import { SenderCheck } from '../proving/chain/sender-check.ts';
import { Submitter } from '../proving/chain/submitter.ts';
import { ViewReader } from '../proving/chain/view-reader.ts';
import { requiredPermission, sendersInFullNode } from '../proving/chain/wallets.ts';
import type { MinerModes } from '../proving/modes/miner-modes.ts';
import { withModes } from '../proving/modes/mode-views.ts';
import { PendingPosts } from '../proving/modes/pending-posts.ts';
import type { Node } from './open-base.ts';

export interface ChainParts {
	readonly client: Chain;
	readonly follower: ChainFollower;
	readonly submitter: Submitter;
	readonly partitions: DuePartitions;
	readonly senders: SenderCheck;
}

/** Returns undefined without a [chain] section. The caller starts the follower. */
export function buildChain(node: Node, modes: MinerModes): ChainParts | undefined {
	const { config, chain, wallet, clock, log, metrics, roster, core, enqueue, alarms, tasks, manifestStore } = node;
	if (chain === undefined) return undefined;
	const tokenFiles = [config.chain, ...(config.chain?.fallback ?? [])].map((one) => one?.tokenFile);
	startFullNodeChecks({ chain, tasks, alarms, tokenFiles }, requiredPermission(config), () =>
		sendersInFullNode(config, roster()),
	);
	const miners = () => servedMiners(roster(), core.self);
	const partitions = new DuePartitions(chain, manifestStore, (root, sectors) =>
		enqueue({ type: 'manifest-held', root, sectors }),
	);
	const { submitter: signs } = config;
	const maxFee = (id: ActorId) => (signs?.miners.some(({ miner }) => miner === id) ? signs.maxFeeFil : undefined);
	const senders = new SenderCheck(chain, maxFee, wallet);
	const follower = new ChainFollower(
		{ chain, clock, log, metrics },
		{
			views: withModes(new ViewReader(chain, partitions, senders), modes, wallet && new PendingPosts(chain, log)),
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
			batch: config.recovery,
			isOptimistic: (work) => partitions.isOptimistic(work),
			enqueue,
		},
	);
	return { client: chain, follower, submitter, partitions, senders };
}
