/** Checks the full nodes, their tokens, the miners and their senders. */
import { parseApiInfo } from '../../adapters/chain/endpoint-url.ts';
import { LotusChain } from '../../adapters/chain/lotus-chain.ts';
import { minerAddress } from '../../codec/address.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import type { TipSet } from '../../domain/chain.ts';
import { expected } from '../../domain/errors.ts';
import { filText } from '../../domain/fees.ts';
import { type ActorId, attoFil, deadlineIndex } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { isPublicNetwork } from '../../domain/network.ts';
import { sectorSizeOf } from '../../domain/parameters.ts';
import type { PoStProofType } from '../../domain/proof.ts';
import { hasSender } from '../../domain/roster.ts';
import { duration } from '../../domain/text.ts';
import { configuredEpochMs } from '../../node/base/config/config.ts';
import { walletsOf } from '../../node/base/config/served-miners.ts';
import { endpointOptions, type FullNodePorts } from '../../node/proving/chain/open-full-node.ts';
import { SenderCheck } from '../../node/proving/chain/sender-check.ts';
import { requiredPermission, type SubmitterConfig, Wallets } from '../../node/proving/chain/wallets.ts';
import { type ExaminedNode, type Finding, type Findings, fail, failure, ok, skip } from './finding.ts';

const SYNC_FIX = "Run `lotus sync status` on the full node. If it is in sync, correct this machine's clock.";
/** The longest wait for a new head. */
const HEAD_WAIT_MS = 15_000;

/** Run `fullNodes` first. The other checks use the full nodes that answered it. */
export class ChainChecks implements AsyncDisposable {
	/** The WindowPoSt type of each miner that `miners` found. */
	readonly proofTypes = new Map<ActorId, PoStProofType>();
	readonly #node: ExaminedNode;
	readonly #ports: Omit<FullNodePorts, 'verifier'>;
	readonly #stack = new AsyncDisposableStack();
	readonly #reachable: { readonly chain: LotusChain; readonly head: TipSet }[] = [];

	constructor(node: ExaminedNode, ports: Omit<FullNodePorts, 'verifier'>) {
		this.#node = node;
		this.#ports = ports;
	}

	get head(): TipSet | undefined {
		return this.#reachable[0]?.head;
	}

