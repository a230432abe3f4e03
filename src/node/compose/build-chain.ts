/**
 * Builds the parts that need a full node. The follower reads each head for the core, the submitter sends the messages
 * that the core decides on, and periodic checks test each full node and its token.
 */

import { minerAddress } from '../../codec/chain/address.ts';
import type { ActorId } from '../../domain/ids.ts';
import { shareChain } from '../../io/chain/share-chain.ts';
import type { Chain } from '../../ports/chain.ts';
import { servedMiners } from '../base/config/served-miners.ts';
import { followChainSettings } from '../proving/chain/chain-settings.ts';
import { DuePartitions } from '../proving/chain/due-partitions.ts';
import { ChainFollower } from '../proving/chain/follower.ts';
import { startFullNodeChecks } from '../proving/chain/full-node-checks.ts';
import { SenderCheck } from '../proving/chain/sender-check.ts';
import { Submitter } from '../proving/chain/submitter.ts';
import { ViewReader } from '../proving/chain/view-reader.ts';
import type { MinerModes } from '../proving/modes/miner-modes.ts';
import { withModes } from '../proving/modes/mode-views.ts';
import { PendingPosts } from '../proving/modes/pending-posts.ts';
import type { Node } from './open-base.ts';

export interface ChainParts {
	/** The client for monitoring and commands. Its calls wait for those of the follower and the submitter. */
	readonly client: Chain;
	readonly follower: ChainFollower;
	readonly submitter: Submitter;
	readonly partitions: DuePartitions;
	readonly senders: SenderCheck;
	/** True if this node can sign for the miner. */
	readonly signs: (miner: ActorId) => boolean;
}

/** Returns undefined without a [chain] section. The caller starts the follower. */
export function buildChain(node: Node, modes: MinerModes): ChainParts | undefined {
	const { settings, chain, wallet, clock, log, metrics, roster, core, enqueue, alarms, tasks, manifestStore } = node;
	if (chain === undefined || wallet === undefined) return undefined;
	// The token and permission for each full node. While the mesh borrows a sender, the loan can replace those of the
	// config.
	const access = () => node.loanFile.accessOf(settings.current);
	const tokenFiles = () => access().map(({ tokenFile }) => tokenFile);
	const lookUpKeys = (): void => {
		senders.forgetKeys();
		follower.refresh();
	};
	startFullNodeChecks(
		{ chain, tasks, alarms, tokenFiles, onMissingKey: lookUpKeys },
		(url) => access().find(({ label }) => label === url)?.permission ?? 'read',
		() => wallet.sendersInFullNode().filter((sender) => node.loanFile.lendersOf(sender) === undefined),
	);
	const miners = () => servedMiners(roster(), core.self);
	const signs = (miner: ActorId): boolean => wallet.signs(miner);
	// A pending message of the mesh should reach all full nodes, even if this process never pushed it. Another submitter
	// may have done so, or this one before a restart.
	const sendsFor = (miner: ActorId): boolean => signs(miner) && core.chainView(miner)?.mode?.mode === 'active';
	chain.mayRelay = ({ from, to }) =>
		miners().some(({ miner, sender }) => sender === from && minerAddress(miner) === to && sendsFor(miner));

	// Three clients share the full nodes, so that monitoring's calls wait for those of the follower and the submitter.
	const { submitting, following, monitoring } = shareChain(chain);
	const partitions = new DuePartitions(following, manifestStore, (root, sectors) =>
		enqueue({ type: 'manifest-held', root, sectors }),
	);
	const maxFee = (id: ActorId) => (wallet.offers(id) ? wallet.maxFee : undefined);
	const senders = new SenderCheck(following, maxFee, wallet, monitoring);
	const follower = new ChainFollower(
		{ chain: following, clock, log, metrics },
		{
			views: withModes(
				new ViewReader(following, partitions, senders),
				modes,
				new PendingPosts(following, log),
				() => chain.latencyMs,
			),
			miners,
			get readsPool() {
				return wallet.isEnabled;
			},
			hasMessages: (miner) => core.hasPendingMessages(miner),
			epochMs: () => chain.blockDelaySeconds * 1000,
			isDegraded: () => chain.isDegraded,
			whyNoneServes: () => chain.whyNoneServes,
			enqueue,
		},
	);
	modes.onChange(() => follower.refresh());
	node.keeper.onChange(() => follower.refresh());
	followChainSettings({ ...node, chain, head: () => follower.head }, () => {
		if (wallet.isEnabled && !core.config.roles.includes('submitter')) enqueue({ type: 'submitter-enabled' });
		lookUpKeys();
	});
	const submitter = new Submitter(
		{ chain: submitting, wallet, log },
		{
			sender: (id) => miners().find(({ miner }) => miner === id)?.sender,
			get maxFee() {
				return wallet.maxFee;
			},
			get batch() {
				return settings.current.recovery;
			},
			isOptimistic: (work) => partitions.isOptimistic(work),
			enqueue,
		},
	);
	return { client: monitoring, follower, submitter, partitions, senders, signs };
}
