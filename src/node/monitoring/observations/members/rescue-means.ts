/**
 * When the miner software fails, the operator can make the mesh send the proofs instead. That is a "rescue". Its
 * command needs two things, which may be on different machines:
 *
 * - An operator key, to change the miner's mode.
 * - If the mesh has no sender for the miner, a full node whose wallet has the miner's worker key or a control key. The
 *   mesh "borrows" that key: it asks the full node to sign.
 *
 * Each member publishes which of these it has (`publishRescueMeans`). Any member can then read that (`rescueMeansIn`),
 * and tell the operator where to run the command.
 *
 * To find the full node with a miner's key, we use the first of these that applies:
 *
 * 1. Ask its wallet. That needs a token with write permission.
 * 2. Assume that the key is in each full node that the miner's software uses.
 * 3. Guess the first full node.
 *
 * Example: the node has two full nodes and no tokens, and lotus-miner uses the second. That one lists f01000 in
 * `miners`. If lotus-miner used neither, the first would list it in `guessed`.
 */
import { existsSync } from 'node:fs';
import { z } from 'zod';
import { expected, isPosterError } from '../../../../domain/errors.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { softwareProves } from '../../../../domain/modes/mode.ts';
import type { FullNodeWallet, LotusChain } from '../../../../io/chain/lotus-chain.ts';
import { isSameServer } from '../../../../io/chain/rpc/same-server.ts';
import type { Chain } from '../../../../ports/chain.ts';
import type { Config } from '../../../base/config/config.ts';
import { servedMiners, walletsOf } from '../../../base/config/served-miners.ts';
import { searchesForTokens } from '../../../base/home/home.ts';
import { SERVICE_HOME } from '../../../base/home/location.ts';
import { renewedValue, type SharedValues } from '../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../base/node-base.ts';
import { IN_FULL_NODE } from '../../../proving/chain/wallets.ts';
import type { MinerModes } from '../../../proving/modes/miner-modes.ts';
import { targetsOf } from '../miner-software/probes/probe.ts';

/** The wallets are asked this often, and after a change of the config or the roster. */
const WALLET_CHECK_MS = 600_000;

/** What one member can contribute to a rescue. */
const RescueMeans = z.object({
	hasOperatorKey: z.boolean(),
	/** The member's home is that of the system service, so its commands need sudo. */
	needsSudo: z.boolean(),
	/** If the rescue command brings no token for the full node, this member searches its own machine for one. */
	searches: z.boolean(),
	/** In order of preference. */
	fullNodes: z.array(
		z.object({
			/** The full node's URL, without secrets. */
			label: z.string().max(limits.errorChars),
			/** The member's own token can sign there. */
			canSign: z.boolean(),
			/** The miners of which it has a control or worker key. */
			miners: z.array(z.int()),
			/** The miners whose keys were located nowhere. We guess the first full node, unless its wallet has said no. */
			guessed: z.array(z.int()),
		}),
	),
});
export type RescueMeans = z.infer<typeof RescueMeans>;

const RESCUE_MEANS = renewedValue('rescue-means', limits.operationsEpochs, RescueMeans);

/** Undefined for a member with neither an operator key nor a full node. */
export type RescueMeansOf = (member: NodeId) => RescueMeans | undefined;

export function rescueMeansIn(values: Pick<SharedValues, 'list'>): RescueMeansOf {
	const byMember = new Map(values.list(RESCUE_MEANS).map(({ author, value }) => [author, value]));
	return (member) => byMember.get(member);
}

/** What a wallet said. `hasKey` lacks the miners for which it was not asked. */
interface WalletAnswer {
	readonly canSign: boolean;
	readonly hasKey: ReadonlyMap<ActorId, boolean>;
}

type Parts = Needs<'home' | 'settings' | 'roster' | 'clock' | 'core' | 'tasks' | 'values'> & {
	readonly chain: LotusChain | undefined;
};

/**
 * Starts two tasks. One publishes this node's `RescueMeans`, and the other asks the wallets. `client` reads the miners'
 * addresses. It is undefined without the chain role, and no wallet is asked then.
 */
