/**
 * In a rescue, the operator lets the mesh send proofs because the miner software has failed. That takes an operator key
 * to change the mode. A miner without a sender also needs a full node from whose wallet the mesh can borrow a worker or
 * control key. Each member publishes which of these it has, so that a page can say where to run the command.
 *
 * Invariant: a wallet's answer about a key overrules every guess. But asking a wallet needs a token with write
 * permission. Without one, we assume that a miner's keys are in the full nodes that its software uses.
 *
 * Example: the node has no tokens, and lotus-miner uses its second full node. That one lists f01000 in `miners`. If
 * lotus-miner used neither, the first would list it in `guessed`.
 */
import { existsSync } from 'node:fs';
import { z } from 'zod';
import { expected, isPosterError } from '../../../../domain/errors.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { softwareProves } from '../../../../domain/mode.ts';
import type { FullNodeWallet, LotusChain } from '../../../../io/chain/lotus-chain.ts';
import { isSameServer } from '../../../../io/chain/same-server.ts';
import type { Chain } from '../../../../ports/chain.ts';
import type { Config } from '../../../base/config/config.ts';
import { servedMiners, walletsOf } from '../../../base/config/served-miners.ts';
import { searchesForTokens } from '../../../base/home/home.ts';
import { SERVICE_HOME } from '../../../base/home/location.ts';
import type { SharedValues, ValueType } from '../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../base/node-base.ts';
import { IN_FULL_NODE } from '../../../proving/chain/wallets.ts';
import type { MinerModes } from '../../../proving/modes/miner-modes.ts';
import { targetsOf } from '../miner-software/probes/probe.ts';

/** The wallets are asked this often, and after a change of the config or the roster. */
const WALLET_CHECK_MS = 600_000;

const RescueMeans = z.object({
	hasOperatorKey: z.boolean(),
	/** The member's home is that of the system service, so its commands need sudo. */
	needsSudo: z.boolean(),
	/** If the rescue command brings no token for the full node, this member searches its own machine for one. */
	searches: z.boolean(),
	/** In order of preference. */
	fullNodes: z.array(
		z.object({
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

const RESCUE_MEANS: ValueType<RescueMeans> = {
	name: 'rescue-means',
	schema: RescueMeans,
	epochs: limits.operationsEpochs,
	renew: true,
};

/** Undefined for a member with neither an operator key nor a full node, and for one before release 0.11. */
export type RescueMeansOf = (member: NodeId) => RescueMeans | undefined;

export function rescueMeansIn(values: Pick<SharedValues, 'list'>): RescueMeansOf {
	const byMember = new Map(values.list(RESCUE_MEANS).map(({ author, value }) => [author, value]));
	return (member) => byMember.get(member);
}

/** What a wallet said. `hasKey` lacks the miners for which it was not asked. */
interface Reading {
	readonly canSign: boolean;
	readonly hasKey: ReadonlyMap<ActorId, boolean>;
}

type Parts = Needs<'home' | 'settings' | 'roster' | 'clock' | 'core' | 'tasks' | 'values'> & {
	readonly chain: LotusChain | undefined;
};

/** `client` reads the miners' addresses. It is undefined without the chain role. */
export function publishRescueMeans(node: Parts, modes: MinerModes, client: Chain | undefined): void {
	const { home, settings, roster, clock, core, tasks, values } = node;
	let fullNodes: RescueMeans['fullNodes'] = [];
	const publish = (): void => {
		const hasOperatorKey = existsSync(home.paths.operatorKey);
		// A member with nothing to offer publishes only to replace its earlier value.
		if (!hasOperatorKey && client === undefined && rescueMeansIn(values)(core.self) === undefined) return;
		values.publish(RESCUE_MEANS, '', {
			hasOperatorKey,
			needsSudo: home.paths.root === SERVICE_HOME,
			searches: searchesForTokens(home.paths),
			fullNodes,
		});
	};
	tasks.onChange('rescue-means', limits.operationsPollMs, publish);
	if (client === undefined) return;

	/** By label. A full node that is down keeps its last reading. */
	let readings = new Map<string, Reading | undefined>();
	let last: { readonly config: Config; readonly version: number; readonly atMs: number } | undefined;
	tasks.onChange('rescue-means/wallets', limits.operationsPollMs, async () => {
		const now = { config: settings.current, version: roster().version, atMs: clock.now() };
		const isFresh =
			last?.config === now.config && last.version === now.version && now.atMs - last.atMs < WALLET_CHECK_MS;
		if (isFresh || !modes.isKnown) return;
		last = now;
		const served = servedMiners(roster(), core.self).filter(({ miner }) => mayBorrow(now.config, miner));
		const asked = served.flatMap((entry) => (softwareProves(modes.of(entry).mode) ? entry.miner : []));
		const answers = (node.chain?.wallets() ?? []).map(async (wallet) => {
			const reading = asked.length === 0 ? undefined : await readWallet(wallet, client, asked).catch(expected);
			return [wallet.url, isPosterError(reading) ? readings.get(wallet.url) : reading] as const;
		});
		readings = new Map(await Promise.all(answers));
		fullNodes = locateKeys(
			now.config,
			readings,
			served.map(({ miner }) => miner),
		);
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

async function readWallet(wallet: FullNodeWallet, chain: Chain, miners: readonly ActorId[]): Promise<Reading> {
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

function locateKeys(
	{ minerSoftware = [] }: Config,
	readings: ReadonlyMap<string, Reading | undefined>,
	served: readonly ActorId[],
): RescueMeans['fullNodes'] {
	const located = [...readings].map(([label, reading]) => {
		const users = minerSoftware
			.filter((record) => targetsOf(record).fullNodes.some(({ href }) => isSameServer(href, label)))
			.flatMap(({ miners }) => miners);
		return { label, reading, miners: served.filter((miner) => reading?.hasKey.get(miner) ?? users.includes(miner)) };
	});
	const unlocated = served.filter((miner) => !located.some(({ miners }) => miners.includes(miner)));
	return located.map(({ label, reading, miners }, index) => ({
		label,
		canSign: reading?.canSign ?? false,
		miners,
		guessed: index === 0 ? unlocated.filter((miner) => !reading?.hasKey.has(miner)) : [],
	}));
}