	/** Each full node gets its own client, because failover would hide a broken one. */
	async *fullNodes(): Findings {
		const { config, roster } = this.#node;
		for (const entry of config.chain === undefined ? [] : [config.chain, ...config.chain.fallback]) {
			try {
				const chain = new LotusChain(this.#ports, {
					endpoints: [await endpointOptions(entry)],
					network: roster.network,
				});
				this.#stack.defer(() => chain.close());
				await chain.admit();
				const head = await chain.head();
				this.#reachable.push({ chain, head });
				yield await this.#sync(chain, head, parseApiInfo(entry.url).label);
			} catch (error) {
				yield failure(error, 'Start the full node, or correct its URL in [chain].');
			}
		}
	}

	async *tokens(): Findings {
		const permission = requiredPermission(this.#node.config);
		// The sender check covers the key in a single full node.
		const senders = this.#reachable.length > 1 ? await this.#sendersInFullNode() : [];
		for (const [url, check] of this.#reachable.flatMap(({ chain }) => [...chain.checks(permission, senders)])) {
			yield await check().then(() => ok(`${url} grants ${permission}`), failure);
		}
	}

	async *miners(): Findings {
		const [first] = this.#reachable;
		if (first === undefined) return;
		for (const { miner } of this.#node.miners) {
			const address = minerAddress(miner);
			try {
				const { windowPoStProofType } = await first.chain.minerInfo(miner, first.head.key);
				this.proofTypes.set(miner, windowPoStProofType);
				const available = await first.chain.availableBalance(miner, first.head.key);
				yield available >= 0n
					? ok(`${address} has ${sectorSizeOf(windowPoStProofType)} sectors and no fee debt`)
					: fail(`${address} has ${filText(attoFil(-available))} FIL of fee debt`, `Send that amount to ${address}.`);
			} catch (error) {
				const { message } = failure(error);
				yield fail(`cannot read ${address}: ${message}`, 'Correct the miner with `poster-node roster miner`.');
			}
		}
	}

	async *senders(): Findings {
		const { config, miners } = this.#node;
		const [first] = this.#reachable;
		if (config.submitter === undefined) return;
		if (first === undefined) return yield skip('needs a working full node');
		const { chain, head } = first;
		const { maxFeeFil } = config.submitter;
		const wallet = await this.#wallets(config.submitter, chain);
		const check = new SenderCheck(chain, () => maxFeeFil, wallet);
		for (const { miner, sender } of miners.filter(hasSender)) {
			if (!this.proofTypes.has(miner) || walletsOf(config.submitter, miner).length === 0) continue;
			const query = { miner, sender, periodStart: head.height, at: head.key, baseFee: head.parentBaseFee };
			const { fault, balance } = await check.read(query);
			if (fault !== null) yield fail(fault.reason, fault.advice);
			else if (!wallet.signs(miner))
				yield skip(`this node has no key for ${sender}, so others must send for ${minerAddress(miner)}`);
			else yield ok(`${sender} can send for ${minerAddress(miner)} and has ${filText(balance)} FIL`);
		}
	}

	/** Undefined if the miner could not be read. */
	async liveSectors(miner: ActorId): Promise<Bitfield | undefined> {
		const [first] = this.#reachable;
		if (first === undefined || !this.proofTypes.has(miner)) return undefined;
		const { chain, head } = first;
		let live = Bitfield.empty;
		for (const index of (await chain.deadlines(miner, head.key)).keys()) {
			const partitions = await chain.partitions(miner, deadlineIndex(index), head.key);
			live = live.union(partitions.reduce((sum, partition) => sum.union(partition.live), Bitfield.empty));
		}
		return live;
	}

	[Symbol.asyncDispose](): Promise<void> {
		return this.#stack.disposeAsync();
	}

	/** Looks the keys up, so that the wallets know which miners they sign for. */
	async #wallets(config: SubmitterConfig, chain: LotusChain): Promise<Wallets> {
		const { roster, home } = this.#node;
		const verifier = { verifySignature: () => Promise.reject(new Error('these wallets only look up keys')) };
		const wallet = await Wallets.open(config, roster, home.identity.id, { ...this.#ports, chain, verifier });
		for (const miner of wallet.miners()) await wallet.checkKey(miner).catch(expected);
		return wallet;
	}

	/** The senders whose key one full node has, or should have. The sender check reports an unusable key file. */
	async #sendersInFullNode(): Promise<readonly string[]> {
		const { submitter } = this.#node.config;
		const senders = new Set<string>();
		for (const { chain } of this.#reachable) {
			const wallet = submitter && (await this.#wallets(submitter, chain).catch(expected));
			if (wallet instanceof Wallets) for (const sender of wallet.sendersInFullNode()) senders.add(sender);
		}
		return [...senders];
	}

	/** Block timestamps follow the wall clock only on public networks. Elsewhere the head must be seen to advance. */
	async #sync(chain: LotusChain, head: TipSet, label: string): Promise<Finding> {
		const { clock } = this.#ports;
		const { config, roster } = this.#node;
		const epochMs = configuredEpochMs(config, roster.network) ?? (await chain.version()).blockDelaySeconds * 1000;
		const stallMs = limits.chainStallEpochs * epochMs;
		const synced = ok(`${label} follows ${roster.network} at epoch ${head.height}`);
		if (isPublicNetwork(roster.network)) {
			const ageMs = clock.wallMs() - head.timestamp * 1000;
			return ageMs < stallMs ? synced : fail(`the head of ${label} is ${duration(ageMs)} old`, SYNC_FIX);
		}
		if (stallMs > HEAD_WAIT_MS) return ok(`${label} answers at epoch ${head.height}`);
		for (let epochs = 0; epochs < limits.chainStallEpochs; epochs++) {
			await clock.sleep(epochMs);
			if ((await chain.head()).height > head.height) return synced;
		}
		return fail(`the head of ${label} is stalled at epoch ${head.height}`, 'Resync the full node.');
	}
}