export function publishRescueMeans(node: Parts, modes: MinerModes, client: Chain | undefined): void {
	const { home, settings, roster, clock, core, tasks, values } = node;
	let fullNodes: RescueMeans['fullNodes'] = [];
	const publish = (): void => {
		const hasOperatorKey = existsSync(home.paths.operatorKey);
		// A member with nothing to offer publishes only to replace its earlier value.
		const hasNothingToOffer = !hasOperatorKey && client === undefined;
		if (hasNothingToOffer && rescueMeansIn(values)(core.self) === undefined) return;
		values.publish(RESCUE_MEANS, '', {
			hasOperatorKey,
			needsSudo: home.paths.root === SERVICE_HOME,
			searches: searchesForTokens(home.paths),
			fullNodes,
		});
	};
	tasks.onChange('rescue-means', limits.operationsPollMs, publish);
	if (client === undefined) return;

	/** By the full node's URL. Undefined if its wallet was not asked. A full node that is down keeps its last answer. */
	let walletAnswers = new Map<string, WalletAnswer | undefined>();
	let lastCheck: { readonly config: Config; readonly rosterVersion: number; readonly dueMs: number } | undefined;
	tasks.onChange('rescue-means/wallets', limits.operationsPollMs, async () => {
		const config = settings.current;
		const hasSetupChanged = lastCheck?.config !== config || lastCheck.rosterVersion !== roster().version;
		const isDue = hasSetupChanged || clock.now() >= (lastCheck?.dueMs ?? 0);
		if (!isDue || !modes.isKnown) return;
		lastCheck = { config, rosterVersion: roster().version, dueMs: clock.now() + WALLET_CHECK_MS };

		const miners = servedMiners(roster(), core.self).filter(({ miner }) => mayBorrow(config, miner));
		// Only a miner that its own software proves can need a rescue.
		const rescuable = miners.filter((entry) => softwareProves(modes.of(entry).mode)).map(({ miner }) => miner);
		const calls = (node.chain?.wallets() ?? []).map(async (wallet) => {
			const answer = rescuable.length === 0 ? undefined : await readWallet(wallet, client, rescuable).catch(expected);
			return [wallet.url, isPosterError(answer) ? walletAnswers.get(wallet.url) : answer] as const;
		});
		walletAnswers = new Map(await Promise.all(calls));
		const minerIds = miners.map(({ miner }) => miner);
		fullNodes = locateKeys(config, walletAnswers, minerIds);
		publish();
	});
}

/**
 * A borrowed key stays in the full node, so the submitter must use that wallet. A rescue can add it to
 * `submitter.wallets`. But if the config lists `submitter.miners`, the miner must already have that wallet.
 */
function mayBorrow({ submitter }: Config, miner: ActorId): boolean {
	return !submitter?.miners.length || walletsOf(submitter, miner).includes(IN_FULL_NODE);
}

async function readWallet(wallet: FullNodeWallet, chain: Chain, miners: readonly ActorId[]): Promise<WalletAnswer> {
	const granted = await wallet.permissions();
	const hasKey = new Map<ActorId, boolean>();
	if (!granted.includes('write')) return { canSign: false, hasKey };
	const head = await chain.head();
	const hasAnyKey = async (miner: ActorId): Promise<boolean> => {
		const { worker, controlAddresses } = await chain.minerInfo(miner, head.key);
		for (const id of [worker, ...controlAddresses]) {
			// A control address can be a multisig, which has no key.
			const key = await chain.accountKey(id, head.key).catch(expected);
			if (typeof key === 'string' && (await wallet.has(key))) return true;
		}
		return false;
	};
	for (const miner of miners) hasKey.set(miner, await hasAnyKey(miner));
	return { canSign: granted.includes('sign'), hasKey };
}

/** Assigns the miners to the full nodes, by the three rules at the top of this file. */
function locateKeys(
	{ minerSoftware = [] }: Config,
	walletAnswers: ReadonlyMap<string, WalletAnswer | undefined>,
	minerIds: readonly ActorId[],
): RescueMeans['fullNodes'] {
	const fullNodes = [...walletAnswers].map(([label, answer]) => {
		const minersUsingIt = minerSoftware
			.filter((record) => targetsOf(record).fullNodes.some(({ href }) => isSameServer(href, label)))
			.flatMap(({ miners }) => miners);
		const hasKeyOf = (miner: ActorId): boolean => answer?.hasKey.get(miner) ?? minersUsingIt.includes(miner);
		return { label, answer, miners: minerIds.filter(hasKeyOf) };
	});
	const unlocated = minerIds.filter((miner) => !fullNodes.some(({ miners }) => miners.includes(miner)));
	return fullNodes.map(({ label, answer, miners }, index) => {
		const notRuledOut = unlocated.filter((miner) => !answer?.hasKey.has(miner));
		return { label, canSign: answer?.canSign ?? false, miners, guessed: index === 0 ? notRuledOut : [] };
	});
}
